// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/connectd/connectd/internal/backup"
	"github.com/connectd/connectd/internal/broker/store"
	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/process"
	"github.com/connectd/connectd/internal/version"
)

// Backup writes the embedded broker's log and the identity of a data directory to w. A daemon may be running on it.
func Backup(ctx context.Context, dir string, w io.Writer) (backup.Info, error) {
	info := backup.Info{Created: time.Now().UTC().Truncate(time.Second), Version: version.Release()}
	image, err := store.OpenImage(ctx, filepath.Join(dir, Broker))
	if err != nil {
		return info, LogError(dir, err)
	}
	defer image.Close()
	info.ClusterID = image.ClusterID
	var files []backup.File
	for _, name := range []string{dataFormatFile, instanceFile} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return info, exit.Environmentf("%w", err)
		}
		files = append(files, backup.File{Name: name, Size: int64(len(text)), Content: bytes.NewReader(text)})
	}
	for _, f := range image.Files {
		files = append(files, backup.File{Name: path.Join(Broker, f.Name), Size: f.Size, Content: f})
	}
	return info, LogError(dir, backup.Write(w, info, files))
}

// LogError adds the way out to the error about a corrupt log.
func LogError(dir string, err error) error {
	var damage *store.DamageError
	if errors.As(err, &damage) {
		return exit.Environmentf("%w: stop the daemon and run `connectd repair --data-dir %s` first", err, dir)
	}
	if err != nil {
		return exit.Environmentf("%w", err)
	}
	return nil
}

// Restore extracts a backup to dir, which must not contain any data. name is that of the backup, for errors.
func Restore(dir string, in io.Reader, name string) (info backup.Info, err error) {
	made, err := lockEmptyDir(dir)
	if err != nil {
		return info, err
	}
	defer func() { err = errors.Join(err, made.Close()) }()
	partial := filepath.Join(made.path, restoreDir)
	if err := os.RemoveAll(partial); err != nil { // of a restore that was interrupted
		return info, exit.Environmentf("%w", err)
	}
	info, err = backup.Extract(in, partial)
	if err == nil {
		err = (&Dir{path: partial}).checkFormat()
	}
	if err != nil {
		return info, exit.Environmentf("%s: %w", name, errors.Join(err, os.RemoveAll(partial)))
	}
	if err := takeOver(partial, made.path); err != nil {
		return info, exit.Environmentf("%w", err)
	}
	return info, nil
}

// lockEmptyDir opens a data directory, and refuses one with data.
func lockEmptyDir(dir string) (*Dir, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, exit.Environmentf("data.dir %s: %w", dir, err)
	}
	own := []string{lockFile, dataFormatFile, instanceFile, process.AnnouncementFile, restoreDir, "lost+found"}
	for _, e := range entries {
		if !slices.Contains(own, e.Name()) {
			return nil, exit.Invalidf("data.dir %s is not empty: it has %s. Move the directory away, or restore to another one with --data-dir", dir, e.Name())
		}
	}
	return Open(dir)
}

// takeOver moves the content of from to the directory above it. The broker's log comes last, so that it is either
// complete or missing. Like the directory, the files belong to its owner, who runs the daemon.
func takeOver(from, to string) error {
	if err := chownLike(to, from); err != nil {
		return err
	}
	for _, name := range []string{dataFormatFile, instanceFile, Broker} {
		err := os.Rename(filepath.Join(from, name), filepath.Join(to, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return os.RemoveAll(from)
}

// chownLike gives everything in dir the owner of like, if it is root who restores.
func chownLike(like, dir string) error {
	info, err := os.Stat(like)
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || os.Geteuid() != 0 || owner.Uid == 0 {
		return nil
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}
