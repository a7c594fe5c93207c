// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/connectd/connectd/connect"
	connectjson "github.com/connectd/connectd/internal/format/json"
)

// minContent is the length in bytes from which on a value of a record is hidden anywhere in an error. Shorter
// ones also occur within words, and are hidden only if the error quotes them.
const minContent = 4

// quotation matches quoted text in an error, and text in parentheses.
var quotation = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\([^()]*\)`)

// longNumber matches a number in an error that is not part of a name.
var longNumber = regexp.MustCompile(`(^|\s)[-+]?\d[\d.]{3,}`)

// sqlName matches the name of a table, column or index in SQL, as in the advice of an error.
var sqlName = regexp.MustCompile(`"(?:[^"\n]|"")+"\."(?:[^"\n]|"")+"|\b(?:USING INDEX|column) "(?:[^"\n]|"")+"`)

// computed is an error that quotes a value which was computed from a record, and is therefore not found in it.
type computed interface{ Value() string }

// withoutContent returns the text of an error with [hidden] instead of content of the record. Converters,
// transforms and connectors quote the value that they refuse. This keeps content out of logs as far as it can be found;
// users who must not see any get WithoutReason.
//
// The names of topics, tables and schemas are not hidden, although change events have them in their values too:
// the advice in an error would be useless without them.
func withoutContent(err error, r *connect.Record, o *origin) string {
	content := contentOf(r, o)
	if c := computed(nil); errors.As(err, &c) && c.Value() != "" {
		content = append(content, []byte(c.Value()))
	}
	return withoutAll(err.Error(), appendRecordNames(nil, r, o.changed, o.failed), content)
}

// withoutAll returns text with [hidden] instead of content, except for names and for the literals of JSON.
func withoutAll(text string, names []string, content [][]byte) string {
	names = append(slices.Clip(names), "null", "true", "false")
	content = slices.DeleteFunc(content, func(c []byte) bool { return isName(names, string(c)) })
	text = replaceOutside(text, names, quotation.FindAllStringIndex(text, -1), func(q string) string {
		inner := q[1 : len(q)-1]
		if plain, err := strconv.Unquote(q); err == nil {
			inner = plain
		}
		inner = strings.TrimSuffix(inner, "…")
		if !isName(names, inner) && slices.ContainsFunc(content, func(c []byte) bool { return inner != "" && (q[0] == '"' && quoted(c, inner) || string(c) == inner) }) {
			return q[:1] + connect.Hidden + q[len(q)-1:]
		}
		return q
	})
	for _, c := range content {
		if len(c) >= minContent && len(c) <= len(text) {
			text = replaceOutside(text, names, occurrences(text, string(c)), func(string) string { return connect.Hidden })
		}
	}
	return longNumber.ReplaceAllStringFunc(text, func(match string) string {
		number := strings.TrimRight(strings.TrimSpace(match), ".")
		if slices.ContainsFunc(content, func(c []byte) bool { return bytes.Contains(c, []byte(number)) }) {
			return strings.Replace(match, number, connect.Hidden, 1)
		}
		return match
	})
}

// replaceOutside replaces ranges of a text, which are in order, unless they are within a name.
func replaceOutside(text string, names []string, ranges [][]int, replace func(string) string) string {
	if len(ranges) == 0 {
		return text
	}
	named := make([]bool, len(text))
	kept := sqlName.FindAllStringIndex(text, -1)
	for _, name := range names {
		kept = append(kept, occurrences(text, name)...)
	}
	for _, at := range kept {
		for i := at[0]; i < at[1]; i++ {
			named[i] = true
		}
	}
	var out strings.Builder
	end := 0
	for _, at := range ranges {
		if slices.Contains(named[at[0]:at[1]], false) {
			out.WriteString(text[end:at[0]] + replace(text[at[0]:at[1]]))
			end = at[1]
		}
	}
	return out.String() + text[end:]
}

// occurrences returns the ranges of a part in a text.
func occurrences(text, part string) (out [][]int) {
	for end := 0; part != ""; {
		i := strings.Index(text[end:], part)
		if i < 0 {
			break
		}
		end += i + len(part)
		out = append(out, []int{end - len(part), end})
	}
	return out
}

// fieldName matches what follows the name of a field in JSON.
var fieldName = regexp.MustCompile(`^"\s*:`)

// quoted reports whether text, which an error quotes, is part of the content c. If c is invalid JSON, the name of
// a field is not content, unless it occurs as a value too.
func quoted(c []byte, text string) bool {
	for {
		before, after, found := bytes.Cut(c, []byte(text))
		if !found {
			return false
		}
		if !bytes.HasSuffix(before, []byte(`"`)) || !fieldName.Match(after) {
			return true
		}
		c = after
	}
}

// contentOf returns the strings, bytes and numbers in key, value and headers, without the names of fields. It
// includes the bytes of a key or value that could not be converted.
func contentOf(r *connect.Record, o *origin) [][]byte {
	var all [][]byte
	for _, x := range []*connect.Record{r, o.changed, o.failed} {
		if x == nil {
			continue
		}
		all = appendContent(appendContent(all, x.Key), x.Value)
		for i := range x.Headers {
			all = appendContent(all, x.Headers[i].Value)
		}
	}
	if r.Key.IsNull() && len(o.rawKey) > 0 {
		all = append(all, o.rawKey)
	}
	if r.Value.IsNull() && len(o.rawValue) > 0 {
		all = append(all, o.rawValue)
	}
	return all
}

// appendRecordNames appends the topics and the schema names of records, which may be nil.
func appendRecordNames(all []string, records ...*connect.Record) []string {
	for _, r := range records {
		if r != nil {
			all = append(appendNames(appendNames(all, r.Key), r.Value), r.Topic)
		}
	}
	return all
}

// appendNames appends the schema names of v and of the values in it.
func appendNames(all []string, v connect.Value) []string {
	if v.Kind() != connect.KindStruct {
		return all
	}
	all = append(all, v.Struct().Schema.Name())
	for _, e := range v.Struct().Values {
		all = appendNames(all, e)
	}
	return all
}

// isName reports whether s is one of the names, or one or more complete parts of a name.
func isName(names []string, s string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return s != "" && strings.Contains("."+name+".", "."+s+".")
	})
}

func appendContent(all [][]byte, v connect.Value) [][]byte {
	switch v.Kind() {
	case connect.KindNull, connect.KindBool:
	case connect.KindString, connect.KindBytes:
		if len(v.Bytes()) > 0 {
			all = append(all, v.Bytes())
		}
	case connect.KindArray:
		for _, e := range v.Array() {
			all = appendContent(all, e)
		}
	case connect.KindMap:
		for _, e := range v.Map() {
			all = appendContent(all, e.Value)
		}
	case connect.KindStruct:
		for _, e := range v.Struct().Values {
			all = appendContent(all, e)
		}
	default:
		all = append(all, connectjson.Append(nil, v))
	}
	return all
}
