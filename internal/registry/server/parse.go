// SPDX-License-Identifier: Apache-2.0

package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// parsed is a schema with its references.
type parsed interface {
	kind() string
	// text returns the schema as it is stored: references remain names.
	text() string
	// resolved returns the schema with references replaced by what they refer to, if the type has
	// such a form.
	resolved() string
	normalized() parsed
	equal(parsed) bool
	// unreadable returns why the schema cannot read data that was written under another one. The
	// names are those of the two schemas in the messages.
	unreadable(writer parsed, readerName, writerName string) []string
}

// types are the supported types, in the order of Confluent Schema Registry.
var types = []string{typeJSON, typeProtobuf, typeAvro}

// maxReferences limits the number of direct and indirect references of a schema.
const maxReferences = 1000

// parse parses the schema of a version. References to the latest version are replaced by its
// version number; references to deleted versions are allowed. Defaults are only validated if
// requested. Confluent Schema Registry does the same.
func (s *state) parse(v *version, defaults bool) (parsed, error) {
	r := resolver{state: s, visited: map[string]bool{}}
	if err := r.resolve(v.Subject, v.References); err != nil {
		return nil, err
	}
	switch v.Type {
	case typeAvro:
		return parseAvro(v.Schema, r.found, defaults)
	case typeJSON:
		return parseJSON(v.Schema, r.found)
	case typeProtobuf:
		return parseProtobuf(v.Schema, r.found)
	}
	//lint:ignore ST1005 the text is Confluent's, and part of the protocol
	return nil, fmt.Errorf("Invalid schema type %s", v.Type)
}

// reference is a schema that another one refers to.
type reference struct{ name, text string }

// resolver collects the references of a schema, each after its own references.
type resolver struct {
	state   *state
	visited map[string]bool
	found   []reference
	size    int // of the texts in found
}

func (r *resolver) resolve(from string, refs []avroschema.Reference) error {
	for i := range refs {
		ref := &refs[i]
		subject := within(contextOf(from), ref.Subject)
		v := r.state.version(subject, ref.Version, withDeleted)
		if v == nil {
			//lint:ignore ST1005 the text is Confluent's, and part of the protocol
			return fmt.Errorf("No schema reference found for subject \"%s\" and version %d", ref.Subject, ref.Version)
		}
		ref.Version = v.Version
		if r.visited[ref.Name] {
			continue
		}
		if r.visited[ref.Name] = true; len(r.visited) > maxReferences {
			return fmt.Errorf("more than %d references", maxReferences)
		}
		if err := r.resolve(v.Subject, cloneReferences(v.References)); err != nil {
			return err
		}
		if r.size += len(v.Schema); r.size > maxBody {
			return fmt.Errorf("the references have more than %d MiB", maxBody>>20)
		}
		r.found = append(r.found, reference{ref.Name, v.Schema})
	}
	return nil
}

func cloneReferences(refs []avroschema.Reference) []avroschema.Reference {
	return append([]avroschema.Reference(nil), refs...)
}

// canonical parses the schema of a request and converts it to the form in which it is stored.
func (s *state) canonical(v *version, normalize bool) (parsed, error) {
	if !slices.Contains(types, v.Type) {
		return nil, invalidSchema("Invalid schema type %s", v.Type)
	}
	importing := s.modeInScope(v.Subject) == modeImport
	p, err := s.parse(v, normalize)
	if err != nil {
		return nil, invalidSchema("Invalid schema %s with refs %s of type %s, details: %v", v, referencesText(v.References), v.Type, err)
	}
	if normalize && !importing {
		p = p.normalized()
		v.References = sortedReferences(v.References)
	}
	v.Schema = p.text()
	return p, nil
}

// String formats a schema as in Confluent's messages.
func (v *version) String() string {
	return fmt.Sprintf("{subject=%s,version=%d,id=%d,schemaType=%s,references=%s,metadata=%s,ruleSet=%s,schema=%s,schemaTags=null}",
		v.Subject, v.Version, v.ID, v.Type, referencesText(v.References), jsonText(v.Metadata), jsonText(v.RuleSet), v.Schema)
}

func jsonText(v *avroschema.JSON) string {
	if v == nil {
		return "null"
	}
	return v.String()
}

func referencesText(refs []avroschema.Reference) string {
	var texts []string
	for _, r := range refs {
		texts = append(texts, fmt.Sprintf("{name='%s', subject='%s', version=%d}", r.Name, r.Subject, r.Version))
	}
	return "[" + strings.Join(texts, ", ") + "]"
}
