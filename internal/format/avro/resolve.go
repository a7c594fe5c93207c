// SPDX-License-Identifier: Apache-2.0

package avro

import (
	"fmt"
	"strconv"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/format/avro/avrodata"
	schema "github.com/connectd/connectd/internal/format/avro/avroschema"
)

// ResolutionError says why a reader's schema cannot read what a writer wrote.
type ResolutionError struct {
	// Path is the path in the reader's schema: fields with a leading dot, [] for elements, {} for
	// map values; "" for the whole schema.
	Path string
	// Rule is the rule of Avro's schema resolution that is broken.
	Rule string
}

// Error names path and rule.
func (e *ResolutionError) Error() string {
	if e.Path == "" {
		return "resolve schemas: " + e.Rule
	}
	return "resolve schemas: at " + e.Path + ": " + e.Rule
}

func cannot(path, format string, args ...any) error {
	return &ResolutionError{Path: path, Rule: fmt.Sprintf(format, args...)}
}

// decodePlan decodes what was written under one schema as another sees it.
type decodePlan struct {
	root   decoder
	schema *connect.Schema
}

// planner compiles one decode plan. Schemas may contain themselves: a record that is
// being compiled is found again by what it is made of.
type planner struct {
	options  avrodata.Options
	records  map[planKey]decoder
	order    []planKey // of records, as they were begun
	skips    map[*schema.Schema]skipper
	leasts   map[*schema.Schema]int
	empties  map[*schema.Schema]bool
	pendings []pendingDefault
	budget   *budget.Budget
	// trying are the records of writer and reader for which fits is being decided.
	trying map[planKey]bool
	// whole says that the bytes at the top of the message have no length.
	whole bool
}

type planKey struct {
	writer, reader *schema.Schema
	to             *connect.Schema
}

// pendingDefault is a default whose value is made when all records are compiled.
type pendingDefault struct {
	step   *fieldsStep
	at     int
	reader *schema.Schema
	to     *connect.Schema
	json   *schema.JSON
	path   string
}

func newPlanner(o avrodata.Options, b *budget.Budget) *planner {
	return &planner{
		options: o, budget: b, records: map[planKey]decoder{}, trying: map[planKey]bool{},
		skips: map[*schema.Schema]skipper{}, leasts: map[*schema.Schema]int{}, empties: map[*schema.Schema]bool{},
	}
}

// compileDecoder makes the plan that reads data of w as r sees it, as values of to;
// without to, as values without a schema. The error is a *ResolutionError.
func compileDecoder(o avrodata.Options, w, r *schema.Schema, to *connect.Schema) (*decodePlan, error) {
	p := newPlanner(o, &budget.Budget{})
	p.whole = w.Type == schema.Bytes
	root, err := p.resolve(w, r, to, "")
	if exceeded := p.budget.Err(); exceeded != nil {
		return nil, cannot("", "%v", exceeded)
	}
	if err != nil {
		return nil, err
	}
	for i := range p.pendings {
		d := &p.pendings[i]
		v, err := defaultOf(o, d.reader, d.to, d.json, p.budget)
		if err != nil {
			return nil, cannot(d.path, "default %s: %v", d.json, err)
		}
		d.step.defaults[d.at].value = v
	}
	return &decodePlan{root: root, schema: to}, nil
}

// defaultOf is the value of a default: it is written as data and read again.
func defaultOf(o avrodata.Options, r *schema.Schema, to *connect.Schema, d *schema.JSON, b *budget.Budget) (connect.Value, error) {
	if !r.SpendDefault(d, b) {
		return connect.Null(), b.Err()
	}
	data, err := appendDefault(nil, r, d)
	if err != nil {
		return connect.Null(), err
	}
	p := newPlanner(o, b)
	step, err := p.resolve(r, r, to, "")
	if err != nil {
		return connect.Null(), err
	}
	var c cursor
	limits := Limits{}.withDefaults()
	c.reset(new(connect.Arena), data, &limits)
	var v connect.Value
	err = step.decode(&c, &v)
	return connect.Clone(v), err
}

func (p *planner) resolve(w, r *schema.Schema, to *connect.Schema, path string) (decoder, error) {
	if !p.budget.Spend(len(path)+w.OwnSize()+r.OwnSize()) || !p.budget.Enter() {
		return nil, p.budget.Err()
	}
	defer p.budget.Leave()
	switch {
	case w.Type == schema.Union:
		return p.writerUnion(w, r, to, path)
	case r.Type == schema.Union:
		return p.readerUnion(w, r, to, path)
	case r.Type == schema.Record && w.Type == schema.Record:
		return p.record(w, r, to, path)
	case r.Type == schema.Array && w.Type == schema.Array:
		return p.array(w, r, to, path)
	case r.Type == schema.Map && w.Type == schema.Map:
		return p.mapping(w, r, to, path)
	}
	return p.scalar(w, r, to, path)
}

func (p *planner) writerUnion(w, r *schema.Schema, to *connect.Schema, path string) (decoder, error) {
	steps := make([]decoder, len(w.Union))
	var first error
	readable := 0
	for i, b := range w.Union {
		step, err := p.resolve(b, r, to, path)
		if err != nil {
			if !p.budget.Spend(len(err.Error())) {
				return nil, err
			}
			steps[i] = refusal{"the writer's union holds " + b.FullName() + ": " + err.Error()}
			if first == nil {
				first = err
			}
			continue
		}
		steps[i] = step
		readable++
	}
	if readable == 0 && first != nil {
		return nil, first
	}
	if null := w.Nullable(); len(steps) == 2 && null >= 0 {
		if _, ok := steps[null].(nullStep); ok {
			return &nullableStep{some: steps[1-null], which: byte(2 * (1 - null))}, nil
		}
	}
	return &unionStep{steps}, nil
}

func (p *planner) readerUnion(w, r *schema.Schema, to *connect.Schema, path string) (decoder, error) {
	j := p.branch(w, r)
	if j < 0 {
		return nil, cannot(path, "the reader's union %s has no branch for %s", r, typeName(w))
	}
	if r.Union[j].Type == schema.Null {
		return nullStep{}, nil
	}
	if to == nil || !avrodata.IsUnion(to) {
		return p.resolve(w, r.Union[j], to, path)
	}
	slot := j
	if null := r.Nullable(); null >= 0 && null < j {
		slot--
	}
	inner, err := p.resolve(w, r.Union[j], to.Fields()[slot].Schema, path)
	if err != nil {
		return nil, err
	}
	return &memberStep{schema: to, slot: slot, inner: inner}, nil
}

// branch finds the branch of the reader's union that reads w: the one of the same type
// and name, else a record of the same simple name or of a fitting structure, else the
// first to which w can be promoted; -1 if there is none.
func (p *planner) branch(w, r *schema.Schema) int {
	similar := -1
	for j, b := range r.Union {
		if b.Type != w.Type {
			continue
		}
		if !w.Type.Named() || sameName(w, b) {
			return j
		}
		if similar < 0 && w.Type == schema.Record && w.Name == b.Name {
			similar = j
		}
	}
	if similar >= 0 {
		return similar
	}
	for j, b := range r.Union {
		if w.Type == schema.Record && b.Type == schema.Record && p.fits(w, b) {
			return j
		}
	}
	for j, b := range r.Union {
		if schema.Promotes(w.Type, b.Type) {
			return j
		}
	}
	return -1
}

// fits reports whether a record can be read as one of another name. Records that contain themselves fit where they do so.
func (p *planner) fits(w, r *schema.Schema) bool {
	key := planKey{writer: w, reader: r}
	if p.trying[key] {
		return true
	}
	p.trying[key] = true
	defer delete(p.trying, key)
	trial := newPlanner(p.options, p.budget)
	trial.trying = p.trying
	_, err := trial.resolve(w, r, nil, "")
	if err != nil {
		p.budget.Spend(len(err.Error()))
	}
	return err == nil
}

// sameName reports whether the full name of w is that of r or one of its aliases.
func sameName(w, r *schema.Schema) bool {
	full := w.FullName()
	if full == r.FullName() {
		return true
	}
	for _, a := range r.Aliases {
		if a == full {
			return true
		}
	}
	return false
}

func typeName(s *schema.Schema) string {
	if s.Type.Named() {
		return s.Type.String() + " " + s.FullName()
	}
	return s.Type.String()
}

// record compiles a record. Like Avro's Java resolver it ignores the name here; only unions match
// by name.
func (p *planner) record(w, r *schema.Schema, to *connect.Schema, path string) (decoder, error) {
	key := planKey{w, r, to}
	if step, ok := p.records[key]; ok {
		return step, nil
	}
	if to != nil && (to.Type() != connect.TypeStruct || len(to.Fields()) != len(r.Fields)) {
		return nil, cannot(path, "%s is not read as %s", typeName(r), to)
	}
	before, pending := len(p.order), len(p.pendings)
	step, fields := recordStep(r, to)
	p.records[key], p.order = step, append(p.order, key)
	err := p.fields(fields, w, r, func(i int) *connect.Schema {
		if to == nil {
			return nil
		}
		return to.Fields()[i].Schema
	}, path)
	if err == nil {
		return step, nil
	}
	// A union may do without this branch, so remove everything that refers to it.
	for _, k := range p.order[before:] {
		delete(p.records, k)
	}
	p.order, p.pendings = p.order[:before], p.pendings[:pending]
	return nil, err
}

// recordStep is the step of a record, and the part of it that has yet to be compiled.
func recordStep(r *schema.Schema, to *connect.Schema) (decoder, *fieldsStep) {
	switch {
	case to != nil:
		s := &structStep{schema: to}
		return s, &s.fieldsStep
	case r.FullName() == avrodata.AnythingName:
		s := &anythingStep{}
		return s, &s.fieldsStep
	}
	s := &objectStep{}
	for i := range r.Fields {
		s.names = append(s.names, connect.String(r.Fields[i].Name))
	}
	return s, &s.fieldsStep
}

// fields compiles the fields of a record: those of the writer in their order, then the
// defaults of those that only the reader has.
func (p *planner) fields(s *fieldsStep, w, r *schema.Schema, to func(int) *connect.Schema, path string) error {
	s.slots = len(r.Fields)
	readerField := fieldIndexes(w, r)
	written := make([]bool, len(r.Fields))
	for i := range w.Fields {
		f := &w.Fields[i]
		if readerField[i] < 0 {
			if !p.empty(f.Schema) {
				s.fields = append(s.fields, fieldStep{skip: p.skipper(f.Schema), name: f.Name})
			}
			continue
		}
		j := readerField[i]
		written[j] = true
		step, err := p.resolve(f.Schema, r.Fields[j].Schema, to(j), path+"."+r.Fields[j].Name)
		if err != nil {
			return err
		}
		if f.Schema.Type == schema.Record && p.empty(w) {
			step = emptyStep{step}
		}
		s.fields = append(s.fields, fieldStep{decode: step, slot: j, name: r.Fields[j].Name})
	}
	for j := range r.Fields {
		f := &r.Fields[j]
		if written[j] {
			continue
		}
		if f.Default == nil {
			return cannot(path+"."+f.Name, "the writer's %s has no such field, and the reader has no default for it", typeName(w))
		}
		if !p.budget.Spend(len(path)) {
			return p.budget.Err()
		}
		s.defaults = append(s.defaults, defaultStep{slot: j})
		p.pendings = append(p.pendings, pendingDefault{s, len(s.defaults) - 1, f.Schema, to(j), f.Default, path + "." + f.Name})
	}
	return nil
}

// fieldIndexes returns the reader's field for each field of the writer: the one with the same name, else
// the first with that name as an alias, unless the writer also has the field's own name; -1 for
// none.
func fieldIndexes(w, r *schema.Schema) []int {
	index := make([]int, len(w.Fields))
	for i := range index {
		index[i] = -1
	}
	positions := make(map[string]int, len(w.Fields))
	for i := range w.Fields {
		positions[w.Fields[i].Name] = i + 1
	}
	at := func(name string) int { return positions[name] - 1 }
	for j := range r.Fields {
		if i := at(r.Fields[j].Name); i >= 0 {
			index[i] = j
		}
	}
	for j := range r.Fields {
		if at(r.Fields[j].Name) >= 0 {
			continue
		}
		for _, alias := range r.Fields[j].Aliases {
			if i := at(alias); i >= 0 && index[i] < 0 {
				index[i] = j
				break
			}
		}
	}
	return index
}

func (p *planner) array(w, r *schema.Schema, to *connect.Schema, path string) (decoder, error) {
	path += "[]"
	least := p.least(w.Elem)
	entries := to != nil && to.Type() == connect.TypeMap || to == nil && avrodata.IsMapEntry(r.Elem)
	key, value, ok := entryFields(r.Elem)
	switch {
	case entries && w.Elem.Type == schema.Record && ok:
		s := &entriesStep{least: least, key: key, value: value}
		return s, p.fields(&s.fieldsStep, w.Elem, r.Elem, func(i int) *connect.Schema {
			switch {
			case to == nil:
				return nil
			case i == key:
				return to.Key()
			}
			return to.Elem()
		}, path)
	case entries:
		return nil, cannot(path, "the entries of a map are records of key and value, not %s", typeName(w.Elem))
	case to != nil && to.Type() != connect.TypeArray:
		return nil, cannot(path, "an array is not read as %s", to)
	}
	var elem *connect.Schema
	if to != nil {
		elem = to.Elem()
	}
	step, err := p.resolve(w.Elem, r.Elem, elem, path)
	return &arrayStep{elem: step, least: least}, err
}

// entryFields returns the indexes of key and value in the record of a map entry.
func entryFields(r *schema.Schema) (key, value int, ok bool) {
	if r.Type != schema.Record || len(r.Fields) != 2 {
		return 0, 0, false
	}
	if r.Fields[0].Name == "value" {
		value = 1
	}
	key, value = value, 1-value
	return key, value, r.Fields[key].Name == "key" && r.Fields[value].Name == "value"
}

func (p *planner) mapping(w, r *schema.Schema, to *connect.Schema, path string) (decoder, error) {
	path += "{}"
	var elem *connect.Schema
	if to != nil {
		if to.Type() != connect.TypeMap {
			return nil, cannot(path, "a map is not read as %s", to)
		}
		elem = to.Elem()
	}
	step, err := p.resolve(w.Elem, r.Elem, elem, path)
	return &mapStep{elem: step, least: 1 + p.least(w.Elem)}, err
}

// scalar compiles everything that is neither union nor nested.
func (p *planner) scalar(w, r *schema.Schema, to *connect.Schema, path string) (decoder, error) {
	if w.Type != r.Type && !schema.Promotes(w.Type, r.Type) {
		return nil, cannot(path, "%s cannot be read as %s", typeName(w), typeName(r))
	}
	if rule := otherMeaning(w, r); rule != "" {
		return nil, cannot(path, "%s", rule)
	}
	var step decoder
	switch r.Type {
	case schema.Null:
		step = nullStep{}
	case schema.Boolean:
		step = accept(boolStep{}, to, connect.KindBool)
	case schema.Int, schema.Long:
		step = wholeStep(w, r, to)
	case schema.Float, schema.Double:
		step = floatingStep(w, r, to)
	case schema.Bytes, schema.String:
		step = p.text(r, to)
	case schema.Fixed:
		if w.Size != r.Size || w.Name != r.Name && !sameName(w, r) {
			return nil, cannot(path, "%s of %d bytes cannot be read as %s of %d", typeName(w), w.Size, typeName(r), r.Size)
		}
		step = fixed(r, to)
	case schema.Enum:
		return p.enum(w, r, to, path)
	}
	if step == nil {
		return nil, cannot(path, "%s is not read as %s", typeName(r), to)
	}
	return step, nil
}

// accept returns the step if values of its kind are what is wanted, else nil.
func accept(step decoder, to *connect.Schema, kind connect.Kind) decoder {
	if to == nil || connect.KindOf(to) == kind {
		return step
	}
	return nil
}

// otherMeaning is the rule that two logical types break which would read the same
// numbers as something else; "" if they agree or one of them is none.
func otherMeaning(w, r *schema.Schema) string {
	a, okA := w.Logical()
	b, okB := r.Logical()
	if !okA || !okB {
		return ""
	}
	if a != b {
		return "logical type " + a + " cannot be read as " + b
	}
	if a != "decimal" {
		return ""
	}
	_, from, _ := w.Decimal()
	_, to, _ := r.Decimal()
	if from != to {
		return "a decimal of scale " + strconv.Itoa(from) + " cannot be read as one of scale " + strconv.Itoa(to)
	}
	return ""
}

func wholeStep(w, r *schema.Schema, to *connect.Schema) decoder {
	if r.Type == schema.Long {
		if to != nil && connect.KindOf(to) == connect.KindTimestamp {
			return timestampStep{}
		}
		if w.Type == schema.Int {
			return accept(intAsLong{}, to, connect.KindInt64)
		}
		return accept(int64Step{}, to, connect.KindInt64)
	}
	if to == nil {
		return int32Step{}
	}
	switch kind := connect.KindOf(to); kind {
	case connect.KindInt32:
		return int32Step{}
	case connect.KindInt8, connect.KindInt16, connect.KindDate, connect.KindTime:
		return intStep{kind}
	}
	return nil
}

// intAsLong promotes int to long.
type intAsLong struct{}

func (intAsLong) decode(c *cursor, out *connect.Value) error {
	n, err := c.int()
	*out = connect.Int64(int64(n))
	return err
}

func floatingStep(w, r *schema.Schema, to *connect.Schema) decoder {
	double := r.Type == schema.Double
	kind := connect.KindFloat32
	if double {
		kind = connect.KindFloat64
	}
	var step decoder
	switch {
	case w.Type == schema.Int || w.Type == schema.Long:
		step = longAsFloat{double}
	case !double:
		step = floatStep{}
	case w.Type == schema.Float:
		step = floatAsDouble{}
	default:
		step = doubleStep{}
	}
	return accept(step, to, kind)
}

// text compiles strings and bytes, which are written alike.
func (p *planner) text(r *schema.Schema, to *connect.Schema) decoder {
	kind := connect.KindBytes
	var step decoder = bytesStep{}
	if r.Type == schema.String {
		kind, step = connect.KindString, stringStep{}
	}
	if p.whole {
		step = rest{kind}
	}
	if kind == connect.KindBytes && to != nil && connect.KindOf(to) == connect.KindDecimal {
		return decimal(step, to)
	}
	return accept(step, to, kind)
}

func decimal(bytes decoder, to *connect.Schema) decoder {
	_, scale, err := avrodata.DecimalParams(to)
	if err != nil {
		return nil
	}
	return &decimalStep{bytes: bytes, scale: int32(scale)}
}

func fixed(r *schema.Schema, to *connect.Schema) decoder {
	step := fixedStep{r.Size}
	if to == nil {
		return step
	}
	if connect.KindOf(to) == connect.KindDecimal {
		return decimal(step, to)
	}
	return accept(step, to, connect.KindBytes)
}

func (p *planner) enum(w, r *schema.Schema, to *connect.Schema, path string) (decoder, error) {
	if w.Name != r.Name && !sameName(w, r) {
		return nil, cannot(path, "%s cannot be read as %s", typeName(w), typeName(r))
	}
	if to != nil && connect.KindOf(to) != connect.KindString {
		return nil, cannot(path, "%s is not read as %s", typeName(r), to)
	}
	s := &enumStep{names: w.Symbols, symbols: make([]connect.Value, len(w.Symbols))}
	known := make(map[string]bool, len(r.Symbols))
	for _, symbol := range r.Symbols {
		known[symbol] = true
	}
	readable := 0
	for i, symbol := range w.Symbols {
		switch {
		case known[symbol]:
			s.symbols[i] = connect.String(symbol)
		case r.Default != nil:
			s.symbols[i] = connect.String(r.Default.Text)
		default:
			continue
		}
		readable++
	}
	if readable == 0 && len(w.Symbols) > 0 {
		return nil, cannot(path, "the reader's %s has none of the writer's symbols, and no default", typeName(r))
	}
	return s, nil
}
