// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/exit"
)

// logLevels are those of Kafka Connect.
var logLevels = []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"}

// logger is a logger in responses.
type logger struct {
	Level        string `json:"level"`
	LastModified *int64 `json:"last_modified"`
}

func newLoggers() *cobra.Command {
	var cluster bool
	get := command{
		use: "get [LOGGER]", short: "Show the log levels of a worker", most: 1, prints: true, complete: loggerNames,
		long:    "Lists all loggers with their levels, or shows the level of one.",
		example: "  connectd loggers get",
		run:     getLoggers,
	}.cobra()
	set := command{
		use: "set LOGGER LEVEL", short: "Change a log level until the worker restarts", least: 2, most: 2,
		long: "Changes the level of a logger and of those below it, until the worker restarts. Levels are " + strings.Join(logLevels, ", ") + ". A worker\n" +
			"of connectd has the loggers root, those of its components such as worker, and connector.NAME for each connector. A worker of\n" +
			"Kafka Connect has root and its Java classes and packages.",
		example: "  connectd loggers set connector.orders DEBUG\n  connectd loggers set root INFO",
		complete: func(ctx context.Context, s *session, args []string) []string {
			if len(args) == 1 {
				return logLevels
			}
			return loggerNames(ctx, s, args)
		},
		run: func(ctx context.Context, s *session, args []string) error {
			return setLogger(ctx, s, args[0], args[1], cluster)
		},
	}.cobra()
	set.Flags().BoolVar(&cluster, "cluster", false, "change the level on all workers of the group")
	return parent("loggers", "Show or change the log levels of a worker", get, set)
}

func loggerNames(ctx context.Context, s *session, _ []string) []string {
	all := map[string]logger{}
	_ = s.Get(ctx, "/admin/loggers", &all) // without a worker, there are no names to complete
	for _, name := range connectorNames(ctx, s, nil) {
		all["connector."+name] = logger{}
	}
	return slices.Sorted(maps.Keys(all))
}

func getLoggers(ctx context.Context, s *session, args []string) error {
	all := map[string]logger{}
	if len(args) == 1 {
		var one logger
		if err := s.Get(ctx, client.Path("admin", "loggers", args[0]), &one); err != nil {
			return err
		}
		all[args[0]] = one
	} else if err := s.Get(ctx, "/admin/loggers", &all); err != nil {
		return err
	}
	return s.print(all, func() error {
		var rows [][]string
		for _, name := range slices.Sorted(maps.Keys(all)) {
			modified := "-"
			if at := all[name].LastModified; at != nil {
				modified = timeText(*at)
			}
			rows = append(rows, []string{name, all[name].Level, modified})
		}
		return writeTable(s.out, "LOGGER|LEVEL|CHANGED", rows)
	})
}

func setLogger(ctx context.Context, s *session, name, level string, cluster bool) error {
	level = strings.ToUpper(level)
	if err := oneOf("LEVEL", level, logLevels); err != nil {
		return err
	}
	path := client.Path("admin", "loggers", name)
	if cluster {
		path += "?scope=cluster"
	}
	var changed json.RawMessage
	if err := s.Call(ctx, http.MethodPut, path, map[string]string{"level": level}, &changed); err != nil {
		return err
	}
	var names []string
	if !cluster && json.Unmarshal(changed, &names) == nil && len(names) == 0 {
		hint := "connectd loggers set --help lists them"
		if near := connect.Nearest(name, loggerNames(ctx, s, nil)); near != "" {
			hint = "did you mean " + near + "?"
		}
		return exit.Invalidf("logger %s does not exist (%s)", name, hint)
	}
	return s.printf("%s: %s\n", name, level)
}
