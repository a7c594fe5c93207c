// SPDX-License-Identifier: Apache-2.0

package state

import (
	"errors"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// createPrivate is like os.Create, for a file that only its owner can read: state has content of records.
func createPrivate(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
}

// privateFS makes the files of Pebble private, which has no option for that. Its directory is private already, so that nobody
// can open a file before its mode is changed.
type privateFS struct{ vfs.FS }

// Create implements vfs.FS.
func (p privateFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, category)
	return f, restrict(name, f, err)
}

// Lock implements vfs.FS.
func (p privateFS) Lock(name string) (io.Closer, error) {
	lock, err := p.FS.Lock(name)
	return lock, restrict(name, lock, err)
}

// Unwrap implements vfs.FS.
func (p privateFS) Unwrap() vfs.FS { return p.FS }

// restrict makes a file private unless opening it has failed. Some file systems have no modes, or fixed ones.
func restrict(name string, f io.Closer, opening error) error {
	if opening != nil {
		return opening
	}
	if err := os.Chmod(name, 0o600); err != nil && !errors.Is(err, os.ErrPermission) && !errors.Is(err, errors.ErrUnsupported) {
		return errors.Join(err, f.Close())
	}
	return nil
}
