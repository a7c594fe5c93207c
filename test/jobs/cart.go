// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// CartConfig joins the orders and payments in a file to carts.
func CartConfig(file, topic string) harness.Config {
	return harness.Config{
		"connector.class":                "FileStreamSource",
		"file":                           file,
		"format":                         "json",
		"topic":                          topic,
		"key.converter":                  "org.apache.kafka.connect.storage.StringConverter",
		"value.converter":                "org.apache.kafka.connect.json.JsonConverter",
		"value.converter.schemas.enable": "false",
		"transforms":                     "join",
		"transforms.join.type":           "CartJoin",
		"errors.log.include.messages":    "true",
	}
}

// Carts runs CartJoin on a file with some invalid lines.
func Carts(t *testing.T, d *harness.Daemon, r *rand.Rand) Job {
	path, carts, errorTopic := filepath.Join(d.Dir, "carts.json"), d.Name("carts"), d.Name("errors")
	harness.WriteFile(t, path, "")
	config := CartConfig(path, carts)
	config["errors.tolerance"] = "all"
	config["errors.deadletterqueue.topic.name"] = errorTopic
	config["errors.deadletterqueue.topic.replication.factor"] = d.Property("config.storage.replication.factor")
	d.Create(d.Name("job"), config)
	oracle := newCartOracle()
	return Job{
		Feed: func(n int) { harness.AppendFile(t, path, oracle.lines(r, n)) },
		Check: func() {
			t.Helper()
			outputs := d.WaitCount(carts, oracle.count)
			oracle.check(t, outputs, d.WaitCount(errorTopic, len(oracle.errors)))
		},
	}
}

// cartOracle computes the expected output of CartJoin from the input lines. It shares no code with
// the transform.
type cartOracle struct {
	paid, unpaid map[string][]int
	outputs      map[string][]string // by user, in order
	errors       []string
	count        int
}

func (o *cartOracle) order(user string, id int) string {
	if !slices.Contains(o.unpaid[user], id) && !slices.Contains(o.paid[user], id) {
		o.unpaid[user] = append(o.unpaid[user], id)
	}
	o.emit(user)
	return fmt.Sprintf(`{"user_id":%q,"type":"order","order_id":%d}`, user, id)
}

func (o *cartOracle) payment(user string, id int) string {
	if i := slices.Index(o.unpaid[user], id); i >= 0 {
		o.unpaid[user] = slices.Delete(slices.Clone(o.unpaid[user]), i, i+1)
		o.paid[user] = append(o.paid[user], id)
	}
	o.emit(user)
	return fmt.Sprintf(`{"user_id":%q,"type":"payment","order_id":%d}`, user, id)
}

func (o *cartOracle) bad(text string) string {
	o.errors = append(o.errors, text)
	return text
}

func (o *cartOracle) emit(user string) {
	o.count++
	o.outputs[user] = append(o.outputs[user], fmt.Sprintf(`{"user_id":%q,"paid_order_ids":%s,"unpaid_order_ids":%s}`,
		user, ids(o.paid[user]), ids(o.unpaid[user])))
}

// lines generates n lines: orders, payments of open orders, and invalid events.
func (o *cartOracle) lines(r *rand.Rand, n int) string {
	var b strings.Builder
	for range n {
		user := fmt.Sprintf("u%d", 5*(o.count/usersFor)+r.IntN(5))
		open := o.unpaid[user]
		switch {
		case r.IntN(20) == 0:
			b.WriteString(o.bad(fmt.Sprintf("bad line %d of %s", len(o.errors), user)))
		case len(open) > 0 && (len(open) > 6 || r.IntN(2) == 0):
			b.WriteString(o.payment(user, open[r.IntN(len(open))]))
		default:
			b.WriteString(o.order(user, o.count))
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// check compares the committed output with the oracle, key by key and in order,
// and the committed errors.
func (o *cartOracle) check(t *testing.T, outputs, errors []harness.Record) {
	t.Helper()
	got := map[string][]string{}
	for _, r := range outputs {
		got[r.Key] = append(got[r.Key], r.Value)
	}
	for user, want := range o.outputs {
		harness.CompareLists(t, "outputs of "+user, want, got[user])
	}
	for user := range got {
		if _, known := o.outputs[user]; !known {
			t.Errorf("output for user %q, who is not in the input", user)
		}
	}
	var texts []string
	for _, r := range errors {
		texts = append(texts, r.Value)
	}
	harness.CompareLists(t, "errors", o.errors, texts)
}

func newCartOracle() *cartOracle {
	return &cartOracle{paid: map[string][]int{}, unpaid: map[string][]int{}, outputs: map[string][]string{}}
}

func ids(list []int) string {
	return strings.ReplaceAll(fmt.Sprint(list), " ", ",")
}

// usersFor is the number of outputs after which new users are used. If the carts only grew, the
// cost of a long run would be quadratic.
const usersFor = 2000
