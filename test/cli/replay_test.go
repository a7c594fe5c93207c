// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// TestReplayOfErrorRecords fixes a connector, and lets it process its failed records again, but
// not twice.
func TestReplayOfErrorRecords(t *testing.T) {
	t.Parallel()
	d := harness.Start(t, harness.Settings{})
	c := harness.NewShell(t, d)
	in, out, failed := d.Name("in"), d.Name("out"), d.Name("failed")
	d.CreateTopic(in, 1)
	d.Create("double", harness.Config{
		"connector.class": "KafkaSource", "topics": in, "topic": out, "transforms": "double", "transforms.double.type": "Map", "transforms.double.value": "{'n': value.n * 2}",
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": failed, "errors.deadletterqueue.context.headers.enable": "true",
	})
	d.Produce(in, harness.Record{Key: "a", Value: `{"n":"x"}`}, harness.Record{Key: "b", Value: `{"n":"y"}`}, harness.Record{Key: "c", Value: `{"n":"z"}`}, harness.Record{Key: "d", Value: `{"n":1}`})
	d.WaitCount(failed, 3)

	c.Want(0, "connectd errors double", "RECORD TIME SOURCE", "0:0", `{"n":"x"}`)
	c.Want(0, "connectd errors double --replay all --dry-run", "0:0 "+in, "3 records would be replayed")
	c.Want(2, "connectd errors double --replay 0:9", "has no record 0:9")
	c.Want(2, "connectd errors double --replay x", "must be of the form partition:offset")
	c.Want(2, "connectd errors double --to "+out, "need --replay")
	c.Want(0, `connectd patch double "transforms.double.value={'n': value.n}"`, "double: changed")
	question := []string{"This writes 3 records to " + in + " again", "other consumers", "captured table", "Replay? [y/N]", "nothing was changed"}
	c.Want(2, "connectd errors double --replay all", append(question, "--yes")...)
	c.Want(1, "echo n | connectd errors double --replay all", question...)
	if got := d.Read(in); len(got) != 4 {
		t.Errorf("the input has %d records, although no replay was confirmed", len(got))
	}
	c.Want(0, "connectd errors double --replay 0:1 --yes", "0:1 "+in, "1 record replayed")
	if got := d.WaitCount(out, 2)[1]; got.Value != `{"n":"y"}` || got.Key != "b" {
		t.Errorf("the replayed record is %+v", got)
	}
	for _, r := range d.Read(in) {
		for _, h := range r.Headers {
			if strings.HasPrefix(h[0], "__connect") {
				t.Errorf("record %s of the input has the header %s", r.Key, h[0])
			}
		}
	}
	c.Want(2, "connectd errors double --replay 0:0,0:1", "Record 0:1 of "+failed+" cannot be replayed: it has already been replayed")

	c.Want(0, "echo y | connectd errors double --replay all", "This writes 2 records", "2 records replayed")
	d.WaitCount(out, 4)
	c.Want(0, "connectd errors double", "0:0 (replayed)", "0:2 (replayed)")
	c.Want(1, "connectd errors double --replay all", "has no further records")
	c.Want(1, "connectd errors double --replay all --yes", "has no further records")
}
