// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/engine/problem"
	"github.com/connectd/connectd/internal/engine/rest/access"
	"github.com/connectd/connectd/internal/logging"
)

// loggers returns the names of all loggers.
func (s *Server) loggers(h *Herder) []string {
	if h == nil {
		return s.o.Levels.Names(nil)
	}
	return s.o.Levels.Names(h.Catalog.Names())
}

// listLevels returns all loggers with their levels.
func (s *Server) listLevels(_ context.Context, h *Herder, _ *http.Request) (any, error) {
	out := map[string]logging.LoggerLevel{}
	for _, name := range s.loggers(h) {
		out[name] = s.o.Levels.Logger(name)
	}
	return out, nil
}

func (s *Server) getLevel(_ context.Context, h *Herder, r *http.Request) (any, error) {
	name := r.PathValue("logger")
	if slices.Contains(s.loggers(h), name) {
		return s.o.Levels.Logger(name), nil
	}
	if own := s.equivalents(h, name); len(own) > 0 {
		return s.o.Levels.Logger(own[0]), nil
	}
	return nil, &problem.Error{Status: http.StatusNotFound, Message: "Logger " + name + " not found."}
}

// setLevel returns the loggers that it has changed; none for an unknown logger.
func (s *Server) setLevel(ctx context.Context, h *Herder, r *http.Request) (any, error) {
	text, err := readBody(r)
	if err != nil {
		return nil, err
	}
	var body struct{ Level *string }
	if err := json.Unmarshal(text, &body); err != nil {
		return nil, err
	}
	if body.Level == nil {
		return nil, problem.BadRequest("Desired 'level' parameter was not specified in request.")
	}
	level, ok := logging.ParseLevel(*body.Level)
	if !ok {
		return nil, &problem.Error{Status: http.StatusNotFound, Message: "invalid log level '" + *body.Level + "'."}
	}
	name, all := r.PathValue("logger"), s.loggers(h)
	access.CallerOf(ctx).NewLevel = logging.LevelName(level)
	changed := s.o.Levels.Change(name, level, all)
	if len(changed) == 0 {
		for _, own := range s.equivalents(h, name) {
			changed = append(changed, s.o.Levels.Change(own, level, all)...)
		}
		slices.Sort(changed)
	}
	if slices.Contains(r.URL.Query()["scope"], "cluster") {
		return &reply{status: http.StatusNoContent}, s.setLevelElsewhere(ctx, h, name, text)
	}
	return changed, nil
}

// setLevelElsewhere changes a level on the other workers of the group. Kafka Connect writes it to the config topic instead;
// there as well, workers that start later do not have it.
func (s *Server) setLevelElsewhere(ctx context.Context, h *Herder, logger string, body []byte) error {
	if h == nil {
		return nil // the worker has not joined the group yet
	}
	var failed []error
	for _, peer := range h.Worker.Peers() {
		answer, err := s.call(ctx, h, peer, http.MethodPost, "loggers/"+url.PathEscape(logger), body, peerTimeout)
		if err == nil {
			err = answer.Close()
		}
		if err != nil {
			failed = append(failed, err)
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("the level of logger %s was changed, but not on all workers: %w", logger, errors.Join(failed...))
	}
	return nil
}

// equivalents returns the loggers that a package or class of Java stands for, so that scripts for Kafka Connect keep
// their effect: the components of that package, and the connectors with a class in that package or below, or in the
// same package as that class.
func (s *Server) equivalents(h *Herder, name string) []string {
	known := s.loggers(h)
	out := slices.DeleteFunc(logging.ComponentsOf(name), func(c string) bool { return !slices.Contains(known, c) })
	if h == nil {
		return out
	}
	for _, connector := range h.Catalog.Names() {
		info, err := h.Connectors.Info(connector)
		if err != nil {
			continue // deleted meanwhile
		}
		class := s.classOf(info.Config["connector.class"])
		pkg := class[:max(0, strings.LastIndexByte(class, '.'))]
		if logging.Within(class, name) || pkg != "" && logging.Within(name, pkg) {
			out = append(out, logging.ConnectorLogger(connector))
		}
	}
	return out
}

// classOf returns the full name of a connector class.
func (s *Server) classOf(name string) string {
	if p := s.o.Plugins.Source(name); p != nil {
		return p.Class
	}
	if p := s.o.Plugins.Sink(name); p != nil {
		return p.Class
	}
	return name
}
