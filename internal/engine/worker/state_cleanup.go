// SPDX-License-Identifier: Apache-2.0

package worker

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	// warnStateNotRemoved is the kind of the warning that the local state of a deleted connector still takes space.
	warnStateNotRemoved = "local_state_not_removed"
	// discarded is the name of a directory while it is being removed. No connector has it, since stateName escapes the dot.
	discarded = ".deleted"
)

// stateNames matches the results of stateName.
var stateNames = regexp.MustCompile(`^([A-Za-z0-9-]|_x[0-9A-F]{2})([A-Za-z0-9.-]|_x[0-9A-F]{2})*$`)

// removeUnusedState removes the local state of connectors that do not exist, whenever they were deleted. It is only a copy: a
// connector that is created again restores it from its changelogs. No standby copy may be refreshed meanwhile. It calls
// removing before it removes any.
func (w *Worker) removeUnusedState(ctx context.Context, removing func()) error {
	entries, err := os.ReadDir(w.o.StateDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	trash := filepath.Join(w.o.StateDir, discarded)
	if err := os.RemoveAll(trash); err != nil {
		return err
	}
	w.mu.Lock()
	used := w.stateInUse()
	w.mu.Unlock()
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
		return !e.IsDir() || !stateNames.MatchString(e.Name()) || used[strings.ToLower(e.Name())]
	})
	if len(entries) == 0 || w.config.Sync(ctx) != nil { // without the end of the config topic, nothing is known to be deleted
		return nil
	}
	removing()
	var errs []error
	for _, e := range entries {
		errs = append(errs, w.discardState(e.Name(), trash), os.RemoveAll(trash))
	}
	return errors.Join(errs...)
}

// discardState renames a directory of state unless it is in use. No connector starts meanwhile.
func (w *Worker) discardState(dir, trash string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stateInUse()[strings.ToLower(dir)] {
		return nil
	}
	w.log.Info("removing the local state of a deleted connector", "directory", dir)
	return os.Rename(filepath.Join(w.o.StateDir, dir), trash)
}

// stateInUse returns the directories of the connectors that exist or still stop. They are in lower case, which some file systems
// do not distinguish. The caller holds Worker.mu.
func (w *Worker) stateInUse() map[string]bool {
	used := map[string]bool{}
	for _, name := range w.config.Names() {
		used[strings.ToLower(stateName(name))] = true
	}
	for name := range w.connectors {
		used[strings.ToLower(stateName(name))] = true
	}
	return used
}
