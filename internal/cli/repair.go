// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/config"
	"github.com/connectd/connectd/internal/broker/store"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server/datadir"
)

func newRepair() *cobra.Command {
	var f settingsFlags
	cmd := &cobra.Command{
		Use:   "repair",
		Short: "Repair the log of the embedded broker",
		Long: "Removes corrupt parts from the embedded broker's log and keeps everything else. The corrupt bytes are first copied to\n" +
			"files next to the log. Run this command if the daemon refuses to start because its log is corrupt; the daemon must not be\n" +
			"running. It prints what was removed: records in these parts are lost, and transactions that ended there are aborted.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			settings, _, err := f.settings()
			if err != nil {
				return err
			}
			dir := filepath.Join(settings.String(config.DataDir), datadir.Broker)
			holes, err := store.Repair(cmd.Context(), store.Options{Dir: dir})
			for _, h := range holes {
				fmt.Fprintf(cmd.OutOrStdout(), "%s: removed %d bytes at offset %d", h.File, h.Size, h.Offset)
				if h.Kept != "" {
					fmt.Fprintf(cmd.OutOrStdout(), "; saved to %s", h.Kept)
				}
				fmt.Fprintln(cmd.OutOrStdout())
			}
			if err != nil {
				return exit.Environmentf("%w", err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: %d corrupt parts\n", dir, len(holes))
			return nil
		},
	}
	dataDirFlags(cmd, &f)
	return cmd
}
