// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
)

// TestWhatSignalsRead sends signals with names in several forms and with filters, and lists the rows that they read.
func TestWhatSignalsRead(t *testing.T) {
	t.Parallel()
	w := newWorld(t, signalDDL+`; CREATE TABLE "Invoice" (id int PRIMARY KEY); CREATE TABLE invoice (id int PRIMARY KEY);
		CREATE TABLE "Sales.2024" (id int PRIMARY KEY); INSERT INTO "Invoice" VALUES (1), (2); INSERT INTO invoice VALUES (3);
		INSERT INTO "Sales.2024" VALUES (4)`, map[string]string{"snapshot.mode": "no_data", "signal.data.collection": "public.signals"})
	r := w.start()
	defer r.stop()
	twoPositions := regexp.MustCompile(`^\["\d+","\d+"\]$`)
	for i, c := range []struct{ kind, name, filtered, filter, want string }{
		{"incremental", `public.Invoice`, "", "", "1 2"},
		{"incremental", `public.INVOICE`, "", "", ""},
		{"incremental", `public."Invoice"`, "", "", "1 2"},
		{"incremental", `"public"."Sales.2024"`, "", "", "4"},
		{"incremental", `public.[iI]nvoice`, `public.Invoice`, "id = 2", "2 3"},
		{"incremental", `public.[iI]nvoice`, `public.INVOICE`, "id = 2", "2"},
		{"incremental", `public."Invoice"`, `public."Invoice"`, "id = 1", "1"},
		{"incremental", `public.invoice`, `public.invoice`, "random() < 2", ""},
		{"blocking", `public.INVOICE`, "", "", "1 2 3"},
		{"blocking", `public."Sales.2024"`, "", "", "4"},
		{"blocking", `public.invoice`, `"public"."Invoice"`, `SELECT * FROM "Invoice" WHERE id = 2;`, "2 3"},
		{"blocking", `public.Sales.*`, `public.Sales.*`, "random() < 2", ""},
	} {
		data, _ := json.Marshal(map[string]any{"type": c.kind, "data-collections": []string{c.name},
			"additional-conditions": []offset.Condition{{Collection: c.filtered, Filter: c.filter}}})
		w.written = nil
		w.signal(fmt.Sprint(i), offset.SignalExecute, string(data))
		r.ordersDone(w.position())
		var ids []string
		for _, record := range w.written {
			if op, _ := record.Value.Get("op"); op.Str() != "r" {
				continue
			}
			id, _ := record.Key.Get("id")
			ids = append(ids, jsonText(id))
			source, _ := record.Value.Get("source")
			sequence, _ := source.Get("sequence")
			if lsn, _ := source.Get("lsn"); !twoPositions.MatchString(sequence.Str()) || lsn.IsNull() != (c.kind == "incremental") {
				t.Errorf("%s: source is %s", data, jsonText(source))
			}
		}
		if slices.Sort(ids); strings.Join(ids, " ") != c.want {
			t.Errorf("%s reads %v, want %s", data, ids, c.want)
		}
	}
}
