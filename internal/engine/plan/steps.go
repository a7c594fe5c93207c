// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"log/slog"
	"slices"
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/state"
)

// steps creates transforms and predicates.
func (b *builder) steps() {
	used := map[string]bool{}
	for _, alias := range Aliases(b.p.props[keyTransforms]) {
		if s, ok := b.step(alias); ok {
			b.add(s)
			used[b.p.props["transforms."+alias+".predicate"]] = true
		}
	}
	for _, alias := range Aliases(b.p.props[keyPredicates]) {
		if !used[alias] {
			b.predicate(alias) // its configuration is validated as well
		}
	}
}

// add appends a step.
func (b *builder) add(s Step) {
	if s.Repartition != nil {
		s.RepartitionTopic = state.RepartitionTopic(b.p.Group, b.p.Connector, s.Alias)
	}
	if n := len(b.p.Steps); n > 0 {
		before := &b.p.Steps[n-1]
		s.Stage = before.Stage
		if before.Repartition != nil {
			s.Stage++
			if s.GroupedBy != "" && s.GroupedBy == before.GroupedBy { // the step before brings the records of each group together
				s.State.Spec.ByRecordKey = true
			}
		}
	}
	b.p.Steps = append(b.p.Steps, s)
}

// Copy returns a plan with nothing but a second instance of a step, which neither logs nor warns. The caller closes it.
func (p *Plan) Copy(alias string) (*Plan, error) {
	c := &Plan{Steps: p.Steps, options: p.options, props: p.props}
	c.options.Log, c.options.Warnings = slog.New(slog.DiscardHandler), nil
	b := builder{o: &c.options, p: c}
	s, ok := b.step(alias)
	if !ok {
		c.Close()
		return nil, b.errs
	}
	c.Steps = []Step{s}
	return c, nil
}

// step creates a transform and its predicate.
func (b *builder) step(alias string) (Step, bool) {
	prefix := "transforms." + alias + "."
	frame, errs := connect.Define(TransformKeys(alias)...).Parse(b.p.props)
	b.errs = append(b.errs, errs...)
	class := frame.String(prefix + "type")
	plugin := b.o.Plugins.Transform(class)
	if plugin == nil {
		b.missingClass(prefix+"type", class, Classes(b.o.Plugins, connect.KindTransformation))
		return Step{}, false
	}
	predicate := b.predicateOf(prefix)
	config, ok := b.parse(&plugin.PluginInfo, connect.WithPrefix(b.p.props, prefix), prefix)
	if !ok || len(errs) > 0 {
		return Step{}, false
	}
	c := b.transformContext(alias, config)
	c.Repartitioned = slices.ContainsFunc(b.p.Steps, func(s Step) bool { return s.Repartition != nil })
	s := Step{Alias: alias, Class: plugin.Class, Routes: plugin.Routes, Negate: frame.Bool(prefix + "negate")}
	var err error
	if s.Transform, err = plugin.New(c); err == nil {
		b.made(prefix+"type", s.Transform)
		s.Declaration = connect.DeclarationOf(s.Transform)
		err = s.Check(s.Transform)
	}
	if err != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: err.Error()})
		return Step{}, false
	}
	if st, ok := s.Transform.(connect.Stateful); ok {
		s.State = &state.Step{Alias: alias, Name: frame.String(prefix + "state.name"), Spec: st.StateSpec(), AllowEmpty: frame.String(prefix+StateMissing) == stateEmpty}
	}
	if predicate != "" {
		s.Predicate, s.PredicateClass = b.predicate(predicate)
	}
	return s, true
}

// predicateOf returns the alias of a transform's predicate; "" if it has none, or none that exists.
func (b *builder) predicateOf(prefix string) string {
	alias, guarded := b.p.props[prefix+"predicate"]
	if _, negated := b.p.props[prefix+"negate"]; negated && !guarded {
		b.fail(connect.ConfigError{Key: prefix + "type", Text: "Configuration " + prefix + "negate has no meaning without " + prefix + "predicate"})
	}
	declared := Aliases(b.p.props[keyPredicates])
	if !guarded || slices.Contains(declared, alias) {
		return alias
	}
	e := connect.ConfigError{Key: prefix + "predicate", Value: alias, Rule: "there is no predicate with this alias"}
	if near := connect.Nearest(alias, declared); near != "" {
		e.Hint = "did you mean " + near + "?"
	}
	b.fail(e)
	return ""
}

// predicate creates a predicate, and returns it with its class.
func (b *builder) predicate(alias string) (connect.Predicate, string) {
	prefix := "predicates." + alias + "."
	frame, errs := connect.Define(PredicateKeys(alias)...).Parse(b.p.props)
	b.errs = append(b.errs, errs...)
	class := frame.String(prefix + "type")
	plugin := b.o.Plugins.Predicate(class)
	if plugin == nil {
		b.missingClass(prefix+"type", class, Classes(b.o.Plugins, connect.KindPredicate))
		return nil, ""
	}
	config, ok := b.parse(&plugin.PluginInfo, connect.WithPrefix(b.p.props, prefix), prefix)
	if !ok {
		return nil, ""
	}
	p, err := plugin.New(b.transformContext(alias, config))
	if err != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: err.Error()})
		return nil, ""
	}
	b.made(prefix+"type", p)
	return p, plugin.Class
}

func (b *builder) transformContext(alias string, config connect.Config) connect.TransformContext {
	return connect.TransformContext{
		Connector: b.o.Connector, Task: b.o.Task, Alias: alias, Config: config, Log: b.o.Log, Warnings: b.o.Warnings, Stopping: b.o.Stopping,
		Offline: b.o.Purpose != ToRun,
	}
}

// checkSinkStep refuses steps of a sink that only sources can have.
func (b *builder) checkSinkStep(s *Step) bool {
	prefix := "transforms." + s.Alias + "."
	if len(s.SideInputs) > 0 || s.Repartition != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: s.Class, Rule: "it reads a further topic, which only source connectors can",
			Hint: "use a KafkaSource connector for the join, and let the sink read its result"})
		return false
	}
	if after := s.CloseAfter; after > 0 {
		b.fail(connect.ConfigError{Key: prefix + "close.idle.ms", Value: strconv.FormatInt(after, 10), Rule: "only source connectors notice that no records come",
			Hint: "use a KafkaSource connector for this step, and let the sink read its result"})
		return false
	}
	return true
}
