// SPDX-License-Identifier: Apache-2.0

package pgtest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// EnvBin is the environment variable with the directory of initdb and postgres. Options.Bin takes
// precedence.
const EnvBin = "CONNECTD_TEST_POSTGRES_BIN"

// EnvVersion is the environment variable with a major version, from 13 to 19, whose pinned release
// is used instead of an installed one. EnvBin takes precedence.
const EnvVersion = "CONNECTD_TEST_POSTGRES_VERSION"

// oldestMajor is the oldest version that the connector supports.
const oldestMajor = 13

// alternatives is the advice when a download fails.
const alternatives = "install PostgreSQL (Debian: apt-get install postgresql; Alpine: apk add postgresql postgresql-contrib; " +
	"Fedora: dnf install postgresql-server postgresql-contrib; macOS: brew install postgresql@17), or set " +
	EnvBin + " to the directory of initdb and postgres, or " + EnvRepository + " to a mirror of Maven Central"

// packageDirs are the directories in which packages install the server programs, one per version.
var packageDirs = []string{
	"/usr/lib/postgresql/*/bin",
	"/usr/pgsql-*/bin",
	"/usr/libexec/postgresql*",
	"/opt/homebrew/opt/postgresql*/bin",
	"/usr/local/opt/postgresql*/bin",
	"/home/linuxbrew/.linuxbrew/opt/postgresql*/bin",
	"/Applications/Postgres.app/Contents/Versions/*/bin",
}

// finder looks for the programs of the server.
type finder struct {
	named    string // set by the user: no other directory is searched
	major    string // set by the user: this version is downloaded
	root     string // prefix of packageDirs; only set in tests
	bindir   func(context.Context) string
	lookPath func(string) (string, error)
	download func(ctx context.Context, major string) (string, error)
}

func newFinder(named string) finder {
	if named == "" {
		named = os.Getenv(EnvBin)
	}
	return finder{named: named, major: os.Getenv(EnvVersion), bindir: pgConfigBindir, lookPath: exec.LookPath, download: download}
}

func pgConfigBindir(ctx context.Context) string {
	out, err := exec.CommandContext(ctx, "pg_config", "--bindir").Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}

// find returns the directory of initdb and postgres, or "".
func (f finder) find(ctx context.Context) string {
	if dir := f.bindir(ctx); complete(dir) {
		return dir
	}
	var found []string
	for _, pattern := range packageDirs {
		dirs, err := filepath.Glob(f.root + pattern)
		if err == nil {
			found = append(found, dirs...)
		}
	}
	slices.SortStableFunc(found, func(a, b string) int {
		return cmp.Compare(version(strings.TrimPrefix(b, f.root)), version(strings.TrimPrefix(a, f.root)))
	})
	for _, dir := range found {
		if complete(dir) {
			return dir
		}
	}
	return f.inPath()
}

// take returns the directory that the user named, in full.
func (f finder) take() (string, error) {
	dir, err := filepath.Abs(f.named)
	if err != nil {
		return "", fmt.Errorf("find PostgreSQL: %w", err)
	}
	if !complete(dir) {
		return "", fmt.Errorf("find PostgreSQL: directory %s, named by %s or Options.Bin, must hold initdb and postgres", dir, EnvBin)
	}
	return dir, nil
}

func (f finder) inPath() string {
	path, err := f.lookPath("postgres")
	if err != nil {
		return ""
	}
	if real, err := filepath.EvalSymlinks(path); err == nil && complete(filepath.Dir(real)) {
		return filepath.Dir(real)
	}
	if complete(filepath.Dir(path)) {
		return filepath.Dir(path)
	}
	return ""
}

// complete reports whether a server can be made and run with what is in dir; client
// packages come without initdb.
func complete(dir string) bool {
	if dir == "" {
		return false
	}
	for _, name := range []string{"initdb", "postgres"} {
		if !executable(filepath.Join(dir, name)) {
			return false
		}
	}
	return true
}

func executable(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir() && info.Mode()&0o111 != 0
}

var versionInPath = regexp.MustCompile(`\d+(\.\d+)?`)

// version returns the number in the path of a package, 0 if there is none.
func version(dir string) float64 {
	v, err := strconv.ParseFloat(versionInPath.FindString(dir), 64)
	if err != nil {
		return 0
	}
	return v
}

// Programs are the initdb and postgres that servers are started from.
type Programs struct {
	// Dir is their directory.
	Dir string
	// Downloaded is true for a pinned release in the user's cache directory.
	Downloaded bool
}

// FindPrograms returns the programs in the directory named, or else in the one that EnvBin names, or an
// error if they are not there. If no directory is named, it returns the installed programs. If there
// are none, or EnvVersion is set, it returns a pinned release; the first such call downloads it, and
// says so on standard error.
func FindPrograms(ctx context.Context, named string) (Programs, error) {
	return newFinder(named).programs(ctx)
}

func (f finder) programs(ctx context.Context) (Programs, error) {
	if f.named != "" {
		dir, err := f.take()
		return Programs{Dir: dir}, err
	}
	if f.major == "" {
		if dir := f.find(ctx); dir != "" && !tooOld(ctx, dir) {
			return Programs{Dir: dir}, nil
		}
	}
	dir, err := f.download(ctx, cmp.Or(f.major, defaultMajor))
	if err != nil {
		return Programs{}, fmt.Errorf("download PostgreSQL: %w; %s", err, alternatives)
	}
	return Programs{Dir: dir, Downloaded: true}, nil
}

func download(ctx context.Context, major string) (string, error) {
	r, err := pinned(major)
	if err != nil {
		return "", err
	}
	d, err := newDownloader()
	if err != nil {
		return "", err
	}
	return d.install(ctx, r)
}

// Version returns the version of the programs, such as "17.11".
func (p Programs) Version(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, filepath.Join(p.Dir, "postgres"), "--version").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("run postgres --version: %w: %s; %s", err, lastLines(string(out), 3), alternatives)
	}
	return versionInPath.FindString(string(out)), nil
}

func tooOld(ctx context.Context, dir string) bool {
	v, err := Programs{Dir: dir}.Version(ctx)
	return err == nil && version(v) < oldestMajor
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
