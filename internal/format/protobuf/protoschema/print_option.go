// SPDX-License-Identifier: Apache-2.0

package protoschema

import "strings"

var escaper = strings.NewReplacer("\a", `\a`, "\b", `\b`, "\f", `\f`, "\n", `\n`, "\r", `\r`, "\t", `\t`, "\v", `\v`, `\`, `\\`, `'`, `\'`, `"`, `\"`)

// inBrackets returns options with a blank before them, or "" for none.
func inBrackets(options []*Option) string {
	if len(options) == 0 {
		return ""
	}
	texts := make([]string, len(options))
	for i, o := range options {
		texts[i] = o.text()
	}
	return " " + listed(texts)
}

// listed returns one element on the same line, and more on lines of their own.
func listed(texts []string) string {
	if len(texts) == 1 {
		return "[" + texts[0] + "]"
	}
	return "[\n" + separated(texts) + "]"
}

func separated(texts []string) string {
	var b strings.Builder
	for i, text := range texts {
		if i < len(texts)-1 {
			text += ","
		}
		indent(&b, text)
	}
	return b.String()
}

func (o *Option) text() string {
	name := o.Name
	if o.Custom {
		name = "(" + name + ")"
	}
	switch o.Value.Kind {
	case Nested:
		return name + "." + o.Value.Nested.text()
	case List:
		var texts []string
		for i := range o.Value.List {
			texts = append(texts, o.Value.List[i].text())
		}
		return name + " = " + listed(texts)
	}
	return name + " = " + o.Value.text()
}

func (v *Value) text() string {
	var texts []string
	switch v.Kind {
	case String:
		return `"` + escaper.Replace(v.Text) + `"`
	case Map:
		for i := range v.Entries {
			texts = append(texts, v.Entries[i].Key+": "+v.Entries[i].Value.text())
		}
		return "{\n" + separated(texts) + "}"
	case List:
		for i := range v.List {
			texts = append(texts, v.List[i].text())
		}
		return "[\n" + separated(texts) + "]"
	}
	return v.Text
}
