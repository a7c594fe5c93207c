// SPDX-License-Identifier: Apache-2.0

package postgrescdc

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/connectd/connectd/connectors/postgrescdc/internal/coverage"
	"github.com/connectd/connectd/connectors/postgrescdc/internal/offset"
	"github.com/connectd/connectd/internal/testkit"
)

func TestOutdatedTopics(t *testing.T) {
	t.Parallel()
	type props = map[string]string
	deleteTopic := func(s scene) {
		testkit.Must(s.t, s.cluster.DeleteTopic(s.t.Context(), s.props["topic.prefix"]+".public.a"))
	}
	for name, c := range map[string]struct {
		before, after props
		key           string // the type of a.id
		do            func(scene)
		want          string // in the warning; "" for none
		repaired      bool
	}{
		"router":         {after: props{"transforms": "r", "transforms.r.type": "RegexRouter", "transforms.r.regex": ".*", "transforms.r.replacement": "moved"}, want: "for topics", repaired: true},
		"key converter":  {after: props{"key.converter": "JsonConverter", "key.converter.schemas.enable": "false"}, want: "for keys"},
		"ignored option": {after: props{"key.converter.schemas.enable": "false"}},
		"type of key":    {key: "numeric(9)", after: props{"decimal.handling.mode": "string"}, want: "for keys"},
		"type of no key": {after: props{"decimal.handling.mode": "string"}},
		"mask":           {after: props{"column.mask.hash.SHA-256.with.salt.x": "public.a.v"}, want: "for columns", repaired: true},
		"no ledger": {do: func(s scene) {
			s.stop()
			p, err := offset.Parse(s.stored)
			testkit.Must(s.t, err)
			p.Ledger = ""
			s.stored, s.props["tombstones.on.delete"] = p.Value(), "false"
		}},
		"key columns":              {after: props{"message.key.columns": "public.a:id,v"}, want: "for keys"},
		"operations":               {before: props{"skipped.operations": "d"}, after: props{"skipped.operations": "t"}, want: "for operations"},
		"columns":                  {before: props{"column.exclude.list": "public.a.v"}, after: props{"column.exclude.list": ""}, want: "for columns", repaired: true},
		"deleted":                  {do: deleteTopic, want: "was deleted", repaired: true},
		"deleted while stopped":    {do: func(s scene) { s.stop(); deleteTopic(s) }, want: "was deleted", repaired: true},
		"moved to another cluster": {do: func(s scene) { s.stop(); deleteTopic(s); s.identity = "other/g-test-0" }},
		"other primary key":        {do: func(s scene) { s.exec("ALTER TABLE a DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (id, v)") }, want: "the primary key"},
		"renamed key column":       {do: func(s scene) { s.stop(); s.exec("ALTER TABLE a RENAME id TO nr") }, want: "the primary key"},
		"no primary key":           {do: func(s scene) { s.exec("ALTER TABLE a REPLICA IDENTITY FULL, DROP CONSTRAINT a_pkey") }, want: "the primary key"},
		"primary key outside the identity": {do: func(s scene) {
			s.exec("ALTER TABLE a ALTER v SET NOT NULL; CREATE UNIQUE INDEX i ON a (v); ALTER TABLE a REPLICA IDENTITY USING INDEX i; UPDATE a SET id = 50 WHERE id = 1")
		}, want: "the replica identity"},
		"primary key changed and restored": {do: func(s scene) {
			s.exec("UPDATE a SET v = v; ALTER TABLE a DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (v); DELETE FROM a WHERE id = 1; ALTER TABLE a DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (id)")
		}, want: "the primary key"},
		"same primary key": {do: func(s scene) { s.exec("ALTER TABLE a DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (id)") }},
		"new column":       {before: props{"column.exclude.list": ".*secret"}, do: func(s scene) { s.exec("ALTER TABLE a ADD secret text") }},
		"harmless": {after: props{
			"max.batch.size": "7", "value.converter": "AvroConverter", "key.converter": "org.apache.kafka.connect.json.JsonConverter",
			"key.converter.schemas.enable": "TRUE", "skipped.operations": "t", "column.exclude.list": "public.other.v", "table.include.list": "public.(a|empty|other)",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newScene(t, strings.Replace(tableA, "int", cmp.Or(c.key, "int"), 1)+"CREATE TABLE empty (id int PRIMARY KEY, v int)", c.before)
			outdated := func(when string, want bool) {
				t.Helper()
				s.then("")
				a := s.task.task.Tables()[0]
				if slices.Contains(a.Reasons, coverage.KindOutdated) != want || (a.Coverage == complete) == want {
					t.Fatalf("%s: %+v with the warnings %v", when, a, s.warnings.List())
				}
			}
			outdated("at first", false)
			if c.do != nil {
				c.do(s)
			} else {
				s.stop()
				maps.Copy(s.props, c.after)
			}
			outdated("after the change", c.want != "")
			s.stop()
			if outdated("after a restart", c.want != ""); c.want == "" {
				return
			}
			s.warns(coverage.KindOutdated, "public.a", c.want)
			if empty := s.task.task.Tables()[1]; empty.Coverage != complete && name != "operations" {
				t.Errorf("a table without records is %+v", empty)
			}
			s.send(offset.SignalExecute, `{"data-collections": ["public.a"]}`)
			outdated("after a snapshot", !c.repaired)
			s.send(offset.SignalDismiss, `{"data-collections": ["public.a"]}`)
			outdated("after the dismissal", false)
		})
	}
}
