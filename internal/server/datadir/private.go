// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/process"
)

// ownEntries are what connectd creates in a data directory.
var ownEntries = []string{lockFile, dataFormatFile, instanceFile, process.AnnouncementFile, Broker, State, restoreDir, Migration}

// ofOthers are the permissions of group and others.
const ofOthers fs.FileMode = 0o077

// makePrivate removes the permissions of other users from the data, which has records and the passwords of connectors.
// Earlier versions, copies and volume managers leave such permissions. If the directory has other files too, it is not
// connectd's alone: it keeps its permissions, and so do those files.
func (d *Dir) makePrivate() error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return exit.Environmentf("data.dir %s: %w", d.path, err)
	}
	shared := false
	for _, e := range entries {
		if !slices.Contains(ownEntries, e.Name()) {
			shared = shared || e.Name() != "lost+found"
		} else if err := restrictTree(filepath.Join(d.path, e.Name())); err != nil {
			return exit.Environmentf("data.dir %s has data that every user can read: %w. Give it to the user who runs connectd, with chown -R", d.path, err)
		}
	}
	if info, err := os.Stat(d.path); err == nil && !shared && info.Mode()&fs.ModeSticky == 0 {
		_ = restrict(d.path, info) // the root of a volume often has another owner; what is in it is private
	}
	return nil
}

// restrictTree makes a file or directory private, with all that is in it. Files of another owner cannot be changed. That is
// an error only for a directory at the top that everybody can enter.
func restrictTree(root string) error {
	root, err := filepath.EvalSymlinks(root)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.Mode()&fs.ModeSymlink != 0 {
			return nil // whoever needs the file reports that
		}
		if err := restrict(path, info); err != nil && path == root && info.IsDir() && info.Mode()&0o001 != 0 {
			return err
		}
		return nil
	})
}

func restrict(path string, info fs.FileInfo) error {
	if info.Mode()&ofOthers == 0 {
		return nil
	}
	return os.Chmod(path, info.Mode()&^ofOthers)
}
