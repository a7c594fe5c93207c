// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// maxShown limits how much of a schema is quoted in messages.
const maxShown = 10 * 1024

// check returns why a schema is incompatible with earlier versions, which are passed in order;
// nothing if it is compatible. The messages are those of Confluent Schema Registry's verbose
// responses. Each comparison has a budget, and ctx ends the sequence of them.
func (s *state) check(ctx context.Context, level string, p parsed, earlier []*version) ([]string, error) {
	if level == levelNone {
		return nil, nil
	}
	transitive := level == levelBackwardTransitive || level == levelForwardTransitive || level == levelFullTransitive
	for _, v := range slices.Backward(earlier) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		messages, err := s.checkOne(level, p, v)
		if err != nil {
			return nil, err
		}
		if len(messages) > 0 {
			return append(messages, fmt.Sprintf("{validateFields: 'false', compatibility: '%s'}", level)), nil
		}
		if !transitive {
			break
		}
	}
	return nil, nil
}

func (s *state) checkOne(level string, p parsed, v *version) ([]string, error) {
	if v.Type != p.kind() {
		return []string{"Incompatible because of different schema type"}, nil
	}
	old, err := s.parse(&version{Subject: v.Subject, Type: v.Type, Schema: v.Schema, References: cloneReferences(v.References)}, false)
	if err != nil {
		return nil, invalidSchema("Invalid schema %s, details: %v", v, err)
	}
	var messages []string
	if level != levelBackward && level != levelBackwardTransitive {
		messages = append(messages, old.unreadable(p, "old", "new")...)
		if level != levelFull && level != levelFullTransitive {
			return shown(messages, v), nil
		}
	}
	backward := p.unreadable(old, "new", "old")
	if len(backward) == 0 {
		return messages, nil
	}
	return shown(append(messages, backward...), v), nil
}

// undecided returns the message for schemas that cannot be compared, which count as incompatible.
func undecided(err error) []string {
	return []string{"Unexpected exception during compatibility check: " + err.Error()}
}

// shown appends the version that the messages refer to, if there are any messages.
func shown(messages []string, v *version) []string {
	if len(messages) == 0 {
		return nil
	}
	messages = append(messages, fmt.Sprintf("{oldSchemaVersion: %d}", v.Version))
	if len(v.Schema) > maxShown {
		return append(messages, fmt.Sprintf("{oldSchema: <truncated> '%s...'}", v.Schema[:maxShown]))
	}
	return append(messages, fmt.Sprintf("{oldSchema: '%s'}", v.Schema))
}

func sortedReferences(refs []avroschema.Reference) []avroschema.Reference {
	sorted := slices.Clone(refs)
	slices.SortFunc(sorted, func(a, b avroschema.Reference) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version), cmp.Compare(a.Name, b.Name))
	})
	return slices.Compact(sorted)
}

// compatibleWithAll handles POST /compatibility/subjects/{subject}/versions. It performs the
// same check as registering the schema.
func (s *Server) compatibleWithAll(c *call) (any, error) {
	subject := normalName(c.args[0])
	return s.compatible(c, subject, func(st *state) ([]*version, error) { return st.versions(subject, liveOnly), nil })
}

// compatibleWithOne handles POST /compatibility/subjects/{subject}/versions/{version}. If a
// subject has no versions, every schema is compatible with its latest one.
func (s *Server) compatibleWithOne(c *call) (any, error) {
	subject := normalName(c.args[0])
	number, err := versionNumber(c.args[1])
	if err != nil {
		return nil, err
	}
	return s.compatible(c, subject, func(st *state) ([]*version, error) {
		if v := st.version(subject, number, liveOnly); v != nil {
			return []*version{v}, nil
		}
		if number != latestVersion {
			return nil, noVersion(number)
		}
		return nil, nil
	})
}

func (s *Server) compatible(c *call, subject string, earlier func(*state) ([]*version, error)) (any, error) {
	v, err := c.requested(subject)
	if err != nil {
		return nil, err
	}
	messages, err := read(c.Context(), s, func(st *state) ([]string, error) {
		versions, err := earlier(st)
		if err != nil {
			return nil, err
		}
		return s.testCompatibility(c.Context(), st, *v, c.flag("normalize"), versions)
	})
	verbose := c.flag("verbose")
	var f *failure
	if verbose && errors.As(err, &f) && f.status == http.StatusUnprocessableEntity {
		messages, err = []string{f.message}, nil
	}
	if err != nil {
		return nil, err
	}
	answer := compatibilityEntity{Compatible: len(messages) == 0}
	if verbose {
		answer.Messages = &messages
		if messages == nil {
			answer.Messages = &[]string{}
		}
	}
	return answer, nil
}

func (s *Server) testCompatibility(ctx context.Context, st *state, v version, normalize bool, earlier []*version) ([]string, error) {
	if strings.TrimSpace(v.Schema) == "" {
		return nil, invalidSchema("Empty schema")
	}
	v.References = cloneReferences(v.References)
	config := st.configInScope(v.Subject, s.o.Compatibility)
	p, err := st.canonical(&v, normalize || config.normalizes())
	if err != nil {
		return nil, err
	}
	return st.check(ctx, config.level(), p, earlier)
}
