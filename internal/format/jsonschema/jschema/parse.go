// SPDX-License-Identifier: Apache-2.0

package jschema

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/avro/avroschema"
)

// defaultBase is the address of a document without an id.
const defaultBase = "mem://input"

// document is a schema document, in which references look for their target.
type document struct {
	root *JSON
	base *url.URL
	// address is the text of base.
	address string
	// ids are the schemas by their ids and anchors; nil until one is looked for.
	ids map[string]*JSON
	// legacy is draft 4, whose schemas have an id instead of an $id. modern is a draft after 7,
	// where $ref can have other keywords next to it.
	legacy, modern bool
}

type loader struct {
	documents map[string]*document // by address
	targets   map[string]*Schema   // by address and fragment
	budget    budget.Budget
}

// spend spends for looking up the keywords of an object, and for the lists among them.
func (l *loader) spend(v *JSON) bool {
	n := budget.Step
	for _, m := range v.Members {
		n += budget.Step / 8 * (1 + len(m.Value.Items) + len(m.Value.Members))
	}
	return l.budget.Spend(n)
}

// Parse parses a schema. references are the texts of the schemas that it refers to, directly or
// indirectly, by their names.
func Parse(v *JSON, references map[string]string) (*Schema, error) {
	root, err := newDocument(v, defaultBase)
	if err != nil {
		return nil, err
	}
	l := &loader{documents: map[string]*document{}, targets: map[string]*Schema{}}
	l.documents[root.base.String()] = root
	for name, text := range references {
		v, err := avroschema.ParseJSON([]byte(text))
		if err != nil {
			return nil, fmt.Errorf("reference %s: %w", name, err)
		}
		address, err := root.base.Parse(name)
		if err != nil {
			return nil, fmt.Errorf("reference %s: %w", name, err)
		}
		d, err := newDocument(v, address.String())
		if err != nil {
			return nil, fmt.Errorf("reference %s: %w", name, err)
		}
		l.documents[address.String()], l.documents[d.base.String()] = d, d
	}
	return l.load(v, root)
}

func newDocument(v *JSON, address string) (*document, error) {
	base, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	d := &document{root: v, base: base}
	draft := textOf(v.Get("$schema"))
	d.legacy = strings.Contains(draft, "/draft-04/") || strings.HasSuffix(strings.TrimSuffix(draft, "#"), "json-schema.org/schema")
	d.modern = strings.Contains(draft, "/draft/20")
	if id := textOf(v.Get(d.idKeyword())); id != "" {
		if own, err := base.Parse(id); err == nil {
			d.base = own
		}
	}
	d.address = d.base.String()
	return d, nil
}

func (d *document) idKeyword() string {
	if d.legacy {
		return "id"
	}
	return "$id"
}

func textOf(v *JSON) string {
	if v == nil || v.Kind != avroschema.JSONString {
		return ""
	}
	return v.Text
}

// load parses a schema within a document.
func (l *loader) load(v *JSON, d *document) (*Schema, error) {
	if !l.spend(v) || !l.budget.Enter() {
		return nil, l.budget.Err()
	}
	defer l.budget.Leave()
	switch v.Kind {
	case avroschema.JSONBool:
		if v.Bool {
			return &Schema{source: v}, nil
		}
		return &Schema{Kind: Never, source: v}, nil
	case avroschema.JSONObject:
		return l.object(v, d)
	}
	return nil, fmt.Errorf("a schema must be an object or a boolean, not %s", kindName(v))
}

// object parses the keywords of a schema. Several kinds of keywords become an allOf.
func (l *loader) object(v *JSON, d *document) (*Schema, error) {
	p := parts{loader: l, document: d, v: v}
	if err := p.collect(); err != nil {
		return nil, err
	}
	s := &Schema{}
	switch len(p.found) {
	case 0:
	case 1:
		s = p.found[0]
	default:
		s = &Schema{Kind: Combined, Criterion: AllOf, Parts: p.found}
	}
	s.Keywords, s.source = v, v
	for _, name := range [...]string{"title", "description", d.idKeyword()} {
		if k := v.Get(name); k != nil && k.Kind != avroschema.JSONString {
			return nil, fmt.Errorf("%s must be a string, not %s", name, kindName(k))
		}
	}
	return s, nil
}

// reference returns the schema that a $ref refers to.
func (l *loader) reference(ref string, d *document) (*Schema, error) {
	address, fragment, _ := strings.Cut(ref, "#")
	target, v := d, (*JSON)(nil)
	l.budget.Spend(len(ref) + len(d.address))
	if address != "" {
		if isMetaSchema(address) {
			return &Schema{source: avroschema.BoolJSON(true)}, nil
		}
		absolute, err := d.base.Parse(address)
		if err != nil {
			return nil, fmt.Errorf("$ref %s: %w", ref, err)
		}
		if target = l.documents[absolute.String()]; target == nil {
			if v = l.findID(d, absolute.String()); v == nil {
				return nil, fmt.Errorf("$ref %s: no reference to this schema is registered", ref)
			}
			target = d
		}
	}
	key := target.address + "#" + fragment
	if v != nil {
		key = d.address + " " + ref
	}
	if known := l.targets[key]; known != nil {
		return known, nil
	}
	if v == nil {
		v = l.find(target, fragment)
	} else if strings.HasPrefix(fragment, "/") {
		v = l.pointed(v, fragment)
	}
	if err := l.budget.Err(); err != nil {
		return nil, err
	}
	if v == nil {
		return nil, fmt.Errorf("$ref %s: no such schema", ref)
	}
	s := &Schema{}
	l.targets[key] = s
	loaded, err := l.load(v, target)
	if err != nil {
		return nil, err
	}
	*s = *loaded
	return s, nil
}

// isMetaSchema reports whether an address is that of a draft. Its schema is not bundled, and
// accepts everything.
func isMetaSchema(address string) bool {
	_, path, ok := strings.Cut(address, "://json-schema.org/")
	return ok && (strings.HasPrefix(path, "draft") || path == "schema")
}

// find returns what a fragment refers to: the document, a JSON pointer, or an anchor.
func (l *loader) find(d *document, fragment string) *JSON {
	if fragment == "" {
		return d.root
	}
	if !strings.HasPrefix(fragment, "/") {
		return l.findID(d, d.address+"#"+fragment)
	}
	if v := l.pointed(d.root, fragment); v != nil {
		return v
	}
	// Confluent finds definitions under both of their names.
	if rest, ok := strings.CutPrefix(fragment, "/$defs/"); ok {
		return l.pointed(d.root, "/definitions/"+rest)
	}
	return nil
}

func (l *loader) pointed(v *JSON, pointer string) *JSON {
	for part := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
		if plain, err := url.PathUnescape(part); err == nil {
			part = plain
		}
		part = strings.ReplaceAll(strings.ReplaceAll(part, "~1", "/"), "~0", "~")
		if v != nil && v.Kind == avroschema.JSONArray {
			var i int
			if _, err := fmt.Sscanf(part, "%d", &i); err != nil || i < 0 || i >= len(v.Items) {
				return nil
			}
			v = v.Items[i]
			continue
		}
		if !l.budget.Spend(budget.Compare * len(membersOf(v))) {
			return nil
		}
		v = v.Get(part)
	}
	return v
}

// findID returns the schema in a document that has an id or anchor.
func (l *loader) findID(d *document, want string) *JSON {
	if d.ids == nil {
		d.ids = map[string]*JSON{}
		l.collectIDs(d, d.root)
	}
	return d.ids[want]
}

// collectIDs notes the ids and anchors in v. The first of equal ones counts.
func (l *loader) collectIDs(d *document, v *JSON) {
	if id := textOf(v.Get(d.idKeyword())); id != "" && l.budget.Spend(len(d.address)) {
		if address, err := d.base.Parse(id); err == nil {
			d.ids[address.String()] = cmp.Or(d.ids[address.String()], v)
		}
	}
	if anchor := textOf(v.Get("$anchor")); anchor != "" && l.budget.Spend(len(d.address)) {
		d.ids[d.address+"#"+anchor] = cmp.Or(d.ids[d.address+"#"+anchor], v)
	}
	for _, m := range v.Members {
		l.collectIDs(d, m.Value)
	}
	for _, item := range v.Items {
		l.collectIDs(d, item)
	}
}

func kindName(v *JSON) string {
	return [...]string{"null", "a boolean", "a number", "a string", "an array", "an object"}[v.Kind]
}
