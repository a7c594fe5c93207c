// SPDX-License-Identifier: Apache-2.0

package match

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// Declare implements connect.Declarer.
func (m *matcher) Declare() connect.Declaration {
	return connect.Declaration{
		GroupedBy:     m.GroupedBy(),
		CloseAfter:    m.CloseIdle,
		Release:       m.release, // even without a grace, records are held back after a Repartition
		Explanation:   m.explain(),
		DescribeState: m.describeState,
		StateKeys:     m.stateKeys,
	}
}

func (m *matcher) explain() string {
	var conditions []string
	for i, p := range m.define {
		conditions = append(conditions, m.names[i].Str()+" is "+p.Source())
	}
	return "find " + m.pattern + " " + m.Group.Each() + " within " + grouped.Span(m.within) + ", where " + strings.Join(conditions, ", ")
}
