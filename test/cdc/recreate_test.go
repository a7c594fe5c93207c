// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// TestRecreatedConnectorWithARouter deletes a connector with its slot and offsets, and then all rows, so that its
// successor writes nothing to the topic that keeps them.
func TestRecreatedConnectorWithARouter(t *testing.T) {
	t.Parallel()
	for router, keys := range map[string]harness.Config{
		"RegexRouter": {"regex": ".*", "replacement": "TOPIC"},
		"Route":       {"topic": "'TOPIC'"},
		"io.debezium.transforms.ByLogicalTableRouter": {"topic.regex": ".*", "topic.replacement": "TOPIC"},
		"io.debezium.transforms.outbox.EventRouter":   {"route.topic.replacement": "TOPIC"},
	} {
		t.Run(router, func(t *testing.T) {
			t.Parallel()
			pg, shard := harness.SharedPostgres(t), harness.SharedPostgres(t)
			d := harness.Start(t, harness.Settings{})
			shell, topic := harness.NewShell(t, d), d.Name("routed")
			// create creates a connector, and checks what it says about its table after the snapshot.
			create := func(name, prefix string, of *harness.Postgres, want string) {
				t.Helper()
				c := of.Source(d.Name(prefix))
				c["transforms"], c["transforms.r.type"] = "r", router
				for key, value := range keys {
					c["transforms.r."+key] = strings.ReplaceAll(value, "TOPIC", topic)
				}
				d.Create(name, c)
				d.WaitCaptured(of, name)
				status := d.Must(200, "GET", "/connectors/"+name+"/status", nil)
				if !strings.Contains(status, `{"table":"public.a","coverage":"`+want+`"`) || strings.Contains(status, "deletes_missing") != (want == "incomplete") {
					t.Fatalf("the table is not %s: %s", want, status)
				}
			}
			for _, db := range []*harness.Postgres{pg, shard} {
				db.Do(`CREATE TABLE a (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload text); INSERT INTO a VALUES (1, 'a', '1', '{}')`)
			}
			create("first", "shop", pg, "complete")
			create("shard", "shard", shard, "complete")
			d.WaitCount(topic, 2)

			shell.Want(0, "connectd delete first shard --drop", "offsets reset")
			pg.Do("DELETE FROM a")
			d.Stop()
			d.Start()
			shell = harness.NewShell(t, d)
			create("second", "shop", pg, "incomplete")

			shell.Want(0, "connectd delete second --drop", "offsets reset")
			d.Must(204, "DELETE", "/connectd/v1/topics/"+topic, nil)
			create("first", "shop", pg, "complete")
		})
	}
}
