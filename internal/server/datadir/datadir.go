// SPDX-License-Identifier: Apache-2.0

// Package datadir is the directory data.dir of a worker: its lock, format and permissions, what is in it, and its
// backups.
package datadir

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/connectd/connectd/internal/exit"
	"github.com/connectd/connectd/internal/process"
)

// dataFormat is the format version of the data directory. Newer versions of connectd can read older formats, but
// not the reverse.
const dataFormat = 1

// lockWait is how long a start waits for the lock. kill -9 returns before the process has ended, and
// the kernel frees its memory before its locks.
const lockWait = 3 * time.Second

// Files in the data directory.
const (
	lockFile       = "lock"
	dataFormatFile = "format"
	instanceFile   = "instance"
)

// Directories in the data directory.
const (
	Broker     = "broker"          // the log of the embedded broker
	State      = "state"           // local state
	Migration  = "migrate.partial" // the image that a migration reads
	restoreDir = "restore.partial" // where a backup is extracted
)

// instanceID matches valid values of group.instance.id that are short enough for all uses.
var instanceID = regexp.MustCompile(`^[A-Za-z0-9._-]{1,100}$`)

// Dir is the locked data directory of a running daemon.
type Dir struct {
	path string
	lock *os.File
}

// Open creates the directory if it does not exist, locks it, checks its format and makes it private.
func Open(path string) (*Dir, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, exit.Environmentf("data.dir %s: %w", path, err)
	}
	if err := os.MkdirAll(abs, 0o700); err != nil {
		return nil, exit.Environmentf("data.dir %s cannot be created: %w", abs, err)
	}
	lock, err := os.OpenFile(filepath.Join(abs, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, exit.Environmentf("data.dir %s is not writable: %w", abs, err)
	}
	d := &Dir{path: abs, lock: lock}
	if err := d.acquire(); err != nil {
		lock.Close()
		return nil, err
	}
	if err := d.checkFormat(); err != nil {
		lock.Close()
		return nil, err
	}
	if err := d.makePrivate(); err != nil {
		lock.Close()
		return nil, err
	}
	return d, nil
}

// acquire locks the directory. The kernel releases the lock when the process ends, even after a
// crash. The lock file has the process id, for the error message of a second daemon.
func (d *Dir) acquire() error {
	var err error
	for end := time.Now().Add(lockWait); ; time.Sleep(lockWait / 300) {
		err = syscall.Flock(int(d.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) || time.Now().After(end) {
			break
		}
	}
	if errors.Is(err, syscall.EWOULDBLOCK) {
		pid := make([]byte, 20)
		n, _ := d.lock.ReadAt(pid, 0)
		return exit.Environmentf("data.dir %s is in use by another daemon (pid %s): stop it, or choose another data.dir",
			d.path, strings.TrimSpace(string(pid[:n])))
	}
	if err != nil {
		return exit.Environmentf("data.dir %s cannot be locked: %w", d.path, err)
	}
	if err := d.lock.Truncate(0); err != nil {
		return exit.Environmentf("data.dir %s is not writable: %w", d.path, err)
	}
	if _, err := d.lock.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0); err != nil {
		return exit.Environmentf("data.dir %s is not writable: %w", d.path, err)
	}
	return nil
}

func (d *Dir) checkFormat() error {
	path := filepath.Join(d.path, dataFormatFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		if err := writeFile(path, []byte(strconv.Itoa(dataFormat)+"\n")); err != nil {
			return exit.Environmentf("data.dir %s is not writable: %w", d.path, err)
		}
		return nil
	}
	if err != nil {
		return exit.Environmentf("data.dir %s: %w", d.path, err)
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || n < 1 {
		return exit.Environmentf("data.dir %s: the file \"format\" contains %q instead of a version", d.path, text)
	}
	if n > dataFormat {
		return exit.Environmentf("data.dir %s has format %d, but this version of connectd supports formats up to %d: use a newer version, or another data.dir", d.path, n, dataFormat)
	}
	return nil
}

// Instance returns the worker's group.instance.id. It is generated once, so that a worker that
// was killed can rejoin its Kafka group immediately.
func (d *Dir) Instance() (string, error) {
	path := filepath.Join(d.path, instanceFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return d.RenewInstance()
	}
	if err != nil {
		return "", exit.Environmentf("data.dir %s: %w", d.path, err)
	}
	id := strings.TrimSpace(string(text))
	if !instanceID.MatchString(id) {
		return "", exit.Environmentf("data.dir %s: the file \"instance\" contains %q instead of a worker id: delete it", d.path, text)
	}
	return id, nil
}

// RenewInstance generates the worker's group.instance.id.
func (d *Dir) RenewInstance() (string, error) {
	id := rand.Text()
	if err := writeFile(filepath.Join(d.path, instanceFile), []byte(id+"\n")); err != nil {
		return "", exit.Environmentf("data.dir %s: %w", d.path, err)
	}
	return id, nil
}

// Path returns the absolute path of the directory.
func (d *Dir) Path() string { return d.path }

// Announce writes the addresses of the daemon to connectd.json.
func (d *Dir) Announce(s process.Announcement) error {
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	if err := writeFile(filepath.Join(d.path, process.AnnouncementFile), append(text, '\n')); err != nil {
		return exit.Environmentf("data.dir %s is not writable: %w", d.path, err)
	}
	return nil
}

// Close removes the announcement and releases the lock.
func (d *Dir) Close() error {
	err := os.Remove(filepath.Join(d.path, process.AnnouncementFile))
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, d.lock.Close())
}

// writeFile replaces a file atomically.
func writeFile(path string, text []byte) error {
	tmp, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name())
	if _, err := tmp.Write(text); err != nil {
		return errors.Join(err, tmp.Close())
	}
	if err := errors.Join(tmp.Sync(), tmp.Close()); err != nil {
		return err
	}
	if err := os.Rename(tmp.Name(), path); err != nil {
		return fmt.Errorf("replace %s: %w", path, err)
	}
	return nil
}
