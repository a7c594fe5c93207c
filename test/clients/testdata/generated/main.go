// SPDX-License-Identifier: Apache-2.0

// The life of a connector, by the client that oapi-codegen generates from Kafka's description of the REST API. The test
// generates it into this package.
//
// Usage: main URL FILE TOPIC. It prints what client.js prints. FILE is read by the connector.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	patience  = time.Minute
	connector = "generated"
	plugin    = "FileStreamSource"
)

var ctx = context.Background()

// response is what all responses of the client have.
type response interface {
	StatusCode() int
	GetBody() []byte
}

// must returns a result, or ends the program if there is none.
func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

// body decodes a response whose type the description leaves out.
func body(r response) map[string]any {
	var m map[string]any
	if err := json.Unmarshal(r.GetBody(), &m); err != nil {
		log.Fatalf("%v: %s", err, r.GetBody())
	}
	return m
}

func say(what string, r response, values ...any) {
	if r.StatusCode() >= http.StatusBadRequest {
		e := body(r)
		message, _, _ := strings.Cut(e["message"].(string), "\n")
		values = []any{e["error_code"], message}
	}
	line := []string{what, fmt.Sprint(r.StatusCode())}
	for _, v := range values {
		text, ok := v.(string)
		if !ok {
			text = string(must(json.Marshal(v)))
		}
		line = append(line, text)
	}
	fmt.Println(strings.Join(line, " "))
}

func until(what string, call func() []string, want ...string) {
	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		got := call()
		if slices.Equal(got, want) {
			fmt.Println(what, strings.Join(want, " "))
			return
		}
		if time.Since(start) > patience {
			log.Fatalf("%s: %q, want %q", what, got, want)
		}
	}
}

// offsets is a response that the client cannot decode, since the description has a wrong type for it.
type offsets struct {
	status int
	text   []byte
	list   struct {
		Offsets []struct {
			Partition map[string]any `json:"partition"`
			Offset    map[string]any `json:"offset"`
		} `json:"offsets"`
	}
}

func (o *offsets) StatusCode() int { return o.status }
func (o *offsets) GetBody() []byte { return o.text }

func readOffsets(r *http.Response) *offsets {
	defer r.Body.Close()
	o := &offsets{status: r.StatusCode, text: must(io.ReadAll(r.Body))}
	if err := json.Unmarshal(o.text, &o.list); err != nil {
		log.Fatalf("%v: %s", err, o.text)
	}
	return o
}

func main() {
	url, file, topic := os.Args[1], os.Args[2], os.Args[3]
	c := must(NewClientWithResponses(url))
	config := map[string]string{"connector.class": plugin, "tasks.max": "1", "file": file, "topic": topic}
	with := func(key, value string) map[string]string {
		changed := maps.Clone(config)
		changed[key] = value
		return changed
	}
	create := func(config map[string]string) *CreateConnectorResponse {
		return must(c.CreateConnectorWithResponse(ctx, CreateConnectorRequest{Name: new(connector), Config: &config}))
	}
	invalid := with("batch.size", "many")
	invalid["name"] = connector
	inspect(c, invalid)
	say("invalid", create(map[string]string{}))
	created := create(config)
	say("create", created, body(created)["name"], body(created)["type"])
	until("running", states(c), "RUNNING", "RUNNING")
	say("exists", create(config))
	list := must(c.ListConnectorsWithResponse(ctx))
	say("list", list, json.RawMessage(list.Body))
	got := must(c.GetConnectorWithResponse(ctx, connector))
	say("get", got, *got.JSONDefault.Name, string(*got.JSONDefault.Type), got.JSONDefault.Tasks)
	put := must(c.PutConnectorConfigWithResponse(ctx, connector, with("batch.size", "10")))
	say("put", put, batchSize(put))
	patch := must(c.PatchConnectorConfigWithResponse(ctx, connector, map[string]string{"batch.size": "20"}))
	say("patch", patch, batchSize(patch))
	stored := must(c.GetConnectorConfigWithResponse(ctx, connector))
	say("config", stored, slices.Sorted(maps.Keys(*stored.JSONDefault)))
	operate(c, topic)
	changeOffsets(c)
	say("delete", must(c.DestroyConnectorWithResponse(ctx, connector)))
	say("deleted", must(c.GetConnectorWithResponse(ctx, connector)))
	health := must(c.HealthCheckWithResponse(ctx))
	say("health", health, body(health)["status"])
}

func inspect(c *ClientWithResponses, invalid map[string]string) {
	info := must(c.ServerInfoWithResponse(ctx))
	say("info", info, slices.Sorted(maps.Keys(body(info))))
	plugins := must(c.ListConnectorPluginsWithResponse(ctx, &ListConnectorPluginsParams{ConnectorsOnly: new(true)}))
	var types []any
	for _, p := range *plugins.JSONDefault {
		if strings.HasSuffix(*p.Class, "FileStreamSourceConnector") {
			types = append(types, p.Type)
		}
	}
	say("plugins", plugins, types)
	settings := must(c.GetConnectorConfigDefWithResponse(ctx, plugin, nil))
	var topics []any
	for _, s := range *settings.JSONDefault {
		if *s.Name == "topic" {
			topics = append(topics, []any{s.Type, s.Required, s.Importance})
		}
	}
	say("settings", settings, topics)
	validated := must(c.ValidateConfigsWithResponse(ctx, plugin, invalid))
	for _, s := range *validated.JSONDefault.Configs {
		if *s.Value.Name == "batch.size" {
			say("validate", validated, validated.JSONDefault.ErrorCount, s.Value.Errors)
		}
	}
}

func states(c *ClientWithResponses) func() []string {
	return func() []string {
		status := must(c.GetConnectorStatusWithResponse(ctx, connector)).JSONDefault
		if status.Connector == nil { // as in Kafka Connect, the status appears after the connector
			return nil
		}
		all := []string{*status.Connector.State}
		for _, task := range *status.Tasks {
			all = append(all, *task.State)
		}
		return all
	}
}

func batchSize(r response) any { return body(r)["config"].(map[string]any)["batch.size"] }

func operate(c *ClientWithResponses, topic string) {
	until("topics", func() (topics []string) {
		for _, name := range body(must(c.GetConnectorActiveTopicsWithResponse(ctx, connector)))[connector].(map[string]any)["topics"].([]any) {
			topics = append(topics, name.(string))
		}
		return topics
	}, topic)
	say("reset topics", must(c.ResetConnectorActiveTopicsWithResponse(ctx, connector)))
	say("pause", must(c.PauseConnectorWithResponse(ctx, connector)))
	until("paused", states(c), "PAUSED", "PAUSED")
	say("resume", must(c.ResumeConnectorWithResponse(ctx, connector)))
	until("resumed", states(c), "RUNNING", "RUNNING")
	restart := must(c.RestartConnectorWithResponse(ctx, connector, &RestartConnectorParams{IncludeTasks: new(true)}))
	say("restart", restart, body(restart)["name"])
	until("restarted", states(c), "RUNNING", "RUNNING")
	say("restart task", must(c.RestartTaskWithResponse(ctx, connector, 0)))
	say("restart no task", must(c.RestartTaskWithResponse(ctx, connector, 7)))
	until("task", func() []string {
		return []string{*must(c.GetTaskStatusWithResponse(ctx, connector, 0)).JSONDefault.State}
	}, "RUNNING")
	configs := must(c.GetTaskConfigsWithResponse(ctx, connector))
	var tasks []any
	for _, task := range *configs.JSONDefault {
		tasks = append(tasks, []any{task.Id, (*task.Config)["topic"]})
	}
	say("tasks", configs, tasks)
}

func changeOffsets(c *ClientWithResponses) {
	say("reset while running", must(c.ResetConnectorOffsetsWithResponse(ctx, connector)))
	say("stop", must(c.StopConnectorWithResponse(ctx, connector)))
	until("stopped", states(c), "STOPPED")
	stored := readOffsets(must(c.GetOffsets(ctx, connector)))
	var positions []any
	for _, o := range stored.list.Offsets {
		positions = append(positions, o.Offset["position"])
	}
	say("offsets", stored, positions)
	stored.list.Offsets[0].Offset["position"] = 4
	altered := must(c.AlterConnectorOffsetsWithBodyWithResponse(ctx, connector, "application/json", bytes.NewReader(must(json.Marshal(stored.list)))))
	say("alter", altered, body(altered)["message"])
	reset := must(c.ResetConnectorOffsetsWithResponse(ctx, connector))
	say("reset", reset, body(reset)["message"])
}
