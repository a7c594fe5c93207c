// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"slices"
	"strings"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/engine/pipeline"
	"github.com/connectd/connectd/internal/engine/topics"
)

// State returns the state of a connector for people. Kafka Connect reports RUNNING whatever happens to the tasks; this is
// FAILED if one of them has failed, and RESTARTING while one starts again.
func (s Status) State() string {
	var tasks []string
	for _, t := range s.Tasks {
		tasks = append(tasks, t.State)
	}
	return overallState(s.Connector.State, tasks)
}

func overallState(connector string, tasks []string) string {
	const failed, restarting = string(topics.StateFailed), string(topics.StateRestarting)
	switch {
	case slices.Contains(tasks, failed):
		return failed
	case connector == string(topics.StateRunning) && slices.Contains(tasks, restarting):
		return restarting
	}
	return cmp.Or(connector, string(topics.StateUnassigned))
}

// Advice is what to do about a task that has stopped at a record.
type Advice struct {
	// Text says what to do.
	Text string `json:"text"`
	// Skip says that errors.tolerance=all is a way out. It is not if that would skip all records.
	Skip bool `json:"skip"`
}

// sameForAll has the texts in traces of Kafka Connect that do not depend on the record, and what to do about them.
var sameForAll = [][2]string{
	{"Schema being registered is incompatible", "all that have this schema. Check the schema and the registry"},
	{"Unknown magic byte", "they were not written with a schema registry. Check key.converter and value.converter"},
	{"JsonConverter with schemas.enable requires", "they have no schema. Check schemas.enable of key.converter and value.converter"},
}

// Advise returns the advice for the trace of a failed task of connectd or Kafka Connect; nil if no record is the cause.
func Advise(trace string) *Advice {
	if !strings.Contains(trace, pipeline.ToleranceExceeded) {
		return nil
	}
	a := &Advice{Text: "It stopped at a record that it cannot process, and would begin with the same record again."}
	if strings.Contains(trace, pipeline.ReasonWithheld) {
		return a // and with the reason, whether other records would fail
	}
	if strings.Contains(trace, connect.Hidden) && strings.Contains(trace, pipeline.ContentHint) {
		a.Text += " errors.log.include.messages=true shows what is " + connect.Hidden + "."
	}
	others := ""
	if i := strings.LastIndex(trace, pipeline.OthersFailToo); i >= 0 {
		others = trace[i+len(pipeline.OthersFailToo):]
	}
	for _, known := range sameForAll {
		if strings.Contains(trace, "\n\tat ") && strings.Contains(trace, known[0]) {
			others = known[1]
		}
	}
	if a.Skip = others == ""; !a.Skip {
		a.Text += " Do not skip it. " + pipeline.OthersFailToo + others + "."
	}
	return a
}
