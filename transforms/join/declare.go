// SPDX-License-Identifier: Apache-2.0

package join

import (
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/transforms/internal/grouped"
)

// Declare implements connect.Declarer.
func (j *joiner) Declare() connect.Declaration {
	declared := connect.Declaration{
		SideInputs:     j.sideInputs(),
		GroupedBy:      j.groupedBy(),
		AppendStateKey: j.appendStateKey,
		CloseAfter:     j.CloseIdle,
		Explanation:    j.explain(),
		DescribeState:  j.describeState,
		StateKeys:      j.stateKeys,
	}
	if j.holds() {
		declared.Release = j.release
	}
	return declared
}

// sideInputs is the topic of the right side.
func (j *joiner) sideInputs() []connect.SideInput {
	if j.config.IsNull("with") {
		return nil
	}
	converters := map[string]string{}
	for key, value := range j.config.WithPrefix("with.") {
		if strings.HasPrefix(key, "key.converter") || strings.HasPrefix(key, "value.converter") {
			converters[key] = value
		}
	}
	return []connect.SideInput{{
		Topic: j.config.String("with"), Table: j.as != asStream, Everywhere: j.as == asGlobal, IdleAfter: j.config.Int64("idle.ms"), Converters: converters,
		Apply: j.applyRight,
	}}
}

// groupedBy returns on for a stream with a table: the table has its rows by what on refers to. In other joins the
// records of the right side would have to be repartitioned as well.
func (j *joiner) groupedBy() string {
	if j.as != asTable || j.input != asStream || j.on == nil || j.withOn != nil || !j.Group.ByRecordKey() {
		return ""
	}
	if f := j.on.Fields(); len(f) == 1 && f[0] == j.on.Source() {
		return "value." + f[0]
	}
	return j.on.Source()
}

// holds reports whether records wait for a match that the result does not need, or for a table.
func (j *joiner) holds() bool {
	if j.as == asStream {
		return j.pads(left) || j.pads(right)
	}
	return j.input == asStream && j.Grace > 0
}

// appendStateKey knows the key for streams that look up the newest row of a table.
func (j *joiner) appendStateKey(dst []byte, r *connect.Record) []byte {
	if j.as == asStream || j.input != asStream || j.history != 0 || j.Grace != 0 {
		return dst
	}
	if key := j.direct.AppendID(append(dst, tagRight), r); len(key) > len(dst)+1 {
		return key
	}
	return dst
}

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
