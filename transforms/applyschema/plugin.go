// SPDX-License-Identifier: Apache-2.0

package applyschema

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/format/avro/avrodata"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/textfile"
)

// How long reading the schema from the registry may take when the task is created, which delays all changes of the
// connector, and then for the first record.
const (
	firstLookupTimeout = 2 * time.Second
	lookupTimeout      = 30 * time.Second
)

// Subjects returns the schema that is registered under a subject, with its references. Version -1
// is the latest.
type Subjects func(ctx context.Context, settings map[string]string, subject string, version int) (*schema.Schema, error)

// Plugins returns ApplySchema for values and, like transforms of Kafka Connect, the variants $Key
// and $Value. If find is nil, schema.subject is not supported.
func Plugins(find Subjects) []connect.TransformPlugin {
	return []connect.TransformPlugin{plugin("ApplySchema$Value", false, find, "ApplySchema"), plugin("ApplySchema$Key", true, find)}
}

func plugin(class string, key bool, find Subjects, aliases ...string) connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: class, Aliases: aliases,
			Doc:      "Applies an Avro schema to schemaless values. Fills in defaults, converts values if nothing is lost, and rejects records that do not match.",
			Config:   config(),
			Validate: validate,
			Prefixes: []string{"schema.registry.", "basic.auth.", "bearer.auth."},
		},
		New: func(t connect.TransformContext) (connect.Transform, error) { return newStep(t, key, find) },
	}
}

func config() *connect.ConfigDef {
	return connect.Define(
		connect.StringKey("schema", "", "The Avro schema, as JSON.").Nullable().High(),
		connect.StringKey("schema.file", "", "File that contains the Avro schema.").Nullable().High(),
		connect.StringKey("schema.subject", "", "Subject in the schema registry that contains the schema.").Nullable().High(),
		connect.StringKey("schema.version", "latest", "Version of that subject: a number, or latest, which is determined when the task starts.").
			Validate(checkVersion),
		connect.StringKey("unknown.fields", "fail", "What happens to fields that the schema does not have: the record fails (fail), or they are dropped (drop).").
			Validate(connect.OneOf("fail", "drop")),
		connect.ListKey("schema.registry.url", "",
			"Schema registry for schema.subject. The default is that of the worker. The other schema.registry.* and basic.auth.* options of the Avro converter are supported too.").
			Nullable(),
	)
}

func checkVersion(v any) (rule, hint string) {
	if _, err := versionOf(fmt.Sprint(v)); err != nil {
		return "must be latest or a number from 1", ""
	}
	return "", ""
}

func versionOf(text string) (int, error) {
	if text == "latest" {
		return -1, nil
	}
	var n int
	if _, err := fmt.Sscanf(text, "%d", &n); err != nil || n < 1 || fmt.Sprint(n) != text {
		return 0, fmt.Errorf("version %q is neither latest nor a number from 1", text)
	}
	return n, nil
}

// validate checks the schema as far as possible without the registry.
func validate(c connect.Config) connect.ConfigErrors {
	var given []string
	for _, key := range []string{"schema", "schema.file", "schema.subject"} {
		if c.String(key) != "" {
			given = append(given, key)
		}
	}
	if len(given) != 1 {
		return connect.ConfigErrors{{Key: "schema", Value: strings.Join(given, ", "), Rule: "exactly one of schema, schema.file and schema.subject must be set"}}
	}
	if given[0] == "schema.subject" {
		return nil
	}
	if _, err := declared(context.Background(), c, nil); err != nil {
		return connect.ConfigErrors{{Key: given[0], Value: shorten(c.String(given[0])), Rule: err.Error()}}
	}
	return nil
}

// declared returns the configured schema.
func declared(ctx context.Context, c connect.Config, find Subjects) (*schema.Schema, error) {
	if subject := c.String("schema.subject"); subject != "" {
		if find == nil {
			return nil, fmt.Errorf("schema.subject %s: not supported by this binary", subject)
		}
		version, err := versionOf(c.String("schema.version"))
		if err != nil {
			return nil, err
		}
		return find(ctx, c.Raw(), subject, version)
	}
	text := c.String("schema")
	if file := c.String("schema.file"); file != "" {
		b, err := textfile.Read(file)
		if err != nil {
			return nil, fmt.Errorf("read schema: %w", err)
		}
		text = string(b)
	}
	return schema.Parse(text)
}

// step is ApplySchema.
type step struct {
	key    bool
	schema *connect.Schema
	root   node
	c      converter
	// late reads the schema if the registry was unavailable when the task was created; nil once it is known.
	late func() error
}

func newStep(t connect.TransformContext, key bool, find Subjects) (connect.Transform, error) {
	if t.Offline && t.Config.String("schema.subject") != "" && find != nil {
		return &step{key: key}, nil // the registry is accessed when the task starts
	}
	s := &step{key: key, c: converter{drop: t.Config.String("unknown.fields") == "drop"}}
	switch err := s.load(t, find, firstLookupTimeout); {
	case connect.IsRetriable(err):
		s.late = func() error { return s.load(t, find, lookupTimeout) }
	case err != nil:
		return nil, fmt.Errorf("apply schema: %w", err)
	}
	return s, nil
}

// load reads and compiles the schema.
func (s *step) load(t connect.TransformContext, find Subjects, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(cmp.Or(t.Stopping, context.Background()), timeout)
	defer cancel()
	a, err := declared(ctx, t.Config, find)
	if err != nil && ctx.Err() != nil {
		return connect.Retriable(err)
	}
	if err != nil {
		return err
	}
	options := avrodata.DefaultOptions()
	if s.schema, err = options.ToConnect(a, 0); err != nil {
		return err
	}
	if s.schema == nil {
		return fmt.Errorf("%s has no corresponding Connect schema", a.FullName())
	}
	s.root, err = compile(a, s.schema)
	return err
}

// loadLate calls late. No record is at fault for its errors.
func (s *step) loadLate() error {
	switch err := s.late(); {
	case connect.IsRetriable(err):
		return fmt.Errorf("apply schema: %w", err)
	case err != nil:
		return &connect.FatalError{Err: fmt.Errorf("apply schema: %w", err)}
	}
	s.late = nil
	return nil
}

// Apply converts the key or value, unless it is null.
func (s *step) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	if s.late != nil {
		if err := s.loadLate(); err != nil {
			return err
		}
	}
	value, at := &r.Value, &r.ValueSchema
	if s.key {
		value, at = &r.Key, &r.KeySchema
	}
	if !value.IsNull() {
		s.c.arena, s.c.path = c.Arena, s.c.path[:0]
		v, err := s.c.convert(&s.root, *value)
		if err != nil {
			return err
		}
		*value, *at = v, s.schema
	}
	emit(r)
	return nil
}
