// SPDX-License-Identifier: Apache-2.0

package debezium

import (
	"errors"
	"fmt"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/internal/java/javaregex"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
)

// scriptNames are the variables that Debezium defines for scripts in addition to key, value and
// topic.
var scriptNames = []string{"header", "keySchema", "valueSchema"}

// script is what Debezium's Filter and ContentBasedRouter have in common: the expression, and the
// records that it is evaluated for.
type script struct {
	program *expr.Program
	env     expr.Env
	nulls   string          // keep, drop, evaluate
	topics  *compat.Renamer // nil matches all

	// reads is true for each of scriptNames that the expression uses.
	reads   [3]bool
	schemas reshape.Cache[connect.Value]
}

// scriptKeys declares the options of a transform with this expression.
func scriptKeys(expression connect.ConfigKey) *connect.ConfigDef {
	return connect.Define(
		connect.StringKey("topic.regex", "", "Regular expression that must match the whole topic. Records with other topics are passed on unchanged.").
			Nullable().Validate(javaregex.Check).Low(),
		connect.StringKey("language", "",
			"Name of the language, such as jsr223.groovy or jsr223.graal.js. It has no effect: expressions are always evaluated by connectd, which accepts the syntax of simple conditions in Groovy and JavaScript.").
			Require().Validate(checkLanguage).High(),
		expression,
		connect.StringKey("null.handling.mode", "keep", "What happens to records with a null value: keep and drop do not evaluate the expression.").
			Validate(connect.OneOf("keep", "drop", "evaluate")).Low(),
	)
}

func checkLanguage(v any) (rule, hint string) {
	name, _ := v.(string)
	if !strings.HasPrefix(name, "jsr223.") {
		return "must begin with jsr223.", "such as jsr223.groovy or jsr223.graal.js"
	}
	return "", ""
}

func newScript(c connect.Config, program *expr.Program) (*script, error) {
	s := &script{program: program, nulls: strings.ToLower(c.String("null.handling.mode"))}
	for i, name := range scriptNames {
		s.reads[i] = program.Reads(name)
	}
	s.env.Extra = make([]connect.Value, len(scriptNames))
	if c.String("topic.regex") == "" {
		return s, nil
	}
	topics, err := compat.NewRenamer("topic.regex", c.String("topic.regex"), "topic.replacement", "")
	if err != nil {
		return nil, err
	}
	s.topics = topics
	return s, nil
}

// applies reports whether the expression has to be evaluated for a record. If not, the record is
// passed on if keep is true.
func (s *script) applies(r *connect.Record) (applies, keep bool, err error) {
	if s.topics != nil {
		if _, matched, err := s.topics.Match(r.Topic); !matched {
			return false, err == nil, err
		}
	}
	if r.Value.IsNull() && s.nulls != "evaluate" {
		return false, s.nulls == "keep", nil
	}
	return true, true, nil
}

// bind sets the variables that the expression uses.
func (s *script) bind(c *connect.Context, r *connect.Record) *expr.Env {
	s.env.Record, s.env.Arena = r, c.Arena
	if s.reads[0] {
		s.env.Extra[0] = headersForScript(c.Arena, r.Headers)
	}
	if s.reads[1] {
		s.env.Extra[1] = s.schemaForScript(r.KeySchema)
	}
	if s.reads[2] {
		s.env.Extra[2] = s.schemaForScript(r.ValueSchema)
	}
	return &s.env
}

// headersForScript returns a map from header keys to objects with a value. If a key repeats, the
// last header wins.
func headersForScript(a *connect.Arena, headers []connect.Header) connect.Value {
	m := a.Entries(len(headers))[:0]
	for i := range headers {
		one := a.Entries(1)
		one[0] = connect.MapEntry{Key: connect.String("value"), Value: headers[i].Value}
		m = reshape.PutMember(m, headers[i].Key, connect.Map(one))
	}
	return connect.Map(m)
}

// schemaForScript returns a map of the attributes that scripts can read, or null without a schema.
func (s *script) schemaForScript(schema *connect.Schema) connect.Value {
	if schema == nil {
		return connect.Null()
	}
	if v, ok := s.schemas.Get(schema); ok {
		return v
	}
	m := []connect.MapEntry{
		{Key: connect.String("type"), Value: connect.String(schema.Type().String())},
		{Key: connect.String("name"), Value: textOrNull(schema.Name())},
		{Key: connect.String("doc"), Value: textOrNull(schema.Doc())},
		{Key: connect.String("optional"), Value: connect.Bool(schema.Optional())},
	}
	if version, ok := schema.Version(); ok {
		m = append(m, connect.MapEntry{Key: connect.String("version"), Value: connect.Int32(version)})
	}
	v := connect.Map(m)
	s.schemas.Put(schema, v)
	return v
}

func textOrNull(s string) connect.Value {
	if s == "" {
		return connect.Null()
	}
	return connect.String(s)
}

func compileScript(source string, condition bool) (*expr.Program, error) {
	if strings.Contains(source, "${") { // without this check, the text would silently be used literally
		return nil, errors.New(`string interpolation as in "a-${b}" is not supported: write "a-" + b`)
	}
	if condition {
		return expr.CompileCondition(source, scriptNames...)
	}
	return expr.Compile(source, scriptNames...)
}

func checkScript(condition bool) func(any) (rule, hint string) {
	return func(v any) (string, string) {
		source, _ := v.(string)
		if _, err := compileScript(source, condition); err != nil {
			return err.Error(), ""
		}
		return "", ""
	}
}

// debeziumFilterPlugin returns Debezium's Filter.
func debeziumFilterPlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "io.debezium.transforms.Filter",
			Doc:   "Keeps records for which a condition is true.",
			Config: scriptKeys(connect.StringKey("condition", "", "Expression that is true for records to keep, such as value.op == 'u' && value.before.id == 2.").
				Require().Validate(checkScript(true)).High()),
		},
		New: func(t connect.TransformContext) (connect.Transform, error) {
			program, err := compileScript(t.Config.String("condition"), true)
			if err != nil {
				return nil, fmt.Errorf("configure condition: %w", err)
			}
			s, err := newScript(t.Config, program)
			return &debeziumFilter{s}, err
		},
	}
}

// debeziumFilter is Debezium's Filter.
type debeziumFilter struct{ script *script }

// Apply emits the record if the condition is true.
func (f *debeziumFilter) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	applies, keep, err := f.script.applies(r)
	if err != nil {
		return err
	}
	if applies {
		if keep, err = f.script.program.Test(f.script.bind(c, r)); err != nil {
			return fmt.Errorf("filter: %w", err)
		}
	}
	if keep {
		emit(r)
	}
	return nil
}

// contentRouterPlugin returns ContentBasedRouter.
func contentRouterPlugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "io.debezium.transforms.ContentBasedRouter",
			Doc:   "Sets the topic of a record with an expression.",
			Config: scriptKeys(connect.StringKey("topic.expression", "", "Expression that returns the topic, such as value.op == 'u' ? 'updates' : null. Null keeps the topic.").
				Require().Validate(checkScript(false)).High()),
		},
		Routes: true,
		New: func(t connect.TransformContext) (connect.Transform, error) {
			program, err := compileScript(t.Config.String("topic.expression"), false)
			if err != nil {
				return nil, fmt.Errorf("configure topic.expression: %w", err)
			}
			s, err := newScript(t.Config, program)
			return &contentRouter{s}, err
		},
	}
}

// contentRouter is Debezium's ContentBasedRouter.
type contentRouter struct{ script *script }

// Apply sets the topic. A result that is neither null nor a non-empty string is an error.
func (f *contentRouter) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	applies, keep, err := f.script.applies(r)
	if err != nil {
		return err
	}
	if applies {
		topic, err := f.script.program.Eval(f.script.bind(c, r))
		if err != nil {
			return fmt.Errorf("route by content: %w", err)
		}
		switch {
		case topic.IsNull():
		case topic.Kind() != connect.KindString || topic.Len() == 0:
			return connect.DataErrorf("route by content: expression returned %s %q instead of a topic", topic.Kind(), topic.Str())
		default:
			r.Topic = topic.Str()
		}
	}
	if keep {
		emit(r)
	}
	return nil
}
