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
	for _, alias := range b.framework.List(keyTransforms) {
		if s, ok := b.step(alias); ok {
			b.add(s)
		}
		used[b.p.props["transforms."+alias+".predicate"]] = true
	}
	for _, alias := range b.framework.List(keyPredicates) {
		if !used[alias] {
			b.predicate(keyPredicates, alias) // its configuration is validated as well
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
	b.framework, _ = ConnectorKeys(connect.KindSink).Parse(p.props) // only for the list of predicates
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
	if len(errs) > 0 {
		b.errs = append(b.errs, errs...)
		return Step{}, false
	}
	class := frame.String(prefix + "type")
	plugin := b.o.Plugins.Transform(class)
	if plugin == nil {
		var names []string
		for i := range b.o.Plugins.Transforms {
			names = append(names, connect.SimpleName(b.o.Plugins.Transforms[i].Class))
		}
		b.fail(unknownPlugin(prefix+"type", class, "transform", names))
		return Step{}, false
	}
	config, ok := b.parse(&plugin.PluginInfo, connect.WithPrefix(b.p.props, prefix), prefix)
	if !ok {
		return Step{}, false
	}
	t, err := plugin.New(connect.TransformContext{
		Connector: b.o.Connector, Task: b.o.Task, Alias: alias, Config: config, Log: b.o.Log, Warnings: b.o.Warnings, Stopping: b.o.Stopping, Offline: b.o.Purpose != ToRun,
		Repartitioned: slices.ContainsFunc(b.p.Steps, func(s Step) bool { return s.Repartition != nil }),
	})
	if err != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: err.Error()})
		return Step{}, false
	}
	b.made(prefix+"type", t)
	s := Step{Alias: alias, Class: plugin.Class, Transform: t, Declaration: connect.DeclarationOf(t), Routes: plugin.Routes, Negate: frame.Bool(prefix + "negate")}
	if err := s.Check(t); err != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: err.Error()})
		return Step{}, false
	}
	if st, ok := t.(connect.Stateful); ok {
		s.State = &state.Step{Alias: alias, Name: frame.String(prefix + "state.name"), Spec: st.StateSpec(), AllowEmpty: frame.String(prefix+StateMissing) == stateEmpty}
	}
	if name := frame.String(prefix + "predicate"); name != "" {
		s.Predicate, s.PredicateClass = b.predicate(prefix+"predicate", name)
	} else if s.Negate {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: "negate is set without a predicate", Hint: "set " + prefix + "predicate, or remove " + prefix + "negate"})
	}
	return s, true
}

func (b *builder) predicate(key, alias string) (connect.Predicate, string) {
	declared := b.framework.List(keyPredicates)
	if !slices.Contains(declared, alias) {
		e := connect.ConfigError{Key: key, Value: alias, Rule: "it is not listed in predicates"}
		if near := connect.Nearest(alias, declared); near != "" {
			e.Hint = "did you mean " + near + "?"
		}
		b.fail(e)
		return nil, ""
	}
	prefix := "predicates." + alias + "."
	class := b.p.props[prefix+"type"]
	plugin := b.o.Plugins.Predicate(class)
	if plugin == nil {
		var names []string
		for i := range b.o.Plugins.Predicates {
			names = append(names, connect.SimpleName(b.o.Plugins.Predicates[i].Class))
		}
		b.fail(unknownPlugin(prefix+"type", class, "predicate", names))
		return nil, ""
	}
	config, ok := b.parse(&plugin.PluginInfo, connect.WithPrefix(b.p.props, prefix), prefix)
	if !ok {
		return nil, ""
	}
	p, err := plugin.New(connect.TransformContext{Connector: b.o.Connector, Task: b.o.Task, Alias: alias, Config: config, Log: b.o.Log, Warnings: b.o.Warnings, Stopping: b.o.Stopping, Offline: b.o.Purpose != ToRun})
	if err != nil {
		b.fail(connect.ConfigError{Key: prefix + "type", Value: class, Rule: err.Error()})
		return nil, ""
	}
	b.made(prefix+"type", p)
	return p, plugin.Class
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
