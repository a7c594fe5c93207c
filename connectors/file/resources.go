// SPDX-License-Identifier: Apache-2.0

package file

import (
	"os"
	"path/filepath"

	"github.com/connectd/connectd/connect"
)

// sinkResources returns the file of a sink. Devices and named pipes can be shared.
func sinkResources(c connect.Config) []connect.Resource {
	path := c.String(fileKey)
	if info, err := os.Stat(path); path == "" || err == nil && !info.Mode().IsRegular() {
		return nil
	}
	r := connect.Resource{Kind: "file", Name: realPath(path), Key: fileKey, Conflict: "The lines of both connectors are mixed in it"}
	if r.Exclusive = c.Bool(exactlyOnceKey); r.Exclusive {
		r.Conflict = "With " + exactlyOnceKey + ", a sink truncates the file when it starts, which removes the lines of the other"
	}
	return []connect.Resource{r}
}

// realPath returns an absolute path without symbolic links, as far as the file or its directory exists.
func realPath(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	if file, err := filepath.EvalSymlinks(path); err == nil {
		return file
	}
	if dir, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil {
		return filepath.Join(dir, filepath.Base(path))
	}
	return path
}
