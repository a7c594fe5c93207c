// SPDX-License-Identifier: Apache-2.0

package smt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/compat"
	"github.com/connectd/connectd/transforms/internal/reshape"
	"github.com/connectd/connectd/transforms/internal/setting"
)

// replaceFieldPlugins returns ReplaceField.
func replaceFieldPlugins() []connect.TransformPlugin {
	return keyAndValue(connect.PluginInfo{
		Class: smtPackage + "ReplaceField",
		Doc:   "Removes or renames fields.",
		Config: connect.Define(
			connect.ListKey("exclude", "", "Fields to remove. Takes precedence over include."),
			connect.ListKey("include", "", "Fields to keep. If it is empty, all fields are kept."),
			connect.ListKey("renames", "", "Fields to rename, as old:new.").Validate(setting.Parses(parseRenames)),
			compat.ReplaceNullKey(),
			compat.RemovedKey("blacklist", "exclude"),
			compat.RemovedKey("whitelist", "include"),
		),
		Validate: func(c connect.Config) connect.ConfigErrors {
			const rule = "was removed in Kafka 4.0"
			return append(compat.RefuseRemoved(c, "blacklist", "exclude", rule, "use exclude"), compat.RefuseRemoved(c, "whitelist", "include", rule, "use include")...)
		},
	}, newReplaceField)
}

func parseRenames(list []string) (map[string]string, error) {
	renames := map[string]string{}
	for _, text := range list {
		from, to, ok := strings.Cut(text, ":")
		if !ok || from == "" || to == "" || strings.Contains(to, ":") {
			return nil, fmt.Errorf("invalid rename mapping: %s; want old:new", text)
		}
		renames[from] = to
	}
	return renames, nil
}

// replaceField is Kafka Connect 4's ReplaceField.
type replaceField struct {
	side             side
	exclude, include []string
	renames          map[string]string
	replaceNull      bool
	known            reshape.Cache[*reshape.KeptFields]
}

func newReplaceField(t connect.TransformContext, p side) (connect.Transform, error) {
	renames, err := parseRenames(t.Config.List("renames"))
	if err != nil {
		return nil, fmt.Errorf("configure renames: %w", err)
	}
	return &replaceField{
		side: p, exclude: t.Config.List("exclude"), include: t.Config.List("include"), renames: renames,
		replaceNull: t.Config.Bool("replace.null.with.default"),
	}, nil
}

// name returns the new name of a field, and false if the field is removed.
func (f *replaceField) name(old string) (string, bool) {
	if slices.Contains(f.exclude, old) || len(f.include) > 0 && !slices.Contains(f.include, old) {
		return "", false
	}
	if renamed, ok := f.renames[old]; ok {
		return renamed, true
	}
	return old, true
}

// Apply removes and renames fields, unless the key or value is null.
func (f *replaceField) Apply(c *connect.Context, r *connect.Record, emit connect.Emit) error {
	s, v := f.side.of(r)
	if v.IsNull() {
		emit(r)
		return nil
	}
	if s == nil {
		m, err := reshape.RequireMap(v, "field replacement")
		if err != nil {
			return err
		}
		f.side.set(r, nil, f.entries(c.Arena, m))
		emit(r)
		return nil
	}
	st, err := reshape.RequireStruct(v, "field replacement")
	if err != nil {
		return err
	}
	kept, err := f.known.Of(st.Schema, f.kept)
	if err != nil {
		return err
	}
	out := kept.Of(c.Arena, st, f.replaceNull)
	f.side.set(r, out.Schema, connect.StructValue(out))
	emit(r)
	return nil
}

func (f *replaceField) entries(a *connect.Arena, m []connect.MapEntry) connect.Value {
	out := a.Entries(len(m))[:0]
	for _, e := range m {
		name, keep := f.name(e.Key.Str())
		switch {
		case !keep:
		case len(f.renames) == 0:
			out = append(out, e)
		default:
			out = reshape.PutMember(out, name, e.Value)
		}
	}
	return connect.Map(out)
}

func (f *replaceField) kept(s *connect.Schema) (*reshape.KeptFields, error) {
	return reshape.KeepFields(s, f.name)
}
