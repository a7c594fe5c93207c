// SPDX-License-Identifier: Apache-2.0

package format

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/budget"
	"github.com/connectd/connectd/internal/java/javanum"
)

// typed is a value with its guessed schema; both are zero for null.
type typed struct {
	schema *connect.Schema
	value  connect.Value
}

var (
	errNotComposite = errors.New("not a list or a map")
	errTooDeep      = errors.New("nests too deeply")
)

// maxDepth limits the nesting of lists and maps in a header.
const maxDepth = 1000

// headerParser guesses the type of a text like Values.parseString of Kafka Connect 4.3, with one
// difference: a text is only a number, a date or a word such as true if it would be written as the
// same text. Kafka Connect reads 0012 as 12, and only the first number of 1::2 and 1,2.
type headerParser struct {
	tokens
	depth  int
	budget budget.Budget
}

// parseHeader returns the guessed schema and value. Lists and maps whose elements
// have no common type have no schema. The only error is errTooDeep.
func parseHeader(text string) (*connect.Schema, connect.Value, error) {
	if text == "" {
		return connect.StringSchema, connect.String(""), nil
	}
	p := headerParser{tokens: tokens{text: text}}
	t, err := p.parse(false)
	if p.budget.Err() != nil {
		err = errTooDeep
	}
	return t.schema, t.value, err
}

// parse parses one value. embedded is false for the whole text, which is a string if it is nothing
// else.
func (p *headerParser) parse(embedded bool) (typed, error) {
	if !p.more() {
		return typed{}, nil
	}
	if embedded && p.accept(`"`) {
		return p.quoted(), nil
	}
	switch {
	case p.literal("null", embedded):
		return typed{}, nil
	case p.literal("true", embedded):
		return typed{connect.BooleanSchema, connect.Bool(true)}, nil
	case p.literal("false", embedded):
		return typed{connect.BooleanSchema, connect.Bool(false)}, nil
	}
	start := p.mark()
	t, err := p.composite()
	if !errors.Is(err, errNotComposite) {
		return t, err
	}
	p.rewind(start)
	if !embedded {
		return whole(p.text), nil
	}
	token := p.take()
	if blank(token) {
		return typed{connect.StringSchema, connect.String(token)}, nil
	}
	return p.element(trim(token))
}

// whole parses a text that is neither a list nor a map.
func whole(text string) typed {
	if t, ok := canonicalISO(text); ok {
		return t
	}
	if t, ok := parseNumber(text); ok {
		return t
	}
	return typed{connect.StringSchema, connect.String(text)}
}

// literal consumes a word if it is the whole text or the whole element.
func (p *headerParser) literal(word string, embedded bool) bool {
	if !embedded {
		return p.text == word
	}
	start := p.mark()
	if p.accept(word) {
		return true
	}
	p.rewind(start)
	return false
}

// composite parses a list or a map; errNotComposite means that it is neither.
func (p *headerParser) composite() (typed, error) {
	if p.depth++; p.depth > maxDepth {
		return typed{}, errTooDeep
	}
	defer func() { p.depth-- }()
	if p.accept("[") {
		return p.list()
	}
	if p.accept("{") {
		return p.mapping()
	}
	return typed{}, errNotComposite
}

// quoted parses up to the closing quote. The content can be a date or a time; otherwise it is a
// string.
func (p *headerParser) quoted() typed {
	var b strings.Builder
	for p.more() && !p.accept(`"`) {
		b.WriteString(p.take())
	}
	if t, ok := canonicalISO(b.String()); ok {
		return t
	}
	return typed{connect.StringSchema, connect.String(b.String())}
}

// element parses an unquoted scalar in a list or a map. A time consists of five tokens, since
// colons are delimiters.
func (p *headerParser) element(token string) (typed, error) {
	start := p.mark()
	if rest, ok := p.takeN(4); ok {
		if t, ok := canonicalISO(token + rest); ok {
			return t, nil
		}
	}
	p.rewind(start)
	if t, ok := canonicalISO(token); ok {
		return t, nil
	}
	if t, ok := parseNumber(token); ok {
		return t, nil
	}
	return typed{}, errNotComposite
}

// canonicalISO is parseISO for texts that would be written identically.
func canonicalISO(text string) (typed, bool) {
	if text == "" || text[0] < '0' || text[0] > '9' {
		return typed{}, false
	}
	t, ok := parseISO(text)
	return t, ok && string(appendISO(nil, t.value)) == text
}

// parseNumber returns the smallest type that would be written as the same text: an integer,
// float32, float64, or a decimal for integers beyond 64 bits.
func parseNumber(text string) (typed, bool) {
	if text == "" || text[0] != '-' && (text[0] < '0' || text[0] > '9') {
		return typed{}, false
	}
	d, err := connect.ParseDecimal(text)
	if err != nil {
		return typed{}, false
	}
	if n, ok := exactInt(d); ok && strconv.FormatInt(n, 10) == text {
		return smallest(n), true
	}
	if f := toFloat32(d); d.Scale != 0 && string(javanum.AppendFloat(nil, f)) == text {
		return typed{connect.Float32Schema, connect.Float32(f)}, true
	}
	if f := d.Float(); d.Scale != 0 && string(javanum.AppendDouble(nil, f)) == text {
		return typed{connect.Float64Schema, connect.Float64(f)}, true
	}
	if d.Scale != 0 || string(javanum.AppendDecimal(nil, d)) != text {
		return typed{}, false
	}
	return typed{connect.DecimalSchema(0).MustBuild(), connect.DecimalValue(d)}, true
}

func smallest(n int64) typed {
	switch {
	case n == int64(int8(n)):
		return typed{connect.Int8Schema, connect.Int8(int8(n))}
	case n == int64(int16(n)):
		return typed{connect.Int16Schema, connect.Int16(int16(n))}
	case n == int64(int32(n)):
		return typed{connect.Int32Schema, connect.Int32(int32(n))}
	default:
		return typed{connect.Int64Schema, connect.Int64(n)}
	}
}

// tokens splits a header at its delimiters, with one token of lookahead.
type tokens struct {
	text string
	pos  int    // after the lookahead
	next string // the lookahead, if held is set
	held bool
	prev string
}

// mark returns the position of the next token, for rewind.
func (t *tokens) mark() int {
	if t.held {
		return t.pos - len(t.next)
	}
	return t.pos
}

func (t *tokens) rewind(pos int) { t.pos, t.held, t.prev = pos, false, "" }

func (t *tokens) more() bool { return t.held || t.pos < len(t.text) }

func (t *tokens) take() string {
	if t.held {
		t.prev, t.held = t.next, false
	} else {
		t.prev = t.scan()
	}
	return t.prev
}

// takeN returns the text of the next n tokens, or consumes nothing if there are fewer.
func (t *tokens) takeN(n int) (string, bool) {
	start := t.mark()
	for range n {
		if !t.more() {
			t.rewind(start)
			return "", false
		}
		t.take()
	}
	return t.text[start:t.pos], true
}

// scan returns the next delimiter, or the text before it. An escaped delimiter is text.
func (t *tokens) scan() string {
	start, escaped := t.pos, false
	for ; t.pos < len(t.text); t.pos++ {
		switch t.text[t.pos] {
		case '\\':
			escaped = !escaped
		case ':', ',', '{', '}', '[', ']', '"':
			if !escaped {
				if start == t.pos {
					t.pos++
				}
				return t.text[start:t.pos]
			}
			escaped = false
		default:
			escaped = false
		}
	}
	return t.text[start:]
}

// accept consumes the next token if it equals want, ignoring surrounding blanks. Blank tokens
// before it are skipped.
func (t *tokens) accept(want string) bool {
	if !t.held {
		if t.pos >= len(t.text) {
			return false
		}
		t.next, t.held = t.scan(), true
	}
	for blank(t.next) && t.pos < len(t.text) {
		t.next = t.scan()
	}
	if trim(t.next) != want {
		return false
	}
	t.held = false
	return true
}

// trim removes blanks and controls at both ends, as Java's String.trim.
func trim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }

func blank(s string) bool { return trim(s) == "" }

// parseISO parses 2006-01-02, 15:04:05.000Z or 2006-01-02T15:04:05.000Z. Like Kafka Connect it is
// lenient: fields may be short or out of range, trailing text is ignored, and only the length of
// the text determines the format.
func parseISO(text string) (typed, bool) {
	text = strings.ReplaceAll(text, `\:`, ":")
	switch len(text) {
	case len("15:04:05.000Z"):
		if t, ok := lenient(text, "::.Z"); ok {
			ms := t[0]*3_600_000 + t[1]*60_000 + t[2]*1000 + t[3]
			return typed{connect.TimeSchema, connect.Time(int32(ms))}, true
		}
	case len("2006-01-02"):
		if t, ok := lenient(text, "--$"); ok {
			ms := date(t).UnixMilli()
			return typed{connect.DateSchema, connect.Date(int32(ms / millisPerDay))}, true
		}
	case len("2006-01-02T15:04:05.000Z"):
		if t, ok := lenient(text, "--T::.Z"); ok {
			ms := date(t).UnixMilli() + t[3]*3_600_000 + t[4]*60_000 + t[5]*1000 + t[6]
			return typed{connect.TimestampSchema, connect.Timestamp(ms)}, true
		}
	}
	return typed{}, false
}

func date(t [7]int64) time.Time {
	return time.Date(int(t[0]), time.Month(t[1]), int(t[2]), 0, 0, 0, 0, time.UTC)
}

// lenient parses one number before each of the separators; $ is the end of the format, after which
// any text is allowed.
func lenient(text, separators string) ([7]int64, bool) {
	var out [7]int64
	for i, sep := range []byte(separators) {
		text = strings.TrimLeft(text, " \t")
		end := 0
		for end < len(text) && text[end] >= '0' && text[end] <= '9' {
			end++
		}
		n, err := strconv.ParseInt(text[:end], 10, 64)
		if err != nil {
			return out, false
		}
		out[i] = n
		text = text[end:]
		if sep == '$' {
			return out, true
		}
		if text == "" || text[0] != sep {
			return out, false
		}
		text = text[1:]
	}
	return out, true
}

// exactInt converts a decimal to an int64. ok is false if that is not exact.
func exactInt(d *connect.Decimal) (int64, bool) {
	if d.Unscaled.Sign() == 0 {
		return 0, true
	}
	digits := len(strings.TrimPrefix(d.Unscaled.String(), "-"))
	if whole := int64(digits) - int64(d.Scale); whole > 19 || whole <= 0 {
		return 0, false
	}
	text := d.String()
	if point := strings.IndexByte(text, '.'); point >= 0 {
		if strings.Trim(text[point+1:], "0") != "" {
			return 0, false
		}
		text = text[:point]
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil
}

func toFloat32(d *connect.Decimal) float32 {
	f, err := strconv.ParseFloat(string(javanum.AppendDecimal(nil, d)), 32)
	if err != nil && !math.IsInf(f, 0) {
		return float32(math.NaN())
	}
	return float32(f)
}
