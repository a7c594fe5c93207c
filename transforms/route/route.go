// SPDX-License-Identifier: Apache-2.0

// Package route is the transform Route, which chooses the topic of a record with expressions.
package route

import (
	"fmt"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/internal/rulesplit"
	"github.com/connectd/connectd/transforms/internal/setting"
)

// Plugin returns Route.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "Route",
			Doc:   "Sets the topic of each record with an expression or a list of conditions. Key and value are not changed.",
			Config: connect.Define(
				connect.StringKey("topic", "", "Expression that returns the topic, such as topic + \"-\" + value.country.").
					Nullable().Validate(expr.Check()).High(),
				connect.StringKey("rules", "",
					"Conditions with their topics: value.quantity > 0 -> sales_validated; value.quantity == 0 -> sales_empty. The first condition that is true determines the topic. Rules are separated by semicolons or line ends.").
					Nullable().Validate(setting.Parses(parseRoutes)).High(),
				connect.StringKey("default.topic", "", "Topic of records for which no condition is true. If it is not set, they keep their topic.").
					Nullable().Validate(connect.NonEmpty),
			),
			Validate: validateRoute,
		},
		Routes: true,
		New:    newRoute,
	}
}

func validateRoute(c connect.Config) connect.ConfigErrors {
	switch {
	case !c.Has("topic") && !c.Has("rules"):
		return connect.ConfigErrors{{Key: "rules", Text: `One of "topic" and "rules" must be set`}}
	case c.Has("topic") && c.Has("rules"):
		return connect.ConfigErrors{{Key: "rules", Value: c.String("rules"), Rule: "must not be set together with topic"}}
	case c.Has("topic") && c.Has("default.topic"):
		return connect.ConfigErrors{{Key: "default.topic", Value: c.String("default.topic"), Rule: "requires rules, not topic"}}
	}
	return nil
}

// route is a rule: the topic for records that match a condition.
type route struct {
	condition *expr.Program
	topic     string
}

func parseRoutes(text string) ([]route, error) {
	var routes []route
	for i, part := range rulesplit.Split(text, rulesplit.RuleEnds) {
		condition, topic, found := rulesplit.CutLast(part, "->")
		if !found || topic == "" {
			return nil, fmt.Errorf("rule %d: want condition -> topic, got %q", i+1, part)
		}
		p, err := expr.CompileCondition(condition)
		if err != nil {
			return nil, fmt.Errorf("rule %d: %w", i+1, err)
		}
		routes = append(routes, route{p, topic})
	}
	if len(routes) == 0 {
		return nil, fmt.Errorf("at least one rule is required: condition -> topic")
	}
	return routes, nil
}

// router is Route.
type router struct {
	topic  *expr.Program
	routes []route
	other  string // default.topic; "" keeps the topic
	env    expr.Env
	last   string // last result of topic, so that consecutive records share the string
}

func newRoute(t connect.TransformContext) (connect.Transform, error) {
	r := &router{other: t.Config.String("default.topic")}
	var err error
	if !t.Config.IsNull("topic") {
		if r.topic, err = expr.Compile(t.Config.String("topic")); err != nil {
			return nil, fmt.Errorf("configure topic: %w", err)
		}
		return r, nil
	}
	if r.routes, err = parseRoutes(t.Config.String("rules")); err != nil {
		return nil, fmt.Errorf("configure rules: %w", err)
	}
	return r, nil
}

// Apply sets the topic. The record keeps its partition if it has one, as with the other routers.
func (r *router) Apply(c *connect.Context, rec *connect.Record, emit connect.Emit) error {
	r.env.Record, r.env.Arena = rec, c.Arena
	topic, err := r.choose()
	if err != nil {
		return fmt.Errorf("route: %w", err)
	}
	if topic != "" {
		rec.Topic = topic
	}
	emit(rec)
	return nil
}

func (r *router) choose() (string, error) {
	if r.topic != nil {
		v, err := r.topic.Eval(&r.env)
		if err != nil {
			return "", err
		}
		if v.Kind() != connect.KindString || v.Len() == 0 {
			return "", &connect.DataError{Rule: r.topic.Source(), Err: fmt.Errorf("expression %q returned %s of length %d instead of a topic", r.topic.Source(), v.Kind(), v.Len())}
		}
		if v.Str() != r.last {
			r.last = string(v.Bytes()) // a copy, because Record.Topic may outlive the batch
		}
		return r.last, nil
	}
	for _, rule := range r.routes {
		yes, err := rule.condition.Test(&r.env)
		if err != nil {
			return "", err
		}
		if yes {
			return rule.topic, nil
		}
	}
	return r.other, nil
}
