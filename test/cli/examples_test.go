// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/internal/testkit"
	"github.com/connectd/connectd/test/harness"
)

// TestExampleConnectors posts config/connectors to a worker that runs in the checkout, and reads what they print.
func TestExampleConnectors(t *testing.T) {
	t.Parallel()
	pg := harness.SharedPostgres(t)
	pg.Do("CREATE TABLE orders (id int PRIMARY KEY, customer text); INSERT INTO orders VALUES (1, 'ann')")
	d := harness.New(t, harness.Settings{
		Properties: map[string]string{"embedded.broker.listener": "127.0.0.1:0"},
		Within:     []string{"sh", "-c", `cd ../.. && exec "$@"`, "sh"},
	})
	d.Unset("bootstrap.servers") // the topics have the names of the examples
	d.Start()
	files, err := filepath.Glob(filepath.Join("..", "..", "config", "connectors", "*.json"))
	testkit.Must(t, err)
	here := strings.NewReplacer("5433", strconv.Itoa(pg.Port()), `"database.dbname": "shop"`, `"database.dbname": "`+pg.DB+`"`)
	for _, file := range files {
		text, err := os.ReadFile(file)
		testkit.Must(t, err)
		d.Must(201, "POST", "/connectors", json.RawMessage(here.Replace(string(text))))
	}
	prints := func(texts ...string) {
		t.Helper()
		for _, text := range texts {
			d.Eventually("the worker prints "+text, func() error {
				if !strings.Contains(d.Output(), text) {
					return fmt.Errorf("it has printed %s", d.Output())
				}
				return nil
			})
		}
	}
	prints(`after {"id":1,"customer":"ann"}`, `value="FAIL HERE"`, `"paid_order_ids":[2,1]`, "broke the rule product", "broke the rule quantity",
		`old reader, schema 1: {"location":"Ancona","product":"Salad","sales_date":20645,"quantity":5}`,
		`new reader, schema 2: {"location":"Ancona","product":"Salad","sales_date":20645,"quantity":5,"delivery_id":0}`)
	pg.Do("DELETE FROM orders")
	prints(`d  before {"id":1`)
}
