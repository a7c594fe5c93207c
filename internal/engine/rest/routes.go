// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/ui"
)

// handler handles a request. The result is the response body, or a *reply to set the status as well;
// nil is an empty body.
type handler func(ctx context.Context, h *Herder, r *http.Request) (any, error)

// action is a handler, the right that its callers need, and the worker of the group on which it runs.
type action struct {
	need access.Right
	by   handledBy
	do   handler
}

// reply is a result with a status and optional Location and ETag headers.
type reply struct {
	status         int
	location, etag string
	// notice is the header Connectd-Notice, for responses that cannot have a body.
	notice string
	body   any
}

// route sets up the routes. This is the whole API. docs/reference/security.md describes the rights.
func (s *Server) route() {
	s.routes = map[string]map[string]action{
		"/{$}":                                        {"GET": {access.Anyone, anyWorker, s.root}},
		"/health":                                     {"GET": {access.Anyone, anyWorker, s.health}},
		"/connectors":                                 {"GET": {access.Read, anyWorker, s.listConnectors}, "POST": {access.Change, leader, createConnector}},
		"/connectors/{name}":                          {"GET": {access.Read, anyWorker, getConnector}, "DELETE": {access.Change, leader, deleteConnector}},
		"/connectors/{name}/config":                   {"GET": {access.Read, anyWorker, getConfig}, "PUT": {access.Change, leader, putConfig}, "PATCH": {access.Change, leader, patchConfig}},
		"/connectors/{name}/status":                   {"GET": {access.Read, anyWorker, s.getStatus}},
		"/connectors/{name}/restart":                  {"POST": {access.Operate, leader, restartConnector}},
		"/connectors/{name}/pause":                    {"PUT": {access.Operate, leader, setTarget("PAUSED", http.StatusAccepted)}},
		"/connectors/{name}/resume":                   {"PUT": {access.Operate, leader, setTarget("STARTED", http.StatusAccepted)}},
		"/connectors/{name}/stop":                     {"PUT": {access.Operate, leader, setTarget("STOPPED", http.StatusNoContent)}},
		"/connectors/{name}/tasks":                    {"GET": {access.Read, anyWorker, getTasks}},
		"/connectors/{name}/tasks/{task}/status":      {"GET": {access.Read, anyWorker, s.getTaskStatus}},
		"/connectors/{name}/tasks/{task}/restart":     {"POST": {access.Operate, taskOwner, restartTask}},
		"/connectors/{name}/topics":                   {"GET": {access.Read, anyWorker, getTopics}},
		"/connectors/{name}/topics/reset":             {"PUT": {access.Change, anyWorker, resetTopics}},
		"/connectors/{name}/offsets":                  {"GET": {access.Read, anyWorker, getOffsets}, "PATCH": {access.Change, leader, alterOffsets}, "DELETE": {access.Change, leader, resetOffsets}},
		"/connectors/{name}/signals":                  {"POST": {access.Operate, anyWorker, s.postSignal}},
		"/connectors/{name}/state":                    {"GET": {access.Read, anyWorker, s.getStateStores}, "DELETE": {access.Change, leader, resetState}},
		"/connectors/{name}/state/{step}":             {"GET": {access.Records, anyWorker, s.getState}, "DELETE": {access.Change, leader, resetState}},
		"/connectors/{name}/state/{step}/{key...}":    {"GET": {access.Records, anyWorker, s.getState}},
		"/connector-plugins":                          {"GET": {access.Anyone, anyWorker, s.listPlugins}},
		"/connector-plugins/{plugin}/config":          {"GET": {access.Anyone, anyWorker, s.pluginConfig}},
		"/connector-plugins/{plugin}/config/validate": {"PUT": {access.Change, anyWorker, validateConfig}},
		"/admin/loggers":                              {"GET": {access.Read, anyWorker, s.listLevels}},
		"/admin/loggers/{logger}":                     {"GET": {access.Read, anyWorker, s.getLevel}, "PUT": {access.Operate, anyWorker, s.setLevel}},
		"/openapi.json":                               {"GET": {access.Anyone, anyWorker, getOpenAPI}},
		"/connectd/v1/connectors":                     {"GET": {access.Read, anyWorker, s.getOverview}},
		"/connectd/v1/connectors/{name}/pipeline":     {"GET": {access.Read, anyWorker, s.getPipeline}},
		"/connectd/v1/connectors/{name}/replay":       {"GET": {access.Read, anyWorker, getReplayed}, "POST": {access.Change, leader, postReplay}},
		"/connectd/v1/connectors/{name}/tap":          {"GET": {access.Records, anyWorker, s.tap}},
		"/connectd/v1/leftovers":                      {"GET": {access.Read, anyWorker, getLeftovers}},
		"/connectd/v1/leftovers/{name}":               {"GET": {access.Read, anyWorker, getLeftovers}, "DELETE": {access.Change, leader, dismissLeftovers}},
		"/connectd/v1/leftovers/{name}/drop":          {"POST": {access.Change, leader, dropLeftovers}},
		"/connectd/v1/topics/{topic}":                 {"DELETE": {access.Change, anyWorker, deleteTopic}},
		"/connectd/v1/topics":                         {"GET": {access.Read, anyWorker, getAllTopics}},
		"/connectd/v1/topics/{topic}/records":         {"GET": {access.Records, anyWorker, getRecords}, "POST": {access.Change, anyWorker, postRecords}},
	}
	s.mux = http.NewServeMux()
	for pattern, methods := range s.routes {
		s.mux.Handle(pattern, s.protect(s.dispatch(pattern, methods)))
	}
	s.internalRoutes()
	if s.o.Metrics != nil {
		s.mux.Handle("/metrics", s.protect(http.HandlerFunc(s.metrics)))
	}
	s.mux.Handle("/", s.protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer(w, nil, frameworkError(http.StatusNotFound))
	})))
	s.page = s.protect(ui.Handler())
}

func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	if err := access.Authorize(r.Context(), r, "/metrics", access.Read); err != nil {
		answer(w, nil, err)
		return
	}
	s.o.Metrics.ServeHTTP(w, r)
}

// withoutHerder are the routes that are available before the worker is ready.
var withoutHerder = []string{"/{$}", "/health", "/connector-plugins", "/connector-plugins/{plugin}/config", "/admin/loggers", "/admin/loggers/{logger}", "/openapi.json"}

// dispatch selects the handler by method and checks the content types.
func (s *Server) dispatch(pattern string, methods map[string]action) http.HandlerFunc {
	allow := slices.Sorted(maps.Keys(methods))
	if _, readable := methods["GET"]; readable {
		allow = append([]string{"HEAD"}, allow...)
	}
	allow = append(allow, "OPTIONS")
	early := slices.Contains(withoutHerder, pattern)
	return func(w http.ResponseWriter, r *http.Request) {
		method := r.Method
		if method == "HEAD" {
			method = "GET"
		}
		if method == "OPTIONS" {
			w.Header().Set("Allow", strings.Join(allow, ","))
			answer(w, &reply{status: http.StatusOK}, nil)
			return
		}
		to, known := methods[method]
		if !known {
			answer(w, nil, frameworkError(http.StatusMethodNotAllowed))
			return
		}
		if err := cmp.Or(access.Authorize(r.Context(), r, pattern, to.need), contentTypes(r, pattern), repeatedParameter(r)); err != nil {
			answer(w, nil, err)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		herder := s.get()
		if herder == nil && !early {
			var err error
			if herder, err = s.await(ctx); err != nil {
				answer(w, nil, err)
				return
			}
		}
		result, err := s.handle(ctx, herder, r, to)
		finish(w, result, err)
	}
}

// finish writes the result of a handler.
func finish(w http.ResponseWriter, result any, err error) {
	if own, ok := result.(interface{ send(http.ResponseWriter) }); ok && err == nil {
		own.send(w)
		return
	}
	answer(w, result, err)
}

// contentTypes rejects request bodies that are not JSON, and clients that do not accept JSON. Entries of state and taps
// are available as lines as well.
func contentTypes(r *http.Request, pattern string) error {
	lines := (strings.HasPrefix(pattern, "/connectors/{name}/state/") || strings.HasSuffix(pattern, "/tap")) && strings.Contains(r.Header.Get("Accept"), linesType)
	if accept := r.Header.Get("Accept"); accept != "" && !strings.Contains(accept, "*/*") &&
		!strings.Contains(accept, "application/*") && !strings.Contains(accept, "application/json") && !lines {
		return frameworkError(http.StatusNotAcceptable)
	}
	hasBody := r.ContentLength > 0 || r.ContentLength == -1 && len(r.TransferEncoding) > 0
	if ct := r.Header.Get("Content-Type"); hasBody && ct != "" && !strings.HasPrefix(strings.ToLower(ct), "application/json") {
		return frameworkError(http.StatusUnsupportedMediaType)
	}
	return nil
}

// repeatedParameter refuses a query parameter that is given twice, since only one of its values
// could take effect. As in Kafka Connect, expand takes several.
func repeatedParameter(r *http.Request) error {
	query := r.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if len(query[name]) > 1 && name != "expand" {
			return problem.BadRequest("Query parameter %q is given more than once: %s", name, strings.Join(query[name], ", "))
		}
	}
	return nil
}

func frameworkError(status int) error {
	return &problem.Error{Status: status, Message: "HTTP " + statusLine(status)}
}
