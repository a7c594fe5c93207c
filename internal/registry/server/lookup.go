// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"strings"
)

// maxListed and maxSchemas limit listings, like the defaults of Confluent Schema Registry.
const (
	maxListed  = 20000
	maxSchemas = 1000
)

// lookUp handles POST /subjects/{subject}.
func (s *Server) lookUp(c *call) (any, error) {
	v, err := c.requested(normalName(c.args[0]))
	if err != nil {
		return nil, err
	}
	f := c.filter()
	if f == deletedOnly {
		f = withDeleted
	}
	return read(c.Context(), s, func(st *state) (any, error) {
		normalize := c.flag("normalize") || st.configInScope(v.Subject, s.o.Compatibility).normalizes()
		found, err := st.lookUpAnywhere(c.Context(), *v, normalize, f)
		if err != nil {
			return nil, err
		}
		if found != nil {
			return st.formatted(c, found).entity(), nil
		}
		if !st.has(v.Subject, f) {
			return nil, noSubject(v.Subject)
		}
		return nil, noSchema()
	})
}

// lookUpAnywhere searches all contexts if the subject has none.
func (s *state) lookUpAnywhere(ctx context.Context, v version, normalize bool, f filter) (*version, error) {
	found, err := s.lookUp(ctx, v, normalize, f)
	if err != nil || found != nil || contextOf(v.Subject) != defaultContext {
		return found, err
	}
	name := v.Subject
	for _, context := range s.otherContexts() {
		v.Subject = qualify(context, name)
		// A schema that is invalid in this context cannot be registered there.
		if found, err := s.lookUp(ctx, v, normalize, f); err == nil && found != nil {
			return found, nil
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// formatted returns a version with its schema in the requested format: "resolved" replaces
// references by the schemas they refer to, and "serialized" is a Protobuf descriptor in base64.
func (s *state) formatted(c *call, v *version) *version {
	format := c.query.Get("format")
	if format != "resolved" && (format != "serialized" || v.Type != typeProtobuf) {
		return v
	}
	shown := *v
	shown.References = cloneReferences(v.References)
	p, err := s.parse(&shown, false)
	if err != nil {
		return &shown
	}
	if proto, ok := p.(parsedProtobuf); ok && format == "serialized" {
		shown.Schema = proto.file.Serialized()
	} else {
		shown.Schema = p.resolved()
	}
	return &shown
}

func (s *Server) listSubjects(c *call) (any, error) {
	prefix := anyContext
	if c.query.Has("subjectPrefix") {
		prefix = c.query.Get("subjectPrefix")
	}
	return read(c.Context(), s, func(st *state) (any, error) {
		return page(c, st.listed(prefix, c.filter()), maxListed)
	})
}

func (s *Server) listVersions(c *call) (any, error) {
	subject, f := normalName(c.args[0]), c.filter()
	negative := c.flag("deletedAsNegative")
	if negative {
		f = withDeleted
	}
	return read(c.Context(), s, func(st *state) (any, error) {
		known := f
		if f == deletedOnly {
			known = withDeleted
		}
		if !st.has(subject, known) {
			return nil, noSubject(subject)
		}
		var numbers []int
		for _, v := range st.versions(subject, f) {
			if negative && v.Deleted {
				numbers = append(numbers, -v.Version)
				continue
			}
			numbers = append(numbers, v.Version)
		}
		return page(c, numbers, maxListed)
	})
}

// requestedVersion returns the version identified by the path.
func (s *Server) requestedVersion(c *call, f filter) (*version, error) {
	subject := normalName(c.args[0])
	number, err := versionNumber(c.args[1])
	if err != nil {
		return nil, err
	}
	return read(c.Context(), s, func(st *state) (*version, error) {
		if v := st.versionInAnyContext(subject, number, f); v != nil {
			return st.formatted(c, v), nil
		}
		if !st.has(subject, f) {
			return nil, noSubject(subject)
		}
		return nil, noVersion(number)
	})
}

// liveOrDeleted returns the filter for routes without the parameter deletedOnly.
func (c *call) liveOrDeleted() filter {
	if c.flag("deleted") {
		return withDeleted
	}
	return liveOnly
}

func (s *Server) getVersion(c *call) (any, error) {
	v, err := s.requestedVersion(c, c.liveOrDeleted())
	if err != nil {
		return nil, err
	}
	return v.entity(), nil
}

func (s *Server) getVersionText(c *call) (any, error) {
	v, err := s.requestedVersion(c, c.liveOrDeleted())
	if err != nil {
		return nil, err
	}
	return rawText(v.Schema), nil
}

func (s *Server) referencedBy(c *call) (any, error) {
	v, err := s.requestedVersion(c, withDeleted)
	if err != nil {
		return nil, err
	}
	return read(c.Context(), s, func(st *state) (any, error) {
		return page(c, idsOf(st.referrers(v.Subject, v.Version, c.liveOrDeleted())), maxListed)
	})
}

func (s *Server) listSchemas(c *call) (any, error) {
	prefix, f, latest := c.query.Get("subjectPrefix"), c.liveOrDeleted(), c.flag("latestOnly")
	return read(c.Context(), s, func(st *state) (any, error) {
		var list []versionEntity
		for _, subject := range st.listed(prefix, f) {
			versions := st.versions(subject, f)
			if latest {
				versions = versions[len(versions)-1:]
			}
			for _, v := range versions {
				list = append(list, v.entity())
			}
		}
		return page(c, list, maxSchemas)
	})
}

func (s *Server) types(*call) (any, error) { return types, nil }

// responseForID returns the response for the schema id in the path.
func responseForID[T any](s *Server, c *call, missing func(int) error, answer func(*state, *content) (T, error)) (T, error) {
	var none T
	id, err := idNumber(c.args[0])
	if err != nil {
		return none, err
	}
	return read(c.Context(), s, func(st *state) (T, error) {
		found := st.byID(id, c.query.Get("subject"))
		if found == nil {
			return none, missing(id)
		}
		return answer(st, found)
	})
}

func noSchemaWithID(int) error { return noSchema() }

func (s *Server) getID(c *call) (any, error) {
	return responseForID(s, c, noID, func(st *state, found *content) (any, error) {
		v := st.formatted(c, found.registrations(withDeleted)[0])
		answer := v.schemaEntity()
		if c.flag("fetchMaxId") {
			answer.MaxID = st.nextID(contextOf(v.Subject)) - 1
		}
		return answer, nil
	})
}

func (s *Server) getIDText(c *call) (any, error) {
	return responseForID(s, c, noID, func(st *state, found *content) (any, error) {
		return rawText(st.formatted(c, found.registrations(withDeleted)[0]).Schema), nil
	})
}

func (s *Server) subjectsOfID(c *call) (any, error) {
	return responseForID(s, c, noSchemaWithID, func(_ *state, found *content) (any, error) {
		var names []string
		for _, v := range found.registrations(c.liveOrDeleted()) {
			if len(names) == 0 || names[len(names)-1] != v.Subject {
				names = append(names, v.Subject)
			}
		}
		return page(c, names, maxListed)
	})
}

func (s *Server) versionsOfID(c *call) (any, error) {
	return responseForID(s, c, noSchemaWithID, func(_ *state, found *content) (any, error) {
		var list []subjectVersionEntity
		for _, v := range found.registrations(c.liveOrDeleted()) {
			list = append(list, subjectVersionEntity{v.Subject, v.Version})
		}
		return page(c, list, maxListed)
	})
}

func (s *Server) listContexts(c *call) (any, error) {
	prefix := c.query.Get("contextPrefix")
	return read(c.Context(), s, func(st *state) (any, error) {
		var names []string
		for _, name := range append([]string{defaultContext}, st.otherContexts()...) {
			if strings.HasPrefix(name, prefix) {
				names = append(names, name)
			}
		}
		return page(c, names, maxListed)
	})
}
