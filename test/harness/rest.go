// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/connectd/connectd/internal/process"
)

// Config is a connector configuration.
type Config map[string]string

// Status is the response of GET /connectors/{name}/status.
type Status struct {
	Name      string      `json:"name"`
	Connector StatusState `json:"connector"`
	Tasks     []TaskState `json:"tasks"`
	Type      string      `json:"type"`
}

// StatusState is the state of a connector.
type StatusState struct {
	State    string `json:"state"`
	WorkerID string `json:"worker_id"`
	Trace    string `json:"trace"`
}

// TaskState is the state of one task.
type TaskState struct {
	ID int `json:"id"`
	StatusState
	// Metrics are the metrics that the task itself reports.
	Metrics map[string]float64 `json:"connectd_metrics"`
}

// callTimeout limits the duration of a REST call.
const callTimeout = 30 * time.Second

// Call makes a REST call. body is nil, a string, or a value that is encoded as JSON.
func (d *Daemon) Call(method, path string, body any) (status int, answer string, err error) {
	var text []byte
	switch b := body.(type) {
	case nil:
	case string:
		text = []byte(b)
	default:
		if text, err = json.Marshal(b); err != nil {
			return 0, "", err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	status, got, err := process.Do(ctx, method, d.REST+path, text)
	return status, string(got), err
}

// Must makes a REST call that has to return this status, and returns the body.
func (d *Daemon) Must(want int, method, path string, body any) string {
	d.t.Helper()
	status, answer, err := d.Call(method, path, body)
	if err != nil {
		d.t.Fatalf("%s %s: %v", method, path, err)
	}
	if status != want {
		d.t.Fatalf("%s %s returned %d, want %d: %s", method, path, status, want, answer)
	}
	return answer
}

// Connector returns the path of the connector whose name is d.Name(name).
func (d *Daemon) Connector(name string) string { return "/connectors/" + d.Name(name) }

// Create creates a connector.
func (d *Daemon) Create(name string, c Config) {
	d.t.Helper()
	d.Must(201, "POST", "/connectors", map[string]any{"name": name, "config": c})
}

// Status returns the status of a connector.
func (d *Daemon) Status(name string) (Status, error) {
	var s Status
	code, answer, err := d.Call("GET", "/connectors/"+name+"/status", nil)
	if err != nil {
		return s, err
	}
	if code != 200 {
		return s, fmt.Errorf("status of %s: %d %s", name, code, answer)
	}
	return s, json.Unmarshal([]byte(answer), &s)
}

// WaitTasks waits until the connector has n tasks, all of which are in this state, and returns its
// status.
func (d *Daemon) WaitTasks(name string, n int, state string) Status {
	d.t.Helper()
	var s Status
	d.Eventually(fmt.Sprintf("%d tasks of %s are %s", n, name, state), func() error {
		var err error
		if s, err = d.Status(name); err != nil {
			return err
		}
		if len(s.Tasks) != n {
			return fmt.Errorf("got %d tasks: %+v", len(s.Tasks), s)
		}
		for _, task := range s.Tasks {
			if task.State != state {
				return fmt.Errorf("task %d is %s %s", task.ID, task.State, task.Trace)
			}
		}
		return nil
	})
	return s
}

// WaitState waits until a connector is in this state.
func (d *Daemon) WaitState(name, state string) {
	d.Eventually(name+" is "+state, func() error {
		s, err := d.Status(name)
		if err == nil && s.Connector.State != state {
			err = fmt.Errorf("it is %s", s.Connector.State)
		}
		return err
	})
}

// CallRegistry sends a request to the daemon's schema registry.
func (d *Daemon) CallRegistry(method, path string, body any) (int, string) {
	t := d.t
	t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), method, d.Registry+path, bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(answer)
}

// StringConverter is the class of the converter for text.
const StringConverter = "org.apache.kafka.connect.storage.StringConverter"

// AvroConverter is the class of the converter for Avro.
const AvroConverter = "io.confluent.connect.avro.AvroConverter"
