// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// headBytes is the length of the beginning of a file that its identity includes.
const headBytes = 256

// identity finds a file again after it has been renamed or copied: the first bytes of a file that only
// grows never change. Files with the same beginning are distinguished by the checksum of a position.
type identity struct {
	dev, ino uint64
	head     int    // number of bytes that sum covers
	sum      uint64 // FNV-1a hash of the first bytes
}

// String returns the encoding of an identity in offsets.
func (id identity) String() string {
	return fmt.Sprintf("%x-%x-%x-%x", id.dev, id.ino, id.head, id.sum)
}

func parseIdentity(s string) (identity, bool) {
	var id identity
	n, err := fmt.Sscanf(s, "%x-%x-%x-%x", &id.dev, &id.ino, &id.head, &id.sum)
	return id, err == nil && n == 4 && id.head >= 0 && id.head <= headBytes
}

// inode identifies a file within the file system.
type inode struct{ dev, ino uint64 }

func (id identity) inode() inode { return inode{id.dev, id.ino} }

// identify returns the identity and size of an open file.
func identify(f *os.File) (identity, int64, error) {
	info, err := f.Stat()
	if err != nil {
		return identity{}, 0, err
	}
	if info.IsDir() {
		return identity{}, 0, fmt.Errorf("read %s: is a directory", f.Name())
	}
	if !info.Mode().IsRegular() {
		return identity{}, 0, fmt.Errorf("read %s: has become a pipe or device since the task started", f.Name())
	}
	in := inodeOf(info)
	id := identity{dev: in.dev, ino: in.ino}
	buf := make([]byte, headBytes)
	n, err := f.ReadAt(buf, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return identity{}, 0, err
	}
	id.head, id.sum = n, sum(buf[:n])
	return id, info.Size(), nil
}

// startsWith reports whether the file still begins with the same bytes.
func (id identity) startsWith(f *os.File) bool {
	buf := make([]byte, id.head)
	n, err := f.ReadAt(buf, 0)
	return n == id.head && (err == nil || errors.Is(err, io.EOF)) && sum(buf) == id.sum
}

func sum(b []byte) uint64 {
	h := fnv.New64a()
	h.Write(b)
	return h.Sum64()
}

func inodeOf(info fs.FileInfo) inode {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return inode{}
	}
	return inode{uint64(st.Dev), uint64(st.Ino)}
}

// deleted reports whether an open file has been deleted.
func deleted(f *os.File) bool {
	info, err := f.Stat()
	if err != nil {
		return false
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && st.Nlink == 0
}
