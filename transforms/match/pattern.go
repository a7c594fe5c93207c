// SPDX-License-Identifier: Apache-2.0

package match

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/connectd/connectd/internal/budget"
)

// maxElements bounds the automaton: a{1000} counts as a thousand.
const maxElements = 500

// itemCost is the memory that an element or a group of the parsed pattern takes.
const itemCost = 512

// nodeKind is the kind of a node of the parsed pattern.
type nodeKind int

const (
	element  nodeKind = iota // one event for which the condition name holds
	absent                   // no event for which the condition name holds
	sequence                 // all children, one after the other
	choice                   // one of the children
	repeated                 // the only child, least to most times
)

// unlimited is the most of a{2,}.
const unlimited = -1

type node struct {
	kind        nodeKind
	name        int // of the condition
	children    []node
	least, most int
}

// parser reads a pattern such as a b? c{2,} (d|e) !f.
type parser struct {
	text   string
	at     int
	names  []string
	budget budget.Budget
}

// parsePattern reads a pattern over conditions with these names.
func parsePattern(text string, names []string) (node, error) {
	p := &parser{text: text, names: names}
	n, err := p.alternatives()
	if err == nil && p.at < len(p.text) {
		err = fmt.Errorf("column %d: unexpected %q", p.at+1, p.text[p.at])
	}
	return n, err
}

// next skips white space and returns the next byte; 0 at the end.
func (p *parser) next() byte {
	for p.at < len(p.text) && unicode.IsSpace(rune(p.text[p.at])) {
		p.at++
	}
	if p.at == len(p.text) {
		return 0
	}
	return p.text[p.at]
}

func (p *parser) alternatives() (node, error) {
	var all []node
	for {
		n, err := p.sequence()
		if err != nil {
			return n, err
		}
		all = append(all, n)
		if p.next() != '|' {
			break
		}
		p.at++
	}
	if len(all) == 1 {
		return all[0], nil
	}
	return node{kind: choice, children: all}, nil
}

func (p *parser) sequence() (node, error) {
	n := node{kind: sequence}
	for {
		switch p.next() {
		case 0, '|', ')':
			if len(n.children) == 0 {
				return n, fmt.Errorf("column %d: an element is missing", p.at+1)
			}
			return n, nil
		}
		child, err := p.item()
		if err != nil {
			return n, err
		}
		n.children = append(n.children, child)
	}
}

func (p *parser) item() (node, error) {
	if !p.budget.Spend(itemCost) || !p.budget.Enter() {
		return node{}, fmt.Errorf("column %d: %w", p.at+1, p.budget.Err())
	}
	defer p.budget.Leave()
	if p.next() == '!' {
		p.at++
		name, err := p.name()
		if err == nil && strings.IndexByte("?*+{", p.next()) >= 0 && p.next() != 0 {
			err = fmt.Errorf("column %d: what must not occur cannot be repeated", p.at+1)
		}
		return node{kind: absent, name: name}, err
	}
	var n node
	if p.next() == '(' {
		p.at++
		var err error
		if n, err = p.alternatives(); err != nil {
			return n, err
		}
		if p.next() != ')' {
			return n, fmt.Errorf("column %d: a closing bracket is missing", p.at+1)
		}
		p.at++
	} else {
		name, err := p.name()
		if err != nil {
			return n, err
		}
		n = node{kind: element, name: name}
	}
	return p.quantified(n)
}

func (p *parser) name() (int, error) {
	p.next()
	from := p.at
	for p.at < len(p.text) && (p.text[p.at] == '_' || unicode.IsLetter(rune(p.text[p.at])) || unicode.IsDigit(rune(p.text[p.at]))) {
		p.at++
	}
	name := p.text[from:p.at]
	if name == "" {
		return 0, fmt.Errorf("column %d: the name of a condition is expected", from+1)
	}
	for i, n := range p.names {
		if n == name {
			return i, nil
		}
	}
	return 0, fmt.Errorf("column %d: define has no condition %s, it has %s", from+1, name, strings.Join(p.names, ", "))
}

// quantified reads ?, *, +, {2}, {2,}, {2,5} or {,5} after an element.
func (p *parser) quantified(n node) (node, error) {
	rep := node{kind: repeated, children: []node{n}, most: unlimited}
	switch p.next() {
	case '?':
		rep.most = 1
	case '*':
	case '+':
		rep.least = 1
	case '{':
		from := p.at
		end := strings.IndexByte(p.text[from:], '}')
		if end < 0 {
			return n, fmt.Errorf("column %d: a closing brace is missing", from+1)
		}
		p.at += end
		var err error
		if rep.least, rep.most, err = bounds(p.text[from+1 : p.at]); err != nil {
			return n, fmt.Errorf("column %d: %w", from+1, err)
		}
	default:
		return n, nil
	}
	p.at++
	return rep, nil
}

var errBounds = errors.New("want {2}, {2,}, {2,5} or {,5}")

func bounds(text string) (least, most int, err error) {
	low, high, isRange := strings.Cut(text, ",")
	if low, high = strings.TrimSpace(low), strings.TrimSpace(high); low != "" || !isRange {
		if least, err = strconv.Atoi(low); err != nil || least < 0 {
			return 0, 0, errBounds
		}
	}
	switch {
	case !isRange:
		most = least
	case high == "":
		most = unlimited
	default:
		if most, err = strconv.Atoi(high); err != nil {
			return 0, 0, errBounds
		}
	}
	if most != unlimited && (most < least || most == 0) || least > maxElements || most > maxElements {
		return 0, 0, fmt.Errorf("{%s} is not a range from 0 to %d with at least one", text, maxElements)
	}
	return least, most, nil
}
