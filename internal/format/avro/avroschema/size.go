// SPDX-License-Identifier: Apache-2.0

package avroschema

import (
	"cmp"

	"github.com/connectd/connectd/internal/budget"
)

// OwnSize returns the cost of reading the names in a schema, without those in its parts.
func (s *Schema) OwnSize() int {
	n := len(s.Name) + len(s.Namespace) + textSize(s.Aliases) + textSize(s.Symbols) + budget.Compare*(len(s.Union)+len(s.Props))
	for i := range s.Fields {
		n += entrySize + len(s.Fields[i].Name) + textSize(s.Fields[i].Aliases)
	}
	return n
}

// entrySize is the cost of an entry in a list or map.
const entrySize = 16

func textSize(list []string) (n int) {
	for _, s := range list {
		n += entrySize + len(s)
	}
	return n
}

// Size returns the cost of reading or printing a value; nil-safe.
func (v *JSON) Size() int {
	if v == nil {
		return 0
	}
	n := entrySize + len(v.Text)
	for _, item := range v.Items {
		n += item.Size()
	}
	for _, m := range v.Members {
		n += len(m.Name) + m.Value.Size()
	}
	return n
}

// SpendDefault spends the most that it can cost to read v as a default of s: with all branches of unions, and with the defaults
// of missing fields, which may contain each other without end. If it returns true, code that reads the default needs no limits
// of its own.
func (s *Schema) SpendDefault(v *JSON, b *budget.Budget) bool {
	if v == nil || !b.Enter() {
		return b.Err() == nil
	}
	defer b.Leave()
	if !b.Spend(v.Size() + len(s.Name) + len(s.Namespace) + budget.Compare*len(s.Symbols)) {
		return false
	}
	for _, branch := range s.Union {
		branch.SpendDefault(v, b)
	}
	if s.Elem != nil {
		for _, item := range v.Items {
			s.Elem.SpendDefault(item, b)
		}
		for _, m := range v.Members {
			s.Elem.SpendDefault(m.Value, b)
		}
	}
	for i := 0; v.Kind == JSONObject && i < len(s.Fields) && b.Spend(budget.Compare*len(v.Members)); i++ {
		f := &s.Fields[i]
		value := cmp.Or(v.Get(f.Name), f.Default)
		if value == nil {
			break // the default is invalid, and nobody reads further
		}
		f.Schema.SpendDefault(value, b)
	}
	return b.Err() == nil
}
