// SPDX-License-Identifier: Apache-2.0

package access

import (
	"cmp"
	"slices"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/worker/resources"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

// This file removes what may be content of records from the responses for users without the right "records".

// seesRecords reports whether the caller can read the content of the records of a connector.
func (c *Caller) seesRecords(connector string) bool { return c.Allows(Records, connector) }

// Status returns the status of a connector as the caller may see it.
func (c *Caller) Status(st status.Status) status.Status {
	if !c.seesRecords(st.Name) {
		st.Tasks, st.Connector.Warnings = slices.Clone(st.Tasks), withoutReasons(st.Connector.Warnings)
		for i := range st.Tasks {
			st.Tasks[i] = c.TaskStatus(st.Name, st.Tasks[i])
		}
	}
	return st
}

// TaskStatus returns the status of a task as the caller may see it.
func (c *Caller) TaskStatus(connector string, t status.TaskStatus) status.TaskStatus {
	if !c.seesRecords(connector) {
		t.Trace, t.Warnings = pipeline.WithoutReason(t.Trace), withoutReasons(t.Warnings)
	}
	return t
}

func withoutReasons(all []connect.Warning) []connect.Warning {
	all = slices.Clone(all)
	for i := range all {
		all[i].Message = pipeline.WithoutReason(all[i].Message)
	}
	return all
}

// Summary returns the summary of a connector as the caller may see it. statusOf returns the status of a connector.
func (c *Caller) Summary(s status.Summary, statusOf func(name string) (status.Status, error)) status.Summary {
	if c.seesRecords(s.Name) {
		return s
	}
	s.Warnings = slices.Clone(s.Warnings)
	for i := range s.Warnings {
		s.Warnings[i] = pipeline.WithoutReason(s.Warnings[i])
	}
	if s.Error != "" { // it is a trace, or just the reason why a record has failed
		st, _ := statusOf(s.Name) // it may have been deleted meanwhile
		if s.Advice != nil {
			s.Advice = status.Advise(pipeline.ToleranceExceeded + ": " + pipeline.ReasonWithheld)
		}
		s.Error = cmp.Or(c.Status(st).Failure(), "A record has failed: "+pipeline.ReasonWithheld)
	}
	return s
}

// Offset returns a source offset as the caller may see it. Sources keep keys of rows in offsets, to resume after them. Which
// members these are is not known, so only numbers and booleans are shown.
func (c *Caller) Offset(connector string, v connect.Value) connect.Value {
	if c.seesRecords(connector) || v.IsNull() {
		return v
	}
	if v.Kind() != connect.KindMap {
		return connect.String(connect.Hidden)
	}
	members := slices.Clone(v.Map())
	for i := range members {
		switch members[i].Value.Kind() {
		case connect.KindString, connect.KindBytes, connect.KindArray, connect.KindMap, connect.KindStruct:
			members[i].Value = connect.String(connect.Hidden)
		default:
		}
	}
	return connect.Map(members)
}

// VisibleWarnings removes the worker's warnings about resources of connectors that the caller cannot read.
func (c *Caller) VisibleWarnings(all []connect.Warning) []connect.Warning {
	return slices.DeleteFunc(all, func(w connect.Warning) bool {
		return w.Kind == resources.WarnLeft && !c.Allows(Read, w.Subject)
	})
}
