// SPDX-License-Identifier: Apache-2.0

package extsort

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/connectd/connectd/connect"
)

// Sorter collects changes of keys. It is not safe for concurrent use.
type Sorter struct {
	path  string
	limit int // the size of a buffer at which it is sorted and written; there are two

	fill  *runBuffer
	spare *runBuffer // nil while it is being written
	runs  *os.File
	ends  []int64 // of the runs in the file
	saved chan savedRun
}

// savedRun is the result of writing a buffer.
type savedRun struct {
	buffer *runBuffer
	length int64
	err    error
}

// New returns a sorter with two buffers of limit bytes. Once one is full, it creates a private file at path, which the
// caller deletes after Close.
func New(path string, limit int) *Sorter {
	return &Sorter{path: path, limit: limit, fill: &runBuffer{limit: limit}, spare: &runBuffer{limit: limit}, saved: make(chan savedRun, 1)}
}

// Add adds a change; a nil value deletes the key.
func (s *Sorter) Add(key, value []byte) error {
	s.fill.add(key, value)
	if s.fill.size() < s.limit {
		return nil
	}
	if err := s.wait(); err != nil {
		return err
	}
	if s.runs == nil {
		if err := s.create(); err != nil {
			return err
		}
	}
	full := s.fill
	s.fill, s.spare = s.spare, nil
	go func() {
		var n int64
		err := connect.Guard(func() (err error) {
			full.sort()
			n, err = full.writeTo(s.runs)
			return err
		})
		s.saved <- savedRun{full, n, err}
	}()
	return nil
}

func (s *Sorter) create() (err error) {
	if err := os.MkdirAll(filepath.Dir(s.path), 0o700); err != nil {
		return err
	}
	s.runs, err = os.OpenFile(s.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	return err
}

// wait waits until the previous buffer has been written.
func (s *Sorter) wait() error {
	if s.spare != nil {
		return nil
	}
	saved := <-s.saved
	s.spare = saved.buffer
	s.spare.reset()
	end := saved.length
	if n := len(s.ends); n > 0 {
		end += s.ends[n-1]
	}
	s.ends = append(s.ends, end)
	return saved.err
}

// Clear discards all changes so far.
func (s *Sorter) Clear() error {
	err := s.wait()
	s.fill.reset()
	s.ends = nil
	if s.runs != nil && err == nil {
		_, err = s.runs.Seek(0, io.SeekStart)
		err = errors.Join(err, s.runs.Truncate(0))
	}
	return err
}

// Each calls fn with the keys that are not deleted, in order, and their last values. Both are only valid during the call.
func (s *Sorter) Each(fn func(key, value []byte) error) error {
	if err := s.wait(); err != nil {
		return err
	}
	s.fill.sort()
	var runs []run
	start := int64(0)
	for _, end := range s.ends {
		buffer := make([]byte, min(maxRunRead, max(s.limit/len(s.ends), minRunRead)))
		runs = append(runs, &storedRun{r: io.NewSectionReader(s.runs, start, end-start), buf: buffer})
		start = end
	}
	merger, err := newRunMerger(append(runs, &bufferedRun{b: s.fill}))
	if err != nil {
		return err
	}
	return merger.each(fn)
}

// Close closes the file.
func (s *Sorter) Close() error {
	err := s.wait()
	if s.runs != nil {
		err = errors.Join(err, s.runs.Close())
	}
	return err
}
