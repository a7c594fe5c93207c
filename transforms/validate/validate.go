// SPDX-License-Identifier: Apache-2.0

// Package validate is the transform Validate, which rejects records that violate a named rule.
package validate

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/expr"
	"github.com/connectd/connectd/transforms/internal/rulesplit"
	"github.com/connectd/connectd/transforms/internal/setting"
)

// Headers of a record in the dead letter queue that has violated a rule.
const (
	validateRuleHeader  = "__connectd.validate.rule"  // rule of Validate that the record broke; on dead letters
	validateFieldHeader = "__connectd.validate.field" // fields that the broken rule of Validate reads; on dead letters
)

// Plugin returns Validate.
func Plugin() connect.TransformPlugin {
	return connect.TransformPlugin{
		PluginInfo: connect.PluginInfo{
			Class: "Validate",
			Doc:   "Rejects records that violate a rule. In the dead letter queue, their headers contain the rule and the field.",
			Config: connect.Define(connect.StringKey("rules", "",
				"Named conditions: product: value.product != nil; quantity: value.quantity > 0. Rules are separated by semicolons or line ends and are checked in this order.").
				Require().Validate(setting.Parses(parseValidation)).High()),
		},
		New: func(t connect.TransformContext) (connect.Transform, error) {
			rules, err := parseValidation(t.Config.String("rules"))
			if err != nil {
				return nil, fmt.Errorf("configure rules: %w", err)
			}
			return &validator{rules: rules}, nil
		},
	}
}

type validation struct {
	name, field string
	condition   *expr.Program
}

var ruleName = regexp.MustCompile(`^\s*([\pL\pN_.-]+)\s*:\s*(\S(?s:.*))$`)

func parseValidation(text string) ([]validation, error) {
	var rules []validation
	seen := map[string]bool{}
	for i, part := range rulesplit.Split(text, rulesplit.RuleEnds) {
		m := ruleName.FindStringSubmatch(part)
		if m == nil {
			return nil, fmt.Errorf("rule %d: want name: condition, got %q", i+1, part)
		}
		if seen[m[1]] {
			return nil, fmt.Errorf("duplicate rule %s", m[1])
		}
		seen[m[1]] = true
		p, err := expr.CompileCondition(m[2])
		if err != nil {
			return nil, fmt.Errorf("rule %s: %w", m[1], err)
		}
		rules = append(rules, validation{m[1], strings.Join(p.Fields(), ","), p})
	}
	if len(rules) == 0 {
		return nil, errors.New("at least one rule is required: name: condition")
	}
	return rules, nil
}

// validator is Validate.
type validator struct {
	rules []validation
	env   expr.Env
}

// Apply emits the record, or returns an error for the first rule that it violates. A rule that
// cannot be evaluated, for example because a field is missing, counts as violated.
func (v *validator) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	v.env.Record, v.env.Arena = r, c.Arena
	for i := range v.rules {
		rule := &v.rules[i]
		ok, err := rule.condition.Test(&v.env)
		if err != nil {
			return rule.violation(err)
		}
		if !ok {
			return rule.violation(nil)
		}
	}
	emit(r)
	return nil
}

// violation returns the error for a violated rule. It names the field from cause, if there is one,
// and otherwise the fields that the rule reads.
func (v *validation) violation(cause error) error {
	field := v.field
	err := fmt.Errorf("validate: rule %s violated: %s", v.name, v.condition.Source())
	if cause != nil {
		var data *connect.DataError
		if errors.As(cause, &data) && data.Field != "" {
			field = data.Field
		}
		err = fmt.Errorf("validate: rule %s violated: %w", v.name, cause)
	}
	return &connect.DataError{
		Rule: v.name, Field: field, Err: err,
		Headers: []connect.Header{
			{Key: validateRuleHeader, Schema: connect.StringSchema, Value: connect.String(v.name)},
			{Key: validateFieldHeader, Schema: connect.StringSchema, Value: connect.String(field)},
		},
	}
}
