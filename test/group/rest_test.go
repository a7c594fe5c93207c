// SPDX-License-Identifier: Apache-2.0

package group

import (
	"fmt"
	"strings"
	"testing"

	"github.com/connectd/connectd/test/harness"
)

// TestAnyWorkerAnswers sends the requests for a connector with tasks on three workers to each of them. Then the leader is
// killed, and a change at another worker has to succeed nevertheless.
func TestAnyWorkerAnswers(t *testing.T) {
	t.Parallel()
	_, broker := harness.StartHost(t)
	all := harness.Workers(t, broker, 3)
	for _, d := range all {
		d.Start()
	}
	last := all[2]
	in, name := all[0].Name("amounts"), all[0].Name("job")
	all[0].CreateTopic(in, 6)
	config := harness.Config{
		"connector.class": "KafkaSource", "topics": in, "topic": all[0].Name("sums"), "tasks.max": "3",
		"key.converter": "org.apache.kafka.connect.storage.StringConverter", "value.converter.schemas.enable": "false",
		"value.converter": "org.apache.kafka.connect.json.JsonConverter", "transforms": "sum",
		"transforms.sum.type": "StatefulMap", "transforms.sum.key": "key", "transforms.sum.initial": "0",
		"transforms.sum.next": "state + value.amount", "transforms.sum.emit": "state",
	}
	last.Create(name, config)
	last.Must(200, "GET", "/connectors/"+name+"/config", nil) // sees its own change
	var records []harness.Record
	for i := range 30 {
		records = append(records, harness.Record{Key: fmt.Sprint("k", i), Value: `{"amount":1}`})
	}
	all[0].Produce(in, records...)
	for _, d := range all {
		d.Eventually("all tasks run, each on another worker, and report metrics", func() error {
			st, err := d.Status(name)
			used := map[string]bool{}
			for _, task := range st.Tasks {
				if used[task.WorkerID] = true; task.State != "RUNNING" || len(task.Metrics) == 0 {
					err = fmt.Errorf("the status is %+v", st)
				}
			}
			if len(used) != 3 && err == nil {
				err = fmt.Errorf("the tasks run on %v", used)
			}
			return err
		})
		d.Eventually("the state has all keys", func() error {
			status, body, err := d.Call("GET", "/connectors/"+name+"/state/sum?format=ndjson", nil)
			if err == nil && (status != 200 || strings.Count(body, "\n") != len(records)) {
				err = fmt.Errorf("the state is %d %s", status, body)
			}
			return err
		})
		for task := range 3 {
			d.Must(204, "POST", fmt.Sprintf("/connectors/%s/tasks/%d/restart", name, task), nil)
		}
		last.WaitTasks(name, 3, "RUNNING")
	}
	all[0].Kill()
	config["transforms.sum.initial"] = "1"
	last.Must(200, "PUT", "/connectors/"+name+"/config", config)
	if got := last.Must(200, "GET", "/connectors/"+name, nil); !strings.Contains(got, `"transforms.sum.initial":"1"`) {
		t.Errorf("after the change, the connector is %s", got)
	}
	last.Must(202, "PUT", "/connectors/"+name+"/pause", nil)
	all[1].WaitTasks(name, 3, "PAUSED")
}
