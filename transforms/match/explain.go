// SPDX-License-Identifier: Apache-2.0

package match

import (
	"strings"

	"github.com/connectd/connectd/transforms/grouped"
)

func (m *matcher) explain() string {
	var conditions []string
	for i, p := range m.define {
		conditions = append(conditions, m.names[i].Str()+" is "+p.Source())
	}
	return "find " + m.pattern + " " + m.Group.Each() + " within " + grouped.Span(m.within) + ", where " + strings.Join(conditions, ", ")
}
