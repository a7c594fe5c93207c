// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/engine/migrate"
	"github.com/connectd/connectd/internal/engine/secrets"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/kafka"
	"github.com/connectd/connectd/internal/server"
)

// migrateFlags are the flags of "migrate".
type migrateFlags struct {
	from, to    settingsFlags
	bootstrap   string
	topics      string
	replication int16
	dryRun      bool
}

func newMigrate(plugins server.Plugins) *cobra.Command {
	var f migrateFlags
	cmd := &cobra.Command{
		Use:   "migrate --to BOOTSTRAP",
		Short: "Move connectors with their offsets, state and topics to another Kafka cluster",
		Long: "Copies what the connectors of a worker need to continue on another cluster: configurations, source offsets, offsets of consumer\n" +
			"groups, the state of transforms, schemas, and all topics that connectors read, write to or name in their configurations. Offsets\n" +
			"are translated, since records have other offsets in the copies. The source is the embedded broker of a data directory, or the\n" +
			"cluster of a worker file. It is not changed.\n\n" +
			"Stop the worker first. Afterwards, start it with bootstrap.servers of the new cluster. An interrupted migration can be repeated:\n" +
			"it continues, and until it is complete, a worker on the new cluster finds no connectors.",
		Example: "  connectd migrate --data-dir connectd-data --to kafka:9092 --dry-run\n" +
			"  connectd migrate -c old.properties --to-config new.properties",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), plugins, cmd.OutOrStdout()) },
	}
	dataDirFlags(cmd, &f.from)
	cmd.Flags().StringVar(&f.bootstrap, "to", "", "brokers of the new cluster (bootstrap.servers)")
	cmd.Flags().StringVar(&f.to.file, "to-config", "", "worker settings for the new cluster, for example with passwords or other names of internal topics")
	cmd.Flags().StringVar(&f.topics, "topics", "", "regular expression for the topics to copy; default: those that connectors use")
	cmd.Flags().Int16Var(&f.replication, "replication-factor", -1, "replication factor of new topics; -1 for the default of the cluster")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "print the plan, and change nothing; the worker may be running")
	return cmd
}

func (f *migrateFlags) run(ctx context.Context, plugins server.Plugins, out io.Writer) error {
	from, to, selected, err := f.settings()
	if err != nil {
		return err
	}
	log := server.NewLogger(os.Stderr, from.String(config.LogFormat), slog.LevelWarn)
	ctx, stop := server.SignalContext(ctx, log)
	defer stop()
	source, err := server.Connect(ctx, from, log, !f.dryRun)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := server.Connect(ctx, to, log, false)
	if err != nil {
		return err
	}
	defer target.Close()
	if err := requireTransactions(ctx, target.Cluster()); err != nil {
		return err
	}
	providers, errs := secrets.NewProviders(from.List("config.providers"), from.Raw(), config.ParseProperties)
	if len(errs) > 0 {
		return exit.Invalidf("%w", errs)
	}
	plan, err := migrate.New(ctx, migrate.Options{
		Source: source.Cluster(), Target: target.Cluster(), Group: from.String("group.id"), From: internalTopics(from), To: internalTopics(to),
		Plugins: plugins.Offline(), Resolve: providers.Resolve, Select: selected, Replication: f.replication,
		Copied: func(topic string, records int64) { fmt.Fprintf(out, "copied %s: %d records\n", topic, records) },
	})
	if err != nil {
		return exit.Environmentf("%w", err)
	}
	if err := printMigration(out, plan); err != nil {
		return err
	}
	if len(plan.Problems) > 0 {
		return exit.Environmentf("the migration is not possible yet:\n  %s", strings.Join(plan.Problems, "\n  "))
	}
	if f.dryRun {
		fmt.Fprintln(out, "Nothing was changed.")
		return nil
	}
	noted := len(plan.Notes)
	if err := plan.Run(ctx); err != nil {
		return exit.Environmentf("%w. Repeat the command to continue", err)
	}
	for _, note := range plan.Notes[noted:] {
		fmt.Fprintln(out, "note: "+note)
	}
	fmt.Fprintln(out, nextSteps(from, to, plan))
	return nil
}

// settings loads the settings of both workers.
func (f *migrateFlags) settings() (from, to config.Settings, selected func(string) bool, err error) {
	if f.bootstrap == "" && f.to.file == "" {
		return from, to, nil, exit.Invalidf("--to is missing: name the brokers of the new cluster")
	}
	if f.topics != "" {
		pattern, err := regexp.Compile("^(?:" + f.topics + ")$")
		if err != nil {
			return from, to, nil, exit.Invalidf("--topics %s: %w", f.topics, err)
		}
		selected = pattern.MatchString
	}
	if from, _, err = f.from.settings(); err != nil {
		return from, to, nil, err
	}
	if f.to.file == "" { // the same names, but not the login to the old cluster
		for _, key := range []string{"group.id", "config.storage.topic", "offset.storage.topic", "status.storage.topic", config.RegistryTopic} {
			f.to.set = append(f.to.set, key+"="+from.String(key))
		}
	}
	if f.bootstrap != "" {
		f.to.set = append(f.to.set, "bootstrap.servers="+f.bootstrap)
	}
	if to, _, err = f.to.settings(); err != nil {
		return from, to, nil, err
	}
	switch a, b := from.String("group.id"), to.String("group.id"); {
	case len(to.List("bootstrap.servers")) == 0:
		err = exit.Invalidf("%s: bootstrap.servers is missing, or --to", f.to.file)
	case a != b:
		err = exit.Invalidf("%s: group.id is %s, but that of the connectors is %s: it is part of the names of their state, and has to remain", f.to.file, b, a)
	}
	return from, to, selected, err
}

func internalTopics(s config.Settings) migrate.Internal {
	schemas := s.String(config.RegistryTopic)
	if len(s.List(config.RegistryURL)) > 0 {
		schemas = "" // it belongs to another registry
	}
	return migrate.Internal{Config: s.String("config.storage.topic"), Offsets: s.String("offset.storage.topic"), Status: s.String("status.storage.topic"), Schemas: schemas}
}

// printMigration prints a plan.
func printMigration(out io.Writer, p *migrate.Plan) error {
	fmt.Fprintf(out, "from cluster %s to cluster %s\nconnectors: %s\n", p.SourceID, p.TargetID, cmp.Or(strings.Join(p.Connectors, ", "), "none"))
	t := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, "TOPIC\tPARTITIONS\tRECORDS (AT MOST)")
	for _, topic := range p.Topics {
		name := topic.Name
		if topic.To != name {
			name += " → " + topic.To
		}
		fmt.Fprintf(t, "%s\t%d\t%d\n", name, topic.Partitions, topic.Records)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if len(p.Groups) > 0 {
		fmt.Fprintf(out, "offsets of consumer groups: %s\n", strings.Join(p.Groups, ", "))
	}
	if len(p.Others) > 0 {
		fmt.Fprintf(out, "not copied: %s (--topics selects others)\n", strings.Join(p.Others, ", "))
	}
	for _, note := range p.Notes {
		fmt.Fprintln(out, "note: "+note)
	}
	return nil
}

// nextSteps says how to start the worker on the new cluster.
func nextSteps(from, to config.Settings, p *migrate.Plan) string {
	text := "The migration is complete. Start the worker with bootstrap.servers=" + strings.Join(to.List("bootstrap.servers"), ",")
	for _, t := range p.Topics {
		if t.Name == from.String(config.RegistryTopic) && t.Records > 0 && len(to.List(config.RegistryURL)) == 0 {
			text += " and " + config.RegistryListener + "=" + from.String(config.RegistryListener)
		}
	}
	return text + ". Do not start it on the old cluster again: both would do the same work."
}

// requireTransactions returns an error if the cluster has no transactions.
func requireTransactions(ctx context.Context, cluster *kafka.Cluster) error {
	err := cluster.RequireTransactions(ctx)
	var missing *kafka.UnsupportedError
	if errors.As(err, &missing) {
		return exit.Invalidf("bootstrap.servers: %w", err)
	}
	if err != nil {
		return exit.Environmentf("%w", err)
	}
	return nil
}
