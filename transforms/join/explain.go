// SPDX-License-Identifier: Apache-2.0

package join

import (
	"github.com/connectd/connectd/transforms/grouped"
)

func (j *joiner) explain() string {
	other := "records where " + source(j.isRight)
	if j.isLeft == nil {
		other = map[string]string{asStream: "stream ", asTable: "table ", asGlobal: "table "}[j.as] + j.config.String("with")
	}
	text := j.kind + " join with " + other
	if j.isLeft != nil {
		text = j.kind + " join of records where " + source(j.isLeft) + " with " + other
	}
	switch {
	case j.on != nil:
		text += " on " + j.on.Source()
	case !j.Group.Single():
		text += " on " + j.Group.String()
	}
	switch {
	case j.as == asStream && j.before == j.after:
		text += " within " + grouped.Span(j.after)
	case j.as == asStream:
		text += " from " + grouped.Span(j.before) + " before to " + grouped.Span(j.after) + " after"
	case j.history > 0:
		text += ", as it was at the time of the record"
	}
	return text + "; emit " + j.value.Source()
}
