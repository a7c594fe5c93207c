// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/engine/plan"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server"
)

func newExplain(plugins server.Plugins) *cobra.Command {
	return &cobra.Command{
		Use:   "explain FILE",
		Short: "Say what a connector does, step by step and as a graph",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := server.OfflineTask(plugins, args[0])
			if err != nil {
				return err
			}
			o.Purpose = plan.ToDescribe
			p, err := plan.Build(o.Options)
			if err != nil {
				return exit.Invalidf("%s: %s", args[0], o.Hide(err.Error()))
			}
			defer p.Close()
			steps := p.Explain()
			for i := range steps {
				steps[i].Text = o.Hide(steps[i].Text)
			}
			explain(cmd.OutOrStdout(), o, steps)
			return nil
		},
	}
}

// explain writes a sentence for each step, the topics that it needs, and the whole as a Mermaid graph.
func explain(w io.Writer, o server.Task, steps []plan.Explanation) {
	from, to := plan.Endpoints(o.Plugins, secrets.Mask(o.Plugins, o.Config))
	from, to = o.Hide(from), o.Hide(to)
	fmt.Fprintf(w, "%s reads %s.\n\n", o.Connector, from)
	for i, s := range steps {
		fmt.Fprintf(w, "%2d. %s: %s.\n", i+1, s.Alias, s.Text)
		for _, topic := range s.Reads {
			kind := "stream"
			if slices.Contains(s.Tables, topic) {
				kind = "table"
			}
			fmt.Fprintf(w, "      reads the %s %s\n", kind, topic)
		}
		if s.Changelog != "" {
			fmt.Fprintf(w, "      state in %s\n", s.Changelog)
		}
		if s.Repartition != "" {
			fmt.Fprintf(w, "      over %s with %d partitions\n", s.Repartition, s.Partitions)
		}
	}
	fmt.Fprintf(w, "\nIt writes to %s.\n\n", to)
	fmt.Fprintf(w, "```mermaid\nflowchart LR\n  in([%s])", quoted(from))
	previous := "in"
	for i, s := range steps {
		id := fmt.Sprintf("s%d", i+1)
		fmt.Fprintf(w, "\n  %s --> %s[%s]", previous, id, quoted(s.Alias+": "+s.Text))
		for n, topic := range s.Reads {
			fmt.Fprintf(w, "\n  %sr%d([%s]) --> %s", id, n, quoted(topic), id)
		}
		if s.Changelog != "" && s.Repartition == "" {
			fmt.Fprintf(w, "\n  %s --- %sc[(%s)]", id, id, quoted(s.Changelog))
		}
		previous = id
		if s.Repartition != "" {
			previous = id + "t"
			fmt.Fprintf(w, "\n  %s --> %s([%s])", id, previous, quoted(fmt.Sprintf("%s, %d partitions", s.Repartition, s.Partitions)))
		}
	}
	fmt.Fprintf(w, "\n  %s --> out([%s])\n```\n", previous, quoted(to))
}

// quoted writes a text as Mermaid has it in a node.
func quoted(text string) string { return `"` + strings.ReplaceAll(text, `"`, "#quot;") + `"` }
