// SPDX-License-Identifier: Apache-2.0

package operate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/cli/client"
	"github.com/connectd/connectd/internal/engine/worker/status"
)

func newDescribe() *cobra.Command {
	return command{
		use: "describe NAME", short: "Show what a connector does, its tasks, offsets and lag, and why it has failed",
		long: "Shows the state of a connector and of its tasks, why it has failed and what to do, what it reads and writes, its transforms, its\n" +
			"offsets and its lag. A worker of Kafka Connect does not report transforms and lag.",
		example: "  connectd describe orders",
		least:   1, most: 1, prints: true, complete: connectorNames,
		run: func(ctx context.Context, s *session, args []string) error {
			d, err := s.description(ctx, args[0])
			if err != nil {
				return err
			}
			return s.print(d, func() error {
				_, err := s.out.Write([]byte(d.text(args[0])))
				return err
			})
		},
	}.cobra()
}

// description is everything that a worker reports about a connector. What it does not support is nil.
type description struct {
	Status   status.Status     `json:"status"`
	Config   map[string]string `json:"config"`
	Topics   []string          `json:"topics"`
	Offsets  []position        `json:"offsets"`
	Pipeline *status.Pipeline  `json:"pipeline,omitempty"`
	Activity *status.Summary   `json:"activity,omitempty"`
	// Missing are errors of parts that the worker could not report.
	Missing []string `json:"missing,omitempty"`
}

func (s *session) description(ctx context.Context, name string) (*description, error) {
	d := &description{}
	path := func(last string) string { return client.Path("connectors", name, last) }
	if err := s.Get(ctx, path("config"), &d.Config); err != nil {
		return nil, s.Suggest(ctx, name, err)
	}
	optional := func(path string, answer any) bool {
		err := s.Get(ctx, path, answer)
		if err != nil && !client.Unsupported(err) {
			d.Missing = append(d.Missing, err.Error())
		}
		return err == nil
	}
	optional(path("status"), &d.Status)
	var topics map[string]struct{ Topics []string }
	if optional(path("topics"), &topics) {
		d.Topics = topics[name].Topics
	}
	var offsets struct{ Offsets []position }
	if optional(path("offsets"), &offsets) {
		d.Offsets = offsets.Offsets
	}
	var pipeline status.Pipeline
	if optional("/connectd/v1"+path("pipeline"), &pipeline) {
		d.Pipeline = &pipeline
	}
	var overview status.Overview
	if optional("/connectd/v1/connectors", &overview) {
		if i := slices.IndexFunc(overview.Connectors, func(c status.Summary) bool { return c.Name == name }); i >= 0 {
			d.Activity = &overview.Connectors[i]
		}
	}
	return d, nil
}

// text describes the connector for people.
func (d *description) text(name string) string {
	var out strings.Builder
	field := func(title, value string) {
		if value != "" {
			fmt.Fprintf(&out, "%-9s %s\n", title+":", value)
		}
	}
	connector := d.Status.Connector
	field("Name", name)
	field("Class", strings.TrimSpace(connect.SimpleName(d.Config["connector.class"])+" "+connector.Version)+", "+cmp.Or(d.Status.Type, "unknown type"))
	field("State", state(status.InstanceStatus{State: d.Status.State(), WorkerID: connector.WorkerID}))
	if d.Pipeline != nil {
		field("Reads", d.Pipeline.From)
		field("Writes", d.Pipeline.To)
		field("Failed", d.Pipeline.DeadLetterQueue)
	}
	if a := d.Activity; a != nil {
		field("Records", fmt.Sprintf("%d read, %d written, %d failed since the worker started", a.Read, a.Written, a.Failed))
		field("Lag", lagText(a))
		field("CPU", cpuText(a.CPU)+" of a processor for converters and transforms")
		field("Memory", bytesText(a.Memory)+" of uncommitted records and state")
	}
	field("Topics", strings.Join(d.Topics, ", "))
	d.failures(&out, name)
	for _, w := range connector.Warnings {
		fmt.Fprintf(&out, "\nwarning: %s: %s\n", w.Subject, w.Message)
	}
	d.tasks(&out)
	d.tables(&out)
	d.steps(&out)
	if len(d.Offsets) > 0 {
		out.WriteString("\nOffsets\n")
		_ = writeOffsets(&out, d.Offsets) // a strings.Builder does not fail
	}
	for _, missing := range d.Missing {
		fmt.Fprintf(&out, "\nnot shown: %s\n", missing)
	}
	return out.String()
}

func state(s status.InstanceStatus) string {
	if s.WorkerID == "" {
		return cmp.Or(s.State, "UNASSIGNED")
	}
	return s.State + " on " + s.WorkerID
}

// failures says why the connector or its tasks have failed, and what to do.
func (d *description) failures(out *strings.Builder, name string) {
	var shown []string
	show := func(what string, s status.InstanceStatus) {
		if s.State != failed {
			return
		}
		why := reason(s.Trace)
		if a := d.Activity; a != nil && a.Error != "" && status.Advise(s.Trace) != nil {
			why = a.Error
		}
		if !slices.Contains(shown, why) {
			fmt.Fprintf(out, "\n%s has failed: %s\n%s\n", what, why, d.advice(name, s))
			shown = append(shown, why)
		}
	}
	show("The connector", d.Status.Connector.InstanceStatus)
	for _, t := range d.Status.Tasks {
		show(fmt.Sprintf("Task %d", t.ID), t.InstanceStatus)
	}
	if a := d.Activity; a != nil && len(shown) == 0 && a.Error != "" {
		fmt.Fprintf(out, "\nLatest error of a record, %s: %s\n", timeText(a.ErrorTime), a.Error)
		if strings.Contains(a.Error, connect.Hidden) {
			fmt.Fprintf(out, "errors.log.include.messages=true shows what is %s.\n", connect.Hidden)
		}
		if d.Pipeline != nil && d.Pipeline.DeadLetterQueue != "" {
			fmt.Fprintf(out, "connectd errors %s shows the records that have failed.\n", name)
		}
	}
}

// reason returns the cause of an error without its stack trace. Of a Java exception, that is the innermost cause.
func reason(trace string) string {
	why, _, _ := strings.Cut(trace, "\n\tat ")
	if i := strings.LastIndex(trace, "\nCaused by: "); i >= 0 {
		why, _, _ = strings.Cut(trace[i+len("\nCaused by: "):], "\n\tat ")
	}
	class, text, found := strings.Cut(why, ": ")
	if found && !strings.Contains(class, " ") && (strings.HasSuffix(class, "Exception") || strings.HasSuffix(class, "Error")) {
		why = text
	}
	return cmp.Or(strings.TrimSpace(why), "the worker reports no reason")
}

// advice says how to recover from a failure.
func (d *description) advice(name string, s status.InstanceStatus) string {
	a, first := status.Advise(s.Trace), ""
	if a != nil {
		first = a.Text + "\n"
	}
	if a != nil && a.Skip {
		skip := "errors.tolerance=all errors.log.enable=true"
		if d.Pipeline != nil || d.Status.Type == "sink" { // sources of Kafka Connect have no dead letter queue
			skip = fmt.Sprintf("errors.tolerance=all errors.deadletterqueue.topic.name=%s-errors errors.deadletterqueue.context.headers.enable=true", name)
		}
		return first + "Fix the configuration with connectd patch, or skip such records and keep their errors:\n" +
			"  connectd patch " + name + " " + skip
	}
	if s.NextRestart > 0 {
		return first + "It is restarted automatically at " + time.UnixMilli(s.NextRestart).UTC().Format(time.TimeOnly) + " UTC."
	}
	return first + "Fix the cause, then restart it:\n  connectd restart " + name + " --failed-only"
}

func (d *description) tasks(out *strings.Builder) {
	if len(d.Status.Tasks) == 0 {
		return
	}
	out.WriteString("\nTasks\n")
	for _, t := range d.Status.Tasks {
		fmt.Fprintf(out, "  %d  %s\n", t.ID, state(t.InstanceStatus))
		for _, w := range t.Warnings {
			fmt.Fprintf(out, "     warning: %s: %s\n", w.Subject, w.Message)
		}
	}
}

// tables lists whether the topic of each captured table is complete.
func (d *description) tables(out *strings.Builder) {
	var rows [][]string
	omitted := 0
	for _, t := range d.Status.Tasks {
		omitted += t.TablesOmitted
		for _, c := range t.Tables {
			state := strings.ReplaceAll(string(c.Coverage), "_", " ")
			if len(c.Reasons) > 0 {
				state += ": " + strings.Join(c.Reasons, ", ")
			}
			rows = append(rows, []string{"  " + c.Table, state})
		}
	}
	if len(rows) == 0 {
		return
	}
	_ = writeTable(out, "\nTables", rows) // a strings.Builder does not fail
	if omitted > 0 {
		fmt.Fprintf(out, "  and %d more\n", omitted)
	}
}

func (d *description) steps(out *strings.Builder) {
	if d.Pipeline == nil || len(d.Pipeline.Steps) == 0 {
		return
	}
	out.WriteString("\nTransforms\n")
	for i, step := range d.Pipeline.Steps {
		fmt.Fprintf(out, "  %d. %s: %s\n", i+1, step.Name, step.Text)
		for _, topic := range step.Reads {
			kind := "stream"
			if slices.Contains(step.Tables, topic) {
				kind = "table"
			}
			fmt.Fprintf(out, "     reads the %s %s\n", kind, topic)
		}
		if step.Changelog != "" {
			fmt.Fprintf(out, "     state in %s\n", step.Changelog)
		}
		if step.Repartition != "" {
			fmt.Fprintf(out, "     over %s with %d partitions\n", step.Repartition, step.Partitions)
		}
	}
}
