// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/connectd/connectd/internal/budget"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
	"github.com/connectd/connectd/internal/format/registered"
	"github.com/connectd/connectd/internal/textfile"
)

// FetchSchema returns a version of a subject as a tree, with all that it refers to; the
// version may be Latest.
func FetchSchema(ctx context.Context, r registered.Registry, subject string, version int) (s *schema.Schema, id, number int, err error) {
	id, number, text, refs, err := r.Version(ctx, subject, version)
	if err != nil {
		return nil, 0, 0, err
	}
	s, err = parseRegistered(ctx, r, text, refs)
	return s, id, number, err
}

// fetchID returns a schema by its id as a tree, with all that it refers to.
func fetchID(ctx context.Context, r registered.Registry, id int) (*schema.Schema, error) {
	text, refs, err := r.ByID(ctx, id)
	if err != nil {
		return nil, err
	}
	return parseRegistered(ctx, r, text, refs)
}

// parseRegistered parses a registered schema. Invalid defaults are accepted, as Confluent Schema
// Registry does.
func parseRegistered(ctx context.Context, r registered.Registry, text string, refs []schema.Reference) (*schema.Schema, error) {
	f := fetching{registry: r, done: map[schema.Reference]bool{}}
	if err := f.references(ctx, refs, 0); err != nil {
		return nil, err
	}
	return schema.Options{LaxDefaults: true, Budget: &f.budget}.Parse(text, f.known...)
}

// fetching collects the schemas that a text refers to, each once, those that are
// referred to before those that refer to them.
type fetching struct {
	registry registered.Registry
	done     map[schema.Reference]bool
	known    []*schema.Schema
	budget   budget.Budget
}

func (f *fetching) references(ctx context.Context, refs []schema.Reference, depth int) error {
	if depth > registered.MaxReferences {
		return fmt.Errorf("references are nested deeper than %d", registered.MaxReferences)
	}
	for _, ref := range refs {
		if f.done[ref] {
			continue
		}
		f.done[ref] = true
		_, _, text, below, err := f.registry.Version(ctx, ref.Subject, ref.Version)
		if err != nil {
			return fmt.Errorf("fetch reference %s (subject %s, version %d): %w", ref.Name, ref.Subject, ref.Version, err)
		}
		if err := f.references(ctx, below, depth+1); err != nil {
			return err
		}
		s, err := schema.Options{LaxDefaults: true, Budget: &f.budget}.Parse(text, f.known...)
		if err != nil {
			return fmt.Errorf("reference %s (subject %s, version %d): %w", ref.Name, ref.Subject, ref.Version, err)
		}
		f.known = append(f.known, s)
	}
	return nil
}

// readerSchema is the value of reader.schema: where the schema comes from as which
// records are read. The zero value reads them as they were written.
type readerSchema struct {
	fixed   *schema.Schema // of a file or a text
	subject string         // "" with latest for the record's own
	version int
	latest  bool // the version that is the latest now
}

// parseReaderSchema reads file:<path>, a path that ends in .avsc, subject:<name>,
// subject:<name>:<version>, latest, or a schema text.
func parseReaderSchema(value string) (readerSchema, error) {
	value = strings.TrimSpace(value)
	path, isFile := strings.CutPrefix(value, "file:")
	subject, isSubject := strings.CutPrefix(value, "subject:")
	switch {
	case value == "":
		return readerSchema{}, nil
	case value == "latest":
		return readerSchema{latest: true}, nil
	case isSubject:
		return parseReaderSubject(subject)
	case isFile || strings.HasSuffix(value, ".avsc"):
		text, err := textfile.Read(path)
		if err != nil {
			return readerSchema{}, fmt.Errorf("the file cannot be read: %w", err)
		}
		s, err := schema.Parse(string(text))
		return readerSchema{fixed: s}, err
	case strings.ContainsAny(value[:1], `{["`):
		s, err := schema.Parse(value)
		return readerSchema{fixed: s}, err
	}
	return readerSchema{}, fmt.Errorf("must be file:<path>, subject:<name>, subject:<name>:<version>, latest, or the text of an Avro schema")
}

// parseReaderSubject takes the version off; the name of a subject may have colons too.
func parseReaderSubject(text string) (readerSchema, error) {
	name, last := text, ""
	if i := strings.LastIndexByte(text, ':'); i > 0 {
		name, last = text[:i], text[i+1:]
	}
	if n, err := strconv.Atoi(last); err == nil && name != "" {
		if n < 1 {
			return readerSchema{}, fmt.Errorf("versions count from 1, or are latest; not %d", n)
		}
		return readerSchema{subject: name, version: n}, nil
	}
	if last != "latest" {
		name = text
	}
	if name == "" {
		return readerSchema{}, fmt.Errorf("the subject has no name")
	}
	return readerSchema{subject: name, version: registered.Latest, latest: true}, nil
}

// fetch returns the reader's schema and its version in its subject, 0 if it has none;
// nil for records that are read as they were written. own is the record's own subject.
func (s *readerSchema) fetch(ctx context.Context, r registered.Registry, own string) (*schema.Schema, int, error) {
	if s.fixed != nil {
		return s.fixed, 0, nil
	}
	subject, version := s.subject, s.version
	switch {
	case subject == "" && !s.latest:
		return nil, 0, nil
	case subject == "":
		subject, version = own, registered.Latest
	}
	a, _, number, err := FetchSchema(ctx, r, subject, version)
	if err != nil {
		return nil, 0, fmt.Errorf("fetch reader schema of subject %s: %w", subject, err)
	}
	return a, number, nil
}
