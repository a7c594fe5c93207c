// SPDX-License-Identifier: Apache-2.0

package protoschema

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/bufbuild/protocompile/ast"
)

// standIns are the names that replace parts of a text, with what they stand for: a word or a string as it was written, the
// head of a Field, rangesHead, or bareList.
//
// Registries hold texts that protoc and the library refuse, and records have been written with them:
//
//   - words that are no identifiers or numbers, such as the package my-server.public, or the values a.b and +1
//   - a label on a map or in a oneof, a group without one, any type as the key of a map, negative numbers of fields
//   - names and numbers in one reserved statement
//   - a list as the value of an option, or within a list
//   - a zero byte in a string, which is what the canonical form makes of a valid "\0"
//
// Such a text is parsed once more with stand-ins for these, and the converter puts the originals back.
type standIns map[string]any

// rangesHead is a reserved or extensions statement without its options.
type rangesHead struct {
	reserved bool
	list     []Range
}

// bareList is the only key of a message literal around a list.
type bareList struct{}

const (
	standInPrefix = "_standIn"
	aName         = `[A-Za-z_]\w*`
	aWord         = `[\w.+-]+`
	aString       = `"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'`
	aRange        = `(` + aString + `)|(` + aWord + `)(?:\s+to\s+(` + aWord + `))?`
)

var (
	identifier = regexp.MustCompile(`^` + aName + `$`)
	nextToken  = regexp.MustCompile(`(?s)^(?:(` + aString + `)|(` + aWord + `)|["'].*|.)`)
	oneRange   = regexp.MustCompile(aRange)

	fieldHead    = regexp.MustCompile(`^(?:(required|optional|repeated)\s+)?(?:map\s*<\s*(` + aWord + `)\s*,\s*(` + aWord + `)\s*>|(` + aWord + `)\s)\s*(` + aName + `)\s*=\s*(` + aWord + `)`)
	constantHead = regexp.MustCompile(`^(` + aWord + `)\s*=\s*(` + aWord + `)`)
	rangesStart  = regexp.MustCompile(`^(reserved|extensions)\b\s*((?:` + aRange + `)(?:\s*,\s*(?:` + aRange + `))*)`)
)

// keywords are the blocks that have fields, with the words that cannot be the type of a field without a label there.
var keywords = map[string][]string{
	"message": {"required", "optional", "repeated", "option", "message", "enum", "extend", "oneof", "reserved", "extensions"},
	"oneof":   {"required", "optional", "repeated", "option"},
	"group":   {"required", "optional", "repeated"},
	"extend":  {"required", "optional", "repeated"},
}

func (s standIns) add(original any) string {
	name := standInPrefix + strconv.Itoa(len(s))
	s[name] = original
	return name
}

// original returns the word or the string that a token stands for, or else the token.
func (s standIns) original(token string) string {
	if original, ok := s[strings.Trim(token, `"`)].(string); ok {
		return original
	}
	return token
}

// withStandIns returns a text without comments in a form that the library accepts, unless it has other faults.
func withStandIns(text string) (string, standIns) {
	s := standIns{}
	var out strings.Builder
	open := []string{"file"} // the keywords of the blocks, and the brackets of the values, around the token
	keyword, last := "", ""  // the first token of the statement, and the token before this one
	for text = strings.TrimSpace(text); text != ""; text = strings.TrimSpace(text) {
		within := open[len(open)-1]
		inValue := !identifier.MatchString(within)
		if keyword == "" {
			if head, length := s.head(text, within); length > 0 {
				out.WriteString(head)
				text, keyword, last = text[length:], "group", "" // no other field has a block
				continue
			}
		}
		m := nextToken.FindStringSubmatch(text)
		token, written := m[0], m[0]
		text = text[len(token):]
		switch {
		case m[1] != "":
			written = `"` + s.add(token) + `"`
		case m[2] != "" && last == ")" && token[0] == '.':
			written = "." + s.add(token[1:])
		case m[2] != "" && (!identifier.MatchString(token) || strings.HasPrefix(token, standInPrefix) || token == "stream" && strings.HasPrefix(text, ")")):
			written = s.add(token)
		case token == ";" && keyword == "":
			continue
		case token == "{" && !inValue && last != "=":
			open = append(open, keyword)
		case token == "[" && (last == "=" || within == ":[" || within == "=["):
			open, written = append(open, "=["), "{"+s.add(bareList{})+":["
		case token == "[" && last == ":":
			open = append(open, ":[")
		case token == "{" || token == "[":
			open = append(open, token)
		case (token == "}" || token == "]") && len(open) > 1:
			if open = open[:len(open)-1]; within == "=[" {
				written = "]}"
			}
		}
		out.WriteString(written + " ")
		if !inValue && (token == ";" || token == "}" || token == "{" && last != "=") {
			keyword = ""
		} else if keyword == "" {
			keyword = token
		}
		last = token
	}
	return out.String(), s
}

// head returns a stand-in for a field, a constant or ranges at the start of a text, up to the options, and the length of
// what it replaces. That is 0 for all other statements.
func (s standIns) head(text, within string) (standIn string, length int) {
	valid := true
	integer := func(word string) int {
		n, err := strconv.ParseInt(word, 0, 32)
		valid = valid && err == nil
		return int(n)
	}
	if m := rangesStart.FindStringSubmatch(text); m != nil && (within == "message" || within == "enum" && m[1] == "reserved") {
		head := rangesHead{reserved: m[1] == "reserved"}
		for _, part := range oneRange.FindAllStringSubmatch(m[2], -1) {
			var r Range
			switch name, from, to := part[1], part[2], part[3]; {
			case name != "":
				name, ok := unquote(name)
				r.Name, valid = name, valid && ok
			case to == "":
				r = Range{From: integer(from), To: integer(from)}
			case to == "max":
				r = Range{From: integer(from), To: maxTag}
			default:
				r = Range{From: integer(from), To: integer(to)}
			}
			head.list = append(head.list, r)
		}
		if standIn, length = s.add(head)+"=1", len(m[0]); within == "message" {
			standIn = "bool " + standIn // as a field or a constant, it can have options
		}
	} else if m := constantHead.FindStringSubmatch(text); m != nil && within == "enum" {
		standIn, length = s.add(m[1])+"="+strconv.Itoa(integer(m[2])), len(m[0])
	} else if m := fieldHead.FindStringSubmatch(text); m != nil && keywords[within] != nil && (m[1] != "" || !slices.Contains(keywords[within], m[4])) {
		head, kind := Field{Label: m[1], Type: m[4], Name: m[5], Tag: integer(m[6])}, "bool "
		if m[2] != "" {
			head.Type = "map<" + m[2] + ", " + m[3] + ">"
		} else if head.Type == "group" {
			if head.Type, kind = "", "group "; within != "oneof" {
				kind = "optional group "
			}
		}
		standIn, length = kind+s.add(head)+"=1", len(m[0])
	}
	if !valid {
		return "", 0
	}
	return standIn + " ", length
}

// addRanges adds the ranges to t that a field or a constant stands for, and reports whether it does.
func (c *converter) addRanges(t *Type, n ast.Node) bool {
	var name string
	var options *ast.CompactOptionsNode
	switch n := n.(type) {
	case *ast.FieldNode:
		name, options = n.Name.Val, n.Options
	case *ast.EnumValueNode:
		name, options = n.Name.Val, n.Options
	}
	head, ok := c.standIns[name].(rangesHead)
	if ok && head.reserved {
		t.Reserved = append(t.Reserved, &Ranges{head.list, c.options(options)})
	} else if ok {
		t.Extensions = append(t.Extensions, &Ranges{head.list, c.options(options)})
	}
	return ok
}
