// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"fmt"
	"slices"

	"github.com/expr-lang/expr/ast"

	"github.com/connectd/connectd/connect"
)

// function is a function of the language. least and most are the numbers of its
// arguments; most -1 is any number.
type function struct {
	least, most int
	typ         static
	call        func(e *Env, args []connect.Value) (connect.Value, error)
}

// refused are functions of expr-lang whose answer is not the same twice, or that
// have no meaning here.
var refused = map[string]string{
	"now":      "its answer differs each time, so a replay would differ: use timestamp, the time of the record",
	"timezone": "name the time zone in date(text, layout, zone) instead, or write t.In(timezone(zone)).Hour()",
}

// lookFunction finds a function by name in the tables.
func lookFunction(name string) (function, bool) {
	for _, table := range tables {
		if f, ok := table[name]; ok {
			return f, true
		}
	}
	return function{}, false
}

var tables = []map[string]function{textFunctions, numberFunctions, listFunctions, mapFunctions, conversions, timeFunctions}

func functionNames() []string {
	var all []string
	for _, table := range tables {
		for name := range table {
			all = append(all, name)
		}
	}
	for name := range loopTypes {
		all = append(all, name)
	}
	slices.Sort(all)
	return all
}

func (c *compiler) callNode(n *ast.CallNode) (compiled, error) {
	switch callee := n.Callee.(type) {
	case *ast.IdentifierNode:
		return c.call(n, callee.Value, n.Arguments)
	case *ast.MemberNode:
		return c.method(n, callee)
	}
	return compiled{}, c.errorf(n, "only functions can be called")
}

func (c *compiler) call(n ast.Node, name string, nodes []ast.Node) (compiled, error) {
	if why, ok := refused[name]; ok {
		return compiled{}, c.errorf(n, "%s() is refused: %s", name, why)
	}
	if typ, ok := loopTypes[name]; ok && (len(nodes) > 1 || typ.bare == "") {
		return c.loop(n, name, nodes)
	}
	f, ok := lookFunction(name)
	if !ok {
		return compiled{}, c.unknownFunction(n, name)
	}
	if len(nodes) < f.least || f.most >= 0 && len(nodes) > f.most {
		return compiled{}, c.errorf(n, "%s() takes %s, this has %d", name, f.arity(), len(nodes))
	}
	parts, isConstant, err := c.all(nodes)
	if err != nil {
		return compiled{}, err
	}
	at := c.positionOf(n)
	return c.fold(compiled{typ: f.typ, eval: func(e *Env) (connect.Value, error) {
		return invoke(e, f.call, parts, name, at)
	}}, isConstant)
}

// invoke works out the arguments on the stack of the Env and calls the function.
func invoke(e *Env, call func(*Env, []connect.Value) (connect.Value, error), parts []compiled, name string, at *position) (connect.Value, error) {
	base := len(e.args)
	for i := range parts {
		v, err := parts[i].eval(e)
		if err != nil {
			return v, err
		}
		e.args = append(e.args, v)
	}
	v, err := call(e, e.args[base:])
	e.args = e.args[:base]
	if err != nil {
		return v, at.fail(fmt.Errorf("%s(): %w", name, err))
	}
	return v, nil
}

func (f *function) arity() string {
	switch {
	case f.most < 0:
		return fmt.Sprintf("%d arguments or more", f.least)
	case f.least == f.most && f.least == 1:
		return "1 argument"
	case f.least == f.most:
		return fmt.Sprintf("%d arguments", f.least)
	}
	return fmt.Sprintf("%d to %d arguments", f.least, f.most)
}

func (c *compiler) unknownFunction(n ast.Node, name string) error {
	if near := connect.Nearest(name, functionNames()); near != "" {
		return c.errorf(n, "unknown function %s(): did you mean %s()?", name, near)
	}
	return c.errorf(n, "unknown function %s()", name)
}

func (c *compiler) unknownMethod(n *ast.CallNode, name string) error {
	_, isFunction := lookFunction(name)
	switch near := connect.Nearest(name, methodNames()); {
	case name == "In":
		return c.errorf(n, "a timestamp does not keep a time zone: call a method at once, as in t.In(timezone(zone)).Hour()")
	case isFunction:
		return c.errorf(n, "unknown method %s: write %s(x), or x | %s()", name, name, name)
	case name == "matches" && len(n.Arguments) == 1:
		return c.errorf(n, "matches() needs its pattern in quotes: write text matches pattern for any other")
	case scriptOperators[name] != "" || slices.Contains(scriptGetters, name):
		return c.errorf(n, "%s() takes 1 argument, this has %d", name, len(n.Arguments))
	case scriptFunctions[name] != "":
		return c.errorf(n, "%s() takes no arguments, this has %d", name, len(n.Arguments))
	case near != "":
		return c.errorf(n, "unknown method %s: did you mean %s?", name, near)
	}
	return c.errorf(n, "unknown method %s: most things are functions here, as in upper(x)", name)
}

// method compiles a method call that scriptWords has not replaced: timestamps and durations have some.
func (c *compiler) method(n *ast.CallNode, callee *ast.MemberNode) (compiled, error) {
	name, ok := callee.Property.(*ast.StringNode)
	if !ok {
		return compiled{}, c.errorf(n, "only functions can be called")
	}
	m, ok := methods[name.Value]
	if !ok {
		return compiled{}, c.unknownMethod(n, name.Value)
	}
	if len(n.Arguments) != m.least {
		return compiled{}, c.errorf(n, "%s() takes %d arguments, this has %d", name.Value, m.least, len(n.Arguments))
	}
	receiver, zone := inZone(callee.Node)
	parts, isConstant, err := c.all(slices.Concat([]ast.Node{receiver}, n.Arguments, zone))
	if err != nil {
		return compiled{}, err
	}
	at := c.positionOf(n)
	return c.fold(compiled{typ: m.typ, eval: func(e *Env) (connect.Value, error) {
		return invoke(e, m.call, parts, name.Value, at)
	}}, isConstant)
}

// inZone splits t.In(timezone(zone)) into t and the zone. Any other node has no zone.
func inZone(n ast.Node) (receiver ast.Node, zone []ast.Node) {
	call, ok := n.(*ast.CallNode)
	if !ok || len(call.Arguments) != 1 {
		return n, nil
	}
	callee, isMethod := call.Callee.(*ast.MemberNode)
	arg, isBuiltin := call.Arguments[0].(*ast.BuiltinNode)
	if !isMethod || !isBuiltin || arg.Name != "timezone" || len(arg.Arguments) != 1 {
		return n, nil
	}
	if name, ok := callee.Property.(*ast.StringNode); !ok || name.Value != "In" {
		return n, nil
	}
	return callee.Node, arg.Arguments
}
