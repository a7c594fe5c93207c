// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server/datadir"
)

func newRestore() *cobra.Command {
	var f settingsFlags
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a data directory from a backup",
		Long: "Restores a backup to an empty or new data directory. The file is verified first. FILE can be - for the standard input.\n\n" +
			"The worker continues as of the backup: connectors resume at the offsets they had then, and their later output in topics of the\n" +
			"embedded broker is gone with it. Restart applications that use the embedded broker.",
		Args: fileArgument,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := f.embeddedDir()
			if err != nil {
				return err
			}
			in := cmd.InOrStdin()
			if args[0] != standardStream {
				file, err := os.Open(args[0])
				if err != nil {
					return exit.Invalidf("%w", err)
				}
				defer file.Close()
				in = file
			}
			info, err := datadir.Restore(dir, in, args[0])
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "restored %s as of %s, cluster id %s\n", dir, info.Created.Format(time.RFC3339), info.ClusterID)
			}
			return err
		},
	}
	dataDirFlags(cmd, &f)
	return cmd
}
