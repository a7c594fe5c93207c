// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/connectd/connectd/internal/backup"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/server/datadir"
)

// standardStream is the FILE that means the standard output or input.
const standardStream = "-"

func newBackup() *cobra.Command {
	var f settingsFlags
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up the data directory of a worker with the embedded broker",
		Long: "Writes all topics of the embedded broker to a file: records, connectors, offsets, schemas and state. The daemon can be running:\n" +
			"the backup is consistent as of the moment when the command starts. FILE can be - for the standard output.\n\n" +
			"The file contains the secrets of connectors; only its owner can read it. The worker file and the files that connectors read or\n" +
			"write are not part of it.",
		Args: fileArgument,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := f.embeddedDir()
			if err != nil {
				return err
			}
			return backUp(cmd.Context(), dir, args[0], cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	dataDirFlags(cmd, &f)
	return cmd
}

func fileArgument(cmd *cobra.Command, args []string) error {
	if len(args) != 1 {
		return exit.Invalidf("%s takes one FILE, got %d arguments", cmd.Name(), len(args))
	}
	return nil
}

// backUp writes a backup of a data directory to a file that does not exist yet.
func backUp(ctx context.Context, dir, file string, out, report io.Writer) error {
	if _, err := os.Stat(filepath.Join(dir, datadir.Broker)); errors.Is(err, fs.ErrNotExist) {
		return exit.Invalidf("data.dir %s has no embedded broker: choose another one with --data-dir", dir)
	}
	if file == standardStream {
		info, err := datadir.Backup(ctx, dir, out)
		if err != nil {
			return err
		}
		fmt.Fprintln(report, describeBackup(dir, info))
		return nil
	}
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return exit.Invalidf("%s exists already: choose another name", file)
	}
	partial := file + ".partial"
	_ = os.Remove(partial) // of a backup that was interrupted
	f, err := os.OpenFile(partial, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return exit.Environmentf("%w", err)
	}
	info, err := datadir.Backup(ctx, dir, f)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(partial, file)
	}
	if err != nil {
		return exit.Environmentf("%w", errors.Join(err, os.Remove(partial)))
	}
	fmt.Fprintln(out, describeBackup(dir, info))
	return nil
}

func describeBackup(dir string, info backup.Info) string {
	return fmt.Sprintf("backed up %s as of %s, cluster id %s", dir, info.Created.Format(time.RFC3339), info.ClusterID)
}
