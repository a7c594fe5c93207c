// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/connectd/connectd/internal/java/javaobject"
)

// ImportMarker is the file in the directory of local state that has the path of the last imported file. It cannot be the directory of
// a connector, in whose name the worker escapes underscores.
const ImportMarker = "_imported_offsets"

// Import stores the offsets of a standalone worker of Kafka Connect in the offsets topic, so that its
// connectors continue where they stopped. It does so once: offsets that are deleted later must not come back.
func (e *Editor) Import(ctx context.Context, file, stateDir string) error {
	if file == "" {
		return nil
	}
	path, err := filepath.Abs(file)
	if err != nil {
		return fmt.Errorf("find the offsets of the standalone worker: %w", err)
	}
	marker := filepath.Join(stateDir, ImportMarker)
	if last, err := os.ReadFile(marker); err == nil && string(last) == path {
		return nil
	}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(data) == 0 {
		return nil // the worker has never stored any
	}
	var entries []javaobject.ByteEntry
	if err == nil {
		entries, err = javaobject.ReadByteMap(data)
	}
	var connectors []string
	if err == nil {
		connectors, err = e.Offsets.Import(ctx, e.Catalog.Group+"-import-offsets", entries)
	}
	if err != nil {
		return fmt.Errorf("import the offsets of the standalone worker from offset.storage.file.filename=%s: %w; without the setting, its sources start from the beginning", path, err)
	}
	if len(connectors) > 0 {
		e.Log.Info("imported the offsets of a standalone worker", "file", path, "connectors", connectors)
	}
	if err := os.MkdirAll(stateDir, 0o700); err != nil {
		return fmt.Errorf("create the state directory: %w", err)
	}
	if err := os.WriteFile(marker, []byte(path), 0o600); err != nil {
		return fmt.Errorf("remember the import of offsets: %w", err)
	}
	return nil
}
