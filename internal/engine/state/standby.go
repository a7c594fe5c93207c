// SPDX-License-Identifier: Apache-2.0

package state

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
)

// ErrInUse says that a task of this process has the task partition.
var ErrInUse = errors.New("a task of this process uses the state")

// Refresh brings the local copy of one task partition up to date with its changelog, so that a task that starts here later
// has little to replay. It returns ErrInUse if a task has the partition; one that wants to open it waits for the end of the
// refresh. o has exactly one step and one partition, and a directory.
func Refresh(ctx context.Context, o Options) error {
	path := o.storePath(o.Steps[0].Changelog(o.Group, o.Connector), o.Partitions[0])
	done, ok := stores.refresh(path)
	if !ok {
		return ErrInUse
	}
	defer done()
	o.refreshes = true
	t, err := Open(ctx, o)
	if err != nil {
		return err
	}
	return t.Close(ctx)
}

// storePath is the path of a local store without its ending.
func (o Options) storePath(topic string, partition int32) string {
	return filepath.Join(o.Dir, fmt.Sprintf("%s-%d", topic, partition))
}

// stores are the local stores that are used in this process.
var stores = storeUse{tasks: map[string]int{}, refreshed: map[string]chan struct{}{}}

type storeUse struct {
	mu        sync.Mutex
	tasks     map[string]int           // how many tasks have a store open, by path
	refreshed map[string]chan struct{} // closed at the end of a refresh
	closing   sync.Map                 // the errors of databases that are still locked, by directory
}

// failure returns the error of a database that has failed and is still locked; nil for others.
func (u *storeUse) failure(dir string) error {
	found, _ := u.closing.Load(dir)
	err, _ := found.(error)
	return err
}

// refresh begins a refresh unless the store is open, and returns the function that ends it.
func (u *storeUse) refresh(path string) (done func(), ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.tasks[path] > 0 || u.refreshed[path] != nil {
		return nil, false
	}
	end := make(chan struct{})
	u.refreshed[path] = end
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		delete(u.refreshed, path)
		close(end)
	}, true
}

// open waits for the end of a refresh, and counts a task.
func (u *storeUse) open(ctx context.Context, path string) error {
	for {
		u.mu.Lock()
		end := u.refreshed[path]
		if end == nil {
			u.tasks[path]++
			u.mu.Unlock()
			return nil
		}
		u.mu.Unlock()
		select {
		case <-end:
		case <-ctx.Done():
			return fmt.Errorf("wait for the standby copy of the state: %w", context.Cause(ctx))
		}
	}
}

func (u *storeUse) close(path string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.tasks[path]--; u.tasks[path] <= 0 {
		delete(u.tasks, path)
	}
}

// uncount ends the use of the local store by a task.
func (t *Table) uncount() {
	if t.counted {
		t.counted = false
		stores.close(t.tables.o.storePath(t.topic, t.partition))
	}
}
