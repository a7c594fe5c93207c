// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"
)

// strictEquality writes the operators === and !== of JavaScript as == and !=. Everything
// stays at its column.
func strictEquality(source string) string {
	if !strings.Contains(source, "==") {
		return source
	}
	tokens, err := lexer.Lex(file.NewSource(source))
	if err != nil {
		return source // the parser finds the same
	}
	text := []rune(source)
	for i := 1; i < len(tokens); i++ {
		last, t := tokens[i-1], tokens[i]
		if t.Is(lexer.Operator, "=") && last.Is(lexer.Operator, "==", "!=") && last.To == t.From {
			text[t.From] = ' '
		}
	}
	return string(text)
}

// Methods of Java's texts, lists and structs, as conditions in Groovy and JavaScript use
// them, and what they are here: functions of the receiver alone, and operators between it
// and the argument. The getters are those of a Struct.
var (
	scriptFunctions = map[string]string{
		"size": "len", "length": "len", "toLowerCase": "lower", "toUpperCase": "upper", "trim": "trim", "toString": "string",
	}
	scriptOperators = map[string]string{
		"startsWith": "startsWith", "endsWith": "endsWith", "contains": "contains", "includes": "contains", "equals": "==", "matches": "matches",
	}
	scriptGetters = []string{
		"get", "getString", "getInt8", "getInt16", "getInt32", "getInt64", "getFloat32", "getFloat64", "getBoolean", "getBytes", "getStruct",
		"getArray", "getMap", "getWithoutDefault",
	}
)

// scriptWords replaces the null and the methods of Groovy and JavaScript by what they are in
// this language.
type scriptWords struct{}

// Visit implements ast.Visitor.
func (scriptWords) Visit(n *ast.Node) {
	switch of := (*n).(type) {
	case *ast.IdentifierNode:
		if of.Value == "null" {
			ast.Patch(n, &ast.NilNode{})
		}
	case *ast.CallNode:
		if callee, ok := of.Callee.(*ast.MemberNode); ok {
			if same := scriptMethod(callee, of.Arguments); same != nil {
				ast.Patch(n, same)
			}
		}
	}
}

// scriptMethod is what a call of a method is here; nil if it is none of them.
func scriptMethod(callee *ast.MemberNode, args []ast.Node) ast.Node {
	property, _ := callee.Property.(*ast.StringNode)
	if property == nil || len(args) > 1 {
		return nil
	}
	name, on := property.Value, callee.Node
	if len(args) == 0 {
		if function := scriptFunctions[name]; function != "" {
			return &ast.BuiltinNode{Name: function, Arguments: []ast.Node{on}}
		}
		return nil
	}
	if slices.Contains(scriptGetters, name) {
		return &ast.MemberNode{Node: on, Property: args[0]}
	}
	operator, arg := scriptOperators[name], args[0]
	text, isText := arg.(*ast.StringNode)
	_, isList := on.(*ast.ArrayNode)
	switch {
	case operator == "":
		return nil
	case operator == "contains" && isList:
		return &ast.BinaryNode{Operator: "in", Left: arg, Right: on}
	case operator == "matches" && !isText:
		return nil
	case operator == "matches": // in Java all of the text has to match
		arg = &ast.StringNode{Value: "^(?:" + text.Value + ")$"}
	}
	return &ast.BinaryNode{Operator: operator, Left: on, Right: arg}
}
