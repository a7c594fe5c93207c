// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"fmt"
	"slices"

	"github.com/expr-lang/expr/ast"

	"github.com/connectd/connectd/connect"
)

// maxTouched is how many bytes one evaluation may search, compare or refer to in loops and through variables. These can use a
// large value any number of times without taking steps or memory. Other expressions are not metered.
const maxTouched = 512 << 20

var errTouched = fmt.Errorf("the expression works on more than %d MiB of values", maxTouched>>20)

// meter says what a value costs.
type meter uint8

const (
	free     meter = iota
	byLength       // of a text; other values are free
	bySize         // with all its parts
)

// compile compiles a node, with a meter if it needs one.
func (c *compiler) compile(n ast.Node) (compiled, error) {
	if len(c.loops) > 0 {
		c.meterOperands(n)
	}
	out, err := c.node(n)
	how := c.meters[n]
	if repeats := len(c.loops) > 0 || len(c.vars) > 0; isMapLoop(n) || repeats && (out.typ == listType || out.typ == mapType) {
		how = bySize
	}
	if err != nil || how == free || out.typ == numberType || out.typ == boolType {
		return out, err
	}
	eval, at := out.eval, c.positionOf(n)
	out.eval = func(e *Env) (connect.Value, error) {
		v, err := eval(e)
		if how == bySize {
			e.touched += connect.SizeOf(v, maxTouched-e.touched)
		} else if hasBytes(v) {
			e.touched += v.Len()
		}
		if err == nil && e.touched > maxTouched {
			err = at.fail(errTouched)
		}
		return v, err
	}
	return out, nil
}

func isMapLoop(n ast.Node) bool {
	call, ok := n.(*ast.BuiltinNode)
	return ok && call.Name == "map"
}

// cheapOperators take the same time for all operands, or pay for their results.
var cheapOperators = []string{"+", "-", "*", "/", "%", "**", "^", "..", "??", "&&", "||", "and", "or"}

// meterOperands notes the operands on whose size the work of a node depends.
func (c *compiler) meterOperands(n ast.Node) {
	var operands []ast.Node
	how := byLength
	switch n := n.(type) {
	case *ast.BinaryNode:
		if !slices.Contains(cheapOperators, n.Operator) {
			operands, how = []ast.Node{n.Left, n.Right}, bySize
		}
	case *ast.BuiltinNode:
		operands = n.Arguments
	case *ast.CallNode:
		operands = n.Arguments
	case *ast.SliceNode:
		operands = []ast.Node{n.Node}
	}
	if c.meters == nil {
		c.meters = map[ast.Node]meter{}
	}
	for _, operand := range operands {
		c.meters[operand] = how
	}
}
