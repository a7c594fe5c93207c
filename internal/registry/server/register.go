// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"slices"
	"strings"
)

// register handles POST /subjects/{subject}/versions.
func (s *Server) register(c *call) (any, error) {
	v, err := c.requested(c.args[0])
	if err != nil {
		return nil, err
	}
	if !validSubject(c.args[0]) {
		return nil, invalidSubject(c.args[0])
	}
	v.Subject = normalName(c.args[0])
	normalize := c.flag("normalize")
	if found := s.registered(c.Context(), *v, normalize); found != nil {
		return idEntity{found.ID, found.guid}, nil
	}
	answer := idEntity{}
	err = s.write(c.Context(), "Register schema", func(st *state) ([]Record, error) {
		r := registration{s: s, state: st, v: *v, normalize: normalize}
		r.v.References = cloneReferences(v.References)
		records, err := r.decide(c.Context())
		answer = idEntity{r.v.ID, guidOf(&r.v)}
		return records, err
	})
	return answer, err
}

// registered returns the version if the schema is already registered, which succeeds in every
// mode.
func (s *Server) registered(ctx context.Context, v version, normalize bool) *version {
	if v.Version > 0 {
		return nil
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	found, err := s.state.lookUp(ctx, v, normalize || s.state.configInScope(v.Subject, s.o.Compatibility).normalizes(), liveOnly)
	if err != nil || found == nil || v.ID >= 0 && v.ID != found.ID {
		return nil
	}
	if v.Version == latestVersion && found != s.state.latest(v.Subject) {
		return nil
	}
	return found
}

// registration determines how to register a schema, based on a state that does not change
// meanwhile.
type registration struct {
	s         *Server
	state     *state
	v         version
	normalize bool
	config    settings
	mode      string
}

// decide returns the records that register the schema, or none if it is already registered, and
// sets the id of the version.
func (r *registration) decide(ctx context.Context) ([]Record, error) {
	if err := r.permitted(); err != nil {
		return nil, err
	}
	r.config = r.state.configInScope(r.v.Subject, r.s.o.Compatibility)
	r.normalize = r.normalize || r.config.normalizes()
	if err := r.inherit(); err != nil {
		return nil, err
	}
	p, err := r.state.canonical(&r.v, r.normalize)
	if err != nil {
		return nil, err
	}
	found, err := r.findExisting(ctx, p)
	if err != nil {
		return nil, err
	}
	if found != nil {
		r.v.ID = found.ID
		return nil, nil
	}
	if err := r.compatible(ctx, p); err != nil {
		return nil, err
	}
	if err := r.assignNumbers(); err != nil {
		return nil, err
	}
	return r.records(), nil
}

func (r *registration) permitted() error {
	subject := r.v.Subject
	r.mode = r.state.modeInScope(subject)
	switch {
	case r.state.readOnly(subject):
		return readOnlyFailure(subject)
	case r.v.ID >= 0 && r.mode != modeImport:
		return notPermitted("Subject %s in context %s is not in import mode", subject, delimited(subject))
	case r.v.ID < 0 && r.mode != modeReadWrite:
		return notPermitted("Subject %s in context %s is not in read-write mode", subject, delimited(subject))
	}
	return nil
}

// inherit copies missing parts of the request from the previous version.
func (r *registration) inherit() error {
	previous := r.state.latest(r.v.Subject)
	if r.mode == modeImport {
		previous = nil
	}
	if strings.TrimSpace(r.v.Schema) == "" {
		if previous == nil {
			return invalidSchema("Empty schema")
		}
		r.v.Schema, r.v.Type, r.v.References = previous.Schema, previous.Type, cloneReferences(previous.References)
	}
	if previous == nil {
		return nil
	}
	if r.v.Metadata == nil {
		r.v.Metadata = previous.Metadata
	}
	if r.v.RuleSet == nil {
		r.v.RuleSet = previous.RuleSet
	}
	return nil
}

// findExisting returns the version of the subject that already has the schema. If only another subject
// has it, the schema gets the same id.
func (r *registration) findExisting(ctx context.Context, p parsed) (*version, error) {
	wanted := r.v.ID
	if c := r.state.identical(&r.v); c != nil && (wanted < 0 || wanted == c.id) {
		if found := c.latestUnder(r.v.Subject, liveOnly); found != nil && r.v.Version == 0 {
			return found, nil
		}
		r.v.ID = c.id
	}
	if r.v.Version != 0 {
		return nil, nil
	}
	found, err := r.state.equivalent(ctx, &r.v, p, liveOnly)
	if found == nil || r.v.ID >= 0 && r.v.ID != found.ID {
		return nil, err
	}
	return found, nil
}

func (r *registration) compatible(ctx context.Context, p parsed) error {
	if r.mode == modeImport {
		return nil
	}
	level := r.config.level()
	messages, err := r.state.check(ctx, level, p, r.state.versions(r.v.Subject, liveOnly))
	if err != nil {
		return err
	}
	if len(messages) > 0 {
		return incompatible(r.v.Subject, "["+strings.Join(messages, ", ")+"]")
	}
	return nil
}

// assignNumbers assigns the version number and, unless the request contains one, the id.
func (r *registration) assignNumbers() error {
	next := 1
	for number := range r.state.subjects[r.v.Subject] {
		next = max(next, number+1)
	}
	if r.v.Version <= 0 {
		r.v.Version = next
	} else if r.v.Version != next && r.mode != modeImport {
		return invalidSchema("Version is not one more than previous version")
	}
	context := contextOf(r.v.Subject)
	if r.v.ID < 0 {
		r.v.ID = r.state.nextID(context)
		return nil
	}
	if c := r.state.content(context, r.v.ID); c != nil && c.identity != r.v.identity() {
		return notPermitted("Overwrite new schema with id %d in context %s is not permitted.", r.v.ID, delimited(r.v.Subject))
	}
	return nil
}

// records returns the records to append. Soft-deleted versions of the subject with the same
// schema are permanently deleted first, unless they are referenced.
func (r *registration) records() []Record {
	var records []Record
	if context := contextOf(r.v.Subject); context != defaultContext && !r.state.contexts[context] {
		records = append(records, contextRecord(context))
	}
	for _, old := range slices.Backward(r.state.versions(r.v.Subject, deletedOnly)) {
		if old.ID == r.v.ID && old.Version < r.v.Version && len(r.state.referrers(old.Subject, old.Version, withDeleted)) == 0 {
			records = append(records, old.tombstone())
		}
	}
	return append(records, r.v.record())
}

// lookUp returns the version of a subject with an identical schema, or else with an equivalent
// one. It returns nil if there is none.
func (s *state) lookUp(ctx context.Context, v version, normalize bool, f filter) (*version, error) {
	v.References = cloneReferences(v.References)
	if strings.TrimSpace(v.Schema) == "" {
		return nil, nil
	}
	if s.modeInScope(v.Subject) != modeImport {
		v.ID = -1
	}
	p, err := s.canonical(&v, normalize)
	if err != nil {
		return nil, err
	}
	if found := s.exactly(&v, f); found != nil {
		return found, nil
	}
	if found, err := s.equivalent(ctx, &v, p, f); found != nil || err != nil {
		return found, err
	}
	previous := s.latest(v.Subject)
	if previous == nil || v.Metadata != nil || v.RuleSet != nil || previous.Metadata == nil && previous.RuleSet == nil {
		return nil, nil
	}
	v.Metadata, v.RuleSet = previous.Metadata, previous.RuleSet
	return s.exactly(&v, f), nil
}

func (s *state) exactly(v *version, f filter) *version {
	if c := s.identical(v); c != nil {
		return c.latestUnder(v.Subject, f)
	}
	return nil
}

// equivalent returns the latest version with an equivalent schema. References must be equal,
// unless the schema was sent with all references resolved.
func (s *state) equivalent(ctx context.Context, v *version, p parsed, f filter) (*version, error) {
	for _, old := range slices.Backward(s.versions(v.Subject, f)) {
		if old.Type != v.Type || !old.Metadata.Equal(v.Metadata) || !old.RuleSet.Equal(v.RuleSet) {
			continue
		}
		resolved := len(v.References) == 0 && len(old.References) > 0
		if !resolved && !slices.Equal(v.References, old.References) {
			continue
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		other, err := s.parse(&version{Subject: old.Subject, Type: old.Type, Schema: old.Schema, References: cloneReferences(old.References)}, false)
		if err == nil && p.equal(other) {
			return old, nil
		}
	}
	return nil, nil
}
