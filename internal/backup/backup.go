// SPDX-License-Identifier: Apache-2.0

// Package backup reads and writes backup files: tar archives that begin with connectd-backup.json, and end with the
// checksums of all files in the form of sha256sum.
package backup

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	infoFile = "connectd-backup.json"
	sumsFile = "SHA256SUMS"
	// format is the version of the archive. Newer versions of connectd can read older formats, but not the reverse.
	format = 1
	// maxText limits the size of infoFile and sumsFile.
	maxText = 64 << 20
)

// Info describes a backup.
type Info struct {
	Format int `json:"format"`
	// Created is the time from which on records are missing.
	Created time.Time `json:"created"`
	// Version is that of connectd.
	Version string `json:"version"`
	// ClusterID is that of the embedded broker.
	ClusterID string `json:"cluster_id"`
}

// File is a file to back up. Name is relative and has slashes; Content writes exactly Size bytes.
type File struct {
	Name    string
	Size    int64
	Content io.WriterTo
}

// Write writes a backup.
func Write(w io.Writer, info Info, files []File) error {
	info.Format = format
	text, err := json.MarshalIndent(info, "", "  ")
	if err != nil {
		return err
	}
	archive := tar.NewWriter(w)
	sums := map[string]hash.Hash{}
	put := func(f File) error {
		sums[f.Name] = sha256.New()
		err := archive.WriteHeader(&tar.Header{Name: f.Name, Size: f.Size, Mode: 0o600, ModTime: info.Created, Typeflag: tar.TypeReg})
		if err != nil {
			return err
		}
		_, err = f.Content.WriteTo(io.MultiWriter(archive, sums[f.Name]))
		return err
	}
	if err := put(File{infoFile, int64(len(text) + 1), bytes.NewBuffer(append(text, '\n'))}); err != nil {
		return err
	}
	for _, f := range files {
		if err := put(f); err != nil {
			return fmt.Errorf("back up %s: %w", f.Name, err)
		}
	}
	list := formatSums(sums)
	if err := put(File{sumsFile, int64(len(list)), strings.NewReader(list)}); err != nil {
		return err
	}
	return archive.Close()
}

// formatSums returns the input of `sha256sum --check`.
func formatSums(sums map[string]hash.Hash) string {
	var list strings.Builder
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		fmt.Fprintf(&list, "%x  %s\n", sums[name].Sum(nil), name)
	}
	return list.String()
}

// Extract writes the files of a backup to dir, and returns when they are on stable storage and their checksums are
// verified. After an error dir may have some of the files.
func Extract(r io.Reader, dir string) (Info, error) {
	archive := tar.NewReader(r)
	sums := map[string]hash.Hash{}
	info, err := readInfo(archive, sums)
	if err != nil {
		return info, err
	}
	for {
		h, err := archive.Next()
		if err != nil {
			return info, fmt.Errorf("the backup is incomplete or corrupt: %w", unexpected(err))
		}
		if h.Name == sumsFile {
			list, err := io.ReadAll(io.LimitReader(archive, maxText))
			if err != nil {
				return info, fmt.Errorf("the backup is incomplete or corrupt: %w", unexpected(err))
			}
			return info, compareSums(string(list), formatSums(sums))
		}
		if h.Typeflag != tar.TypeReg || !filepath.IsLocal(h.Name) || sums[h.Name] != nil {
			return info, fmt.Errorf("the backup is corrupt: unexpected entry %q", h.Name)
		}
		sums[h.Name] = sha256.New()
		if err := extractFile(filepath.Join(dir, filepath.FromSlash(h.Name)), io.TeeReader(archive, sums[h.Name])); err != nil {
			return info, fmt.Errorf("restore %s: %w", h.Name, err)
		}
	}
}

// readInfo reads the first file, by which a backup differs from other files.
func readInfo(archive *tar.Reader, sums map[string]hash.Hash) (Info, error) {
	var info Info
	h, err := archive.Next()
	if err != nil || h.Name != infoFile {
		return info, errors.New("not a backup of connectd")
	}
	text, err := io.ReadAll(io.LimitReader(archive, maxText))
	if err != nil {
		return info, fmt.Errorf("the backup is incomplete or corrupt: %w", unexpected(err))
	}
	if err := json.Unmarshal(text, &info); err != nil || info.Format < 1 {
		return info, fmt.Errorf("the backup is corrupt: %s has no valid format", infoFile)
	}
	if info.Format > format {
		return info, fmt.Errorf("the backup has format %d, but this version of connectd supports formats up to %d: use connectd %s or newer", info.Format, format, info.Version)
	}
	sums[infoFile] = sha256.New()
	sums[infoFile].Write(text)
	return info, nil
}

// unexpected returns err, or io.ErrUnexpectedEOF for io.EOF.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func extractFile(path string, r io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("the backup is incomplete: %w", err)
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// compareSums returns an error that names the first file with another checksum.
func compareSums(want, got string) error {
	if want == got {
		return nil
	}
	expected := strings.Split(want, "\n")
	for _, line := range strings.Split(got, "\n") {
		if !slices.Contains(expected, line) {
			_, name, _ := strings.Cut(line, "  ")
			return fmt.Errorf("the backup is corrupt: wrong checksum of %s", name)
		}
	}
	return errors.New("the backup is corrupt: a file is missing")
}
