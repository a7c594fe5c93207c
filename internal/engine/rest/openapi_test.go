// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/browse"
	"github.com/connectd/connectd/internal/engine/trace"
	"github.com/connectd/connectd/internal/engine/validate"
	"github.com/connectd/connectd/internal/engine/worker/admin"
	"github.com/connectd/connectd/internal/engine/worker/live"
	"github.com/connectd/connectd/internal/engine/worker/replay"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	"github.com/connectd/connectd/internal/engine/worker/status"
	"github.com/connectd/connectd/internal/engine/worker/topicadmin"
	"github.com/connectd/connectd/internal/logging"
	"github.com/connectd/connectd/internal/testkit"
)

// operation describes a route. Ids and summaries of Kafka Connect's routes are those of its own OpenAPI document, so
// that generated clients keep their method names.
type operation struct {
	id, summary string
	// query are the query parameters, by name.
	query map[string]any
	// request and response are values of the types of the bodies; nil for none.
	request, response any
	// status are those of successful requests, and others with the same body; nil is 200.
	status []int
}

// oneOf are the alternative bodies of a response.
type oneOf []any

type (
	object      map[string]any
	settings    map[string]string
	offsetEntry struct {
		Partition object `json:"partition"`
		Offset    object `json:"offset" nullable:"true"`
	}
	connectorOffsets struct {
		Offsets []offsetEntry `json:"offsets"`
	}
	message struct {
		Message string `json:"message"`
	}
	activeTopics struct {
		Topics []string `json:"topics"`
	}
	createConnectorRequest struct {
		Name           string        `json:"name,omitempty"`
		Config         settings      `json:"config"`
		InitialState   string        `json:"initial_state,omitempty" enum:"RUNNING,PAUSED,STOPPED"`
		InitialOffsets []offsetEntry `json:"initial_offsets,omitempty"`
	}
	workerInfo struct {
		Version   string `json:"version"`
		Commit    string `json:"commit"`
		ClusterID string `json:"kafka_cluster_id"`
	}
	workerHealth struct {
		Status   string            `json:"status" enum:"starting,healthy,unhealthy"`
		Message  string            `json:"message"`
		Warnings []connect.Warning `json:"connectd_warnings,omitempty"`
	}
	stateStores struct {
		Stores []live.StateStore `json:"stores"`
	}
	statePage struct {
		Entries []object `json:"entries"`
		Next    string   `json:"next,omitempty"`
	}
	setLevelRequest struct {
		Level string `json:"level" enum:"TRACE,DEBUG,INFO,WARN,ERROR,FATAL,OFF"`
	}
)

var operations = map[string]operation{
	"GET /{$}":                                        {id: "serverInfo", summary: "Get details about this Connect worker and the ID of the Kafka cluster it is connected to", response: workerInfo{}},
	"GET /health":                                     {id: "healthCheck", summary: "Health check endpoint to verify worker readiness and liveness", response: workerHealth{}, status: []int{200, 500, 503}},
	"GET /connectors":                                 {id: "listConnectors", summary: "List all active connectors", query: map[string]any{"expand": []string{}}, response: oneOf{[]string{}, map[string]expandedConnector{}}},
	"POST /connectors":                                {id: "createConnector", summary: "Create a new connector", request: createConnectorRequest{}, response: admin.Info{}, status: []int{201}},
	"GET /connectors/{name}":                          {id: "getConnector", summary: "Get the details for the specified connector", response: admin.Info{}},
	"DELETE /connectors/{name}":                       {id: "destroyConnector", summary: "Delete the specified connector", query: map[string]any{"drop": false}, response: resources.Dropped{}, status: []int{200, 204}},
	"GET /connectors/{name}/config":                   {id: "getConnectorConfig", summary: "Get the configuration for the specified connector", response: settings{}},
	"PUT /connectors/{name}/config":                   {id: "putConnectorConfig", summary: "Create or reconfigure the specified connector", request: settings{}, response: admin.Info{}, status: []int{200, 201}},
	"PATCH /connectors/{name}/config":                 {id: "patchConnectorConfig", summary: "Change settings of the specified connector; null removes one", request: map[string]*string{}, response: admin.Info{}},
	"GET /connectors/{name}/status":                   {id: "getConnectorStatus", summary: "Get the status for the specified connector", response: status.Status{}},
	"POST /connectors/{name}/restart":                 {id: "restartConnector", summary: "Restart the specified connector; 204 without parameters", query: map[string]any{"includeTasks": false, "onlyFailed": false}, response: status.Status{}, status: []int{202, 204}},
	"PUT /connectors/{name}/pause":                    {id: "pauseConnector", summary: "Pause the specified connector", status: []int{202}},
	"PUT /connectors/{name}/resume":                   {id: "resumeConnector", summary: "Resume the specified connector", status: []int{202}},
	"PUT /connectors/{name}/stop":                     {id: "stopConnector", summary: "Stop the specified connector", status: []int{204}},
	"GET /connectors/{name}/tasks":                    {id: "getTaskConfigs", summary: "List all tasks and their configurations for the specified connector", response: []admin.TaskConfig{}},
	"GET /connectors/{name}/tasks/{task}/status":      {id: "getTaskStatus", summary: "Get the state of the specified task for the specified connector", response: status.TaskStatus{}},
	"POST /connectors/{name}/tasks/{task}/restart":    {id: "restartTask", summary: "Restart the specified task for the specified connector", status: []int{204}},
	"GET /connectors/{name}/topics":                   {id: "getConnectorActiveTopics", summary: "Get the list of topics actively used by the specified connector", response: map[string]activeTopics{}},
	"PUT /connectors/{name}/topics/reset":             {id: "resetConnectorActiveTopics", summary: "Reset the list of topics actively used by the specified connector", status: []int{202}},
	"GET /connectors/{name}/offsets":                  {id: "getOffsets", summary: "Get the current offsets for the specified connector", response: connectorOffsets{}},
	"PATCH /connectors/{name}/offsets":                {id: "alterConnectorOffsets", summary: "Alter the offsets for the specified connector", query: map[string]any{"state": ""}, request: connectorOffsets{}, response: message{}},
	"DELETE /connectors/{name}/offsets":               {id: "resetConnectorOffsets", summary: "Reset the offsets for the specified connector", response: message{}},
	"GET /connector-plugins":                          {id: "listConnectorPlugins", summary: "List all connector plugins installed", query: map[string]any{"connectorsOnly": true}, response: []pluginEntry{}},
	"GET /connector-plugins/{plugin}/config":          {id: "getConnectorConfigDef", summary: "Get the configuration definition for the specified pluginName", response: []validate.Definition{}},
	"PUT /connector-plugins/{plugin}/config/validate": {id: "validateConfigs", summary: "Validate the provided configuration against the configuration definition for the specified pluginName", request: settings{}, response: validate.ConfigInfos{}},
	"GET /admin/loggers":                              {id: "listLoggers", summary: "List the current loggers and their levels", response: map[string]logging.LoggerLevel{}},
	"GET /admin/loggers/{logger}":                     {id: "getLogger", summary: "Get the log level for the specified logger", response: logging.LoggerLevel{}},
	"PUT /admin/loggers/{logger}":                     {id: "setLevel", summary: "Set the log level for the specified logger", query: map[string]any{"scope": "worker"}, request: setLevelRequest{}, response: []string{}, status: []int{200, 204}},
	"GET /openapi.json":                               {id: "getOpenAPI", summary: "Get this description", response: object{}},
	"GET /connectors/{name}/state":                    {id: "getStateStores", summary: "List the stateful transforms of a connector with the size of their state", response: stateStores{}},
	"DELETE /connectors/{name}/state":                 {id: "resetState", summary: "Empty the state of all transforms of a stopped connector", response: message{}},
	"GET /connectors/{name}/state/{step}":             {id: "getState", summary: "List the entries in the state of a transform", query: map[string]any{"limit": 100, "after": "", "from": "", "to": "", "format": "json"}, response: statePage{}},
	"DELETE /connectors/{name}/state/{step}":          {id: "resetStateOfStep", summary: "Empty the state of a transform of a stopped connector", response: message{}},
	"GET /connectors/{name}/state/{step}/{key...}":    {id: "getStateOfKey", summary: "Get the state of a transform for a key", query: map[string]any{"limit": 100, "after": "", "from": "", "to": "", "format": "json"}, response: object{}},
	"POST /connectors/{name}/signals":                 {id: "signalConnector", summary: "Send a signal to a connector", request: signalRequest{}, response: signalRequest{}, status: []int{202}},
	"GET /connectd/v1/connectors":                     {id: "getOverview", summary: "List all connectors with state, lag and throughput", query: map[string]any{"since": 0}, response: status.Overview{}},
	"GET /connectd/v1/connectors/{name}/pipeline":     {id: "getPipeline", summary: "Explain what a connector reads, transforms and writes", response: status.Pipeline{}},
	"GET /connectd/v1/connectors/{name}/replay":       {id: "getReplayed", summary: "List the error records that were replayed, by partition", response: map[string]map[string]string{}},
	"POST /connectd/v1/connectors/{name}/replay":      {id: "replayErrors", summary: "Let a connector process error records again", request: replay.ReplayRequest{}, response: replay.Replay{}},
	"GET /connectd/v1/connectors/{name}/tap":          {id: "tapConnector", summary: "Show what each step does to the next records of a connector, one in each line", query: map[string]any{"step": "", "limit": tapRecords, "rate": tapRate, "seconds": tapSeconds}, response: trace.Trace{}},
	"GET /connectd/v1/leftovers":                      {id: "getLeftovers", summary: "List what deleted and changed connectors have left in other systems", response: []resources.Leftover{}},
	"GET /connectd/v1/leftovers/{name}":               {id: "getConnectorLeftovers", summary: "List what a connector has left in other systems", response: []resources.Leftover{}},
	"DELETE /connectd/v1/leftovers/{name}":            {id: "dismissLeftovers", summary: "Forget what a connector has left, without dropping it", status: []int{204}},
	"POST /connectd/v1/leftovers/{name}/drop":         {id: "dropLeftovers", summary: "Drop what a connector has left", response: resources.Dropped{}},
	"DELETE /connectd/v1/topics/{topic}":              {id: "deleteTopic", summary: "Delete a topic that no connector uses", status: []int{204}},
	"GET /connectd/v1/topics":                         {id: "getAllTopics", summary: "List the topics of the worker's cluster", response: []topicadmin.TopicInfo{}},
	"GET /connectd/v1/topics/{topic}/records":         {id: "getRecords", summary: "Read records of a topic as text", query: map[string]any{"from": "", "time": 0, "key": "", "contains": "", "limit": browse.DefaultRecords}, response: browse.Result{}},
	"POST /connectd/v1/topics/{topic}/records":        {id: "writeRecords", summary: "Write records to a topic", request: browse.NewRecords{}, status: []int{204}},
}

// schemaNames are the names of schemas that differ from those of the Go types: those of Kafka Connect.
var schemaNames = map[string]string{
	"Info": "ConnectorInfo", "Status": "ConnectorStateInfo", "ConnectorStatus": "ConnectorState", "TaskStatus": "TaskState", "TaskID": "ConnectorTaskId",
	"TaskConfig": "TaskInfo", "Definition": "ConfigKeyInfo", "ConfigValue": "ConfigValueInfo", "pluginEntry": "PluginInfo",
	"errorBody": "ErrorMessage", "workerInfo": "ServerInfo", "workerHealth": "WorkerStatus",
}

// schemas derives schemas from the types of responses.
type schemas map[string]any

func (s schemas) of(t reflect.Type) object {
	switch t.Kind() {
	case reflect.Pointer:
		inner := s.of(t.Elem())
		if inner["$ref"] != nil {
			return object{"allOf": []any{inner}, "nullable": true}
		}
		inner["nullable"] = true
		return inner
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Float64:
		return object{"type": "number"}
	case reflect.Int, reflect.Int32, reflect.Int64:
		return object{"type": "integer", "format": "int64"}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": s.of(t.Elem())}
	case reflect.Slice, reflect.Array:
		if t == reflect.TypeFor[json.RawMessage]() {
			return object{} // any value
		}
		return object{"type": "array", "items": s.of(t.Elem())}
	case reflect.Interface:
		return object{}
	case reflect.Struct:
		return s.named(t)
	}
	panic("no schema for " + t.String())
}

// named returns a reference to the schema of a structure.
func (s schemas) named(t reflect.Type) object {
	name := t.Name()
	if known := schemaNames[name]; known != "" {
		name = known
	}
	if strings.HasSuffix(t.PkgPath(), "/trace") && name != "Trace" {
		name = "Trace" + name // pipelines have steps, too
	}
	name = strings.ToUpper(name[:1]) + name[1:]
	if s[name] == nil {
		s[name] = true // for types that refer to themselves
		properties, required := object{}, []string{}
		s.fields(t, properties, &required)
		schema := object{"type": "object", "properties": properties}
		if len(required) > 0 {
			schema["required"] = required
		}
		s[name] = schema
	}
	return object{"$ref": "#/components/schemas/" + name}
}

func (s schemas) fields(t reflect.Type, properties object, required *[]string) {
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || name == "" || name == "-" {
			continue // embedded structures contribute their fields
		}
		schema := s.of(f.Type)
		if values := f.Tag.Get("enum"); values != "" {
			schema["enum"] = strings.Split(values, ",")
		}
		if f.Tag.Get("nullable") != "" {
			schema["nullable"] = true
		}
		properties[name] = schema
		if options != "omitempty" {
			*required = append(*required, name)
		}
	}
}

func content(schema object) object {
	return object{"application/json": object{"schema": schema}}
}

func (o operation) describe(s schemas, path string) object {
	parameters := []any{}
	for _, part := range strings.Split(path, "/") {
		if name, ok := strings.CutPrefix(part, "{"); ok {
			kind := "string"
			if name == "task}" {
				kind = "integer"
			}
			parameters = append(parameters, object{"name": strings.TrimSuffix(name, "}"), "in": "path", "required": true, "schema": object{"type": kind}})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.query)) {
		schema := s.of(reflect.TypeOf(o.query[name]))
		if v := reflect.ValueOf(o.query[name]); v.Kind() != reflect.Slice && !v.IsZero() {
			schema["default"] = o.query[name]
		}
		parameters = append(parameters, object{"name": name, "in": "query", "schema": schema})
	}
	responses := object{"default": object{"$ref": "#/components/responses/Error"}}
	for _, status := range o.status {
		responses[strconv.Itoa(status)] = o.describeResponse(s, status)
	}
	if o.status == nil {
		responses["200"] = o.describeResponse(s, http.StatusOK)
	}
	out := object{"operationId": o.id, "summary": o.summary, "responses": responses}
	if len(parameters) > 0 {
		out["parameters"] = parameters
	}
	if o.request != nil {
		out["requestBody"] = object{"required": true, "content": content(s.of(reflect.TypeOf(o.request)))}
	}
	return out
}

func (o operation) describeResponse(s schemas, status int) object {
	out := object{"description": http.StatusText(status)}
	if o.response == nil || status == http.StatusNoContent {
		return out
	}
	alternatives, several := o.response.(oneOf)
	if !several {
		out["content"] = content(s.of(reflect.TypeOf(o.response)))
		return out
	}
	var list []any
	for _, a := range alternatives {
		list = append(list, s.of(reflect.TypeOf(a)))
	}
	out["content"] = content(object{"oneOf": list})
	return out
}

func compact(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	testkit.Must(t, err)
	return string(text)
}

// memberLines returns an object with a line for each member: short, since it is part of the binary, and yet readable as
// a diff.
func memberLines[V any](t *testing.T, members map[string]V) string {
	t.Helper()
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(members)) {
		lines = append(lines, "\n"+compact(t, name)+":"+compact(t, members[name]))
	}
	return "{" + strings.Join(lines, ",") + "}"
}

// TestReferenceOpenAPI checks openapi.json against the routes and the types of the responses.
func TestReferenceOpenAPI(t *testing.T) {
	s := server(nil)
	testkit.Must(t, s.Close(testkit.Deadline(t)))
	var routes []string
	for pattern, methods := range s.routes {
		for method := range methods {
			routes = append(routes, method+" "+pattern)
		}
	}
	slices.Sort(routes)
	if described := slices.Sorted(maps.Keys(operations)); !slices.Equal(routes, described) {
		t.Fatalf("the routes are\n%s\nand operations describes\n%s", strings.Join(routes, "\n"), strings.Join(described, "\n"))
	}
	all := schemas{}
	failure := object{"description": "Error", "content": content(all.of(reflect.TypeFor[errorBody]()))}
	paths := map[string]object{}
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		path = strings.NewReplacer("{$}", "", "...", "").Replace(path)
		if paths[path] == nil {
			paths[path] = object{}
		}
		paths[path][strings.ToLower(method)] = operations[route].describe(all, path)
	}
	text := fmt.Appendf(nil, `{"openapi":"3.0.3","info":%s,"paths":%s,"components":{"responses":%s,"schemas":%s}}`+"\n",
		compact(t, object{
			"title": "connectd", "version": "4.3",
			"description": "The REST API of Kafka Connect 4.3, with additions under /connectd/v1/. Members that begin with connectd_ are additions as well.",
		}), memberLines(t, paths), compact(t, object{"Error": failure}), memberLines(t, all))
	if *update {
		testkit.Must(t, os.WriteFile("openapi.json", text, 0o644))
	}
	if !bytes.Equal(text, openAPI) && !*update {
		t.Error("openapi.json is out of date: run make reference")
	}
}

// expandedConnector is an element of the response with the status, the info or both of connectors.
type expandedConnector struct {
	Info   *admin.Info    `json:"info,omitempty"`
	Status *status.Status `json:"status,omitempty"`
}
