// SPDX-License-Identifier: Apache-2.0

package pgtest

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ulikunitz/xz"

	"github.com/connectd/connectd/internal/testkit"
)

// smallJar is packed like a release.
func smallJar(t *testing.T) []byte {
	var jar bytes.Buffer
	outer := zip.NewWriter(&jar)
	entry, err := outer.Create("postgres-linux-x86_64.txz")
	testkit.Must(t, err)
	packed, err := xz.NewWriter(entry)
	testkit.Must(t, err)
	files := tar.NewWriter(packed)
	for _, name := range []string{"bin/initdb", "bin/postgres", "lib/libpq.so.5"} {
		testkit.Must(t, files.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(name))}))
		_, err := files.Write([]byte(name))
		testkit.Must(t, err)
	}
	testkit.Must(t, files.WriteHeader(&tar.Header{Name: "lib/libpq.so", Typeflag: tar.TypeSymlink, Linkname: "libpq.so.5"}))
	testkit.Must(t, errors.Join(files.Close(), packed.Close(), outer.Close()))
	return jar.Bytes()
}

// repository serves a release and counts the requests.
func repository(t *testing.T) (downloader, release, *atomic.Int32) {
	jar, requests := smallJar(t), &atomic.Int32{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if r.URL.Path != "/io/zonky/test/postgres/embedded-postgres-binaries-p/17.1.0/embedded-postgres-binaries-p-17.1.0.jar" {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write(jar) // the client reports what is missing
	}))
	t.Cleanup(server.Close)
	d := downloader{server.URL, filepath.Join(t.TempDir(), "cache"), &strings.Builder{}}
	return d, release{"17.1.0", "p", fmt.Sprintf("%x", sha256.Sum256(jar))}, requests
}

// TestOneDownloadForAll starts as many at once as go test starts packages, after a download that was killed.
func TestOneDownloadForAll(t *testing.T) {
	d, r, requests := repository(t)
	install(t, filepath.Join(d.cache, "postgres-17.1.0-p.partial", "bin"), "initdb")
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			d := d
			d.notices = &strings.Builder{}
			if bin, err := d.install(t.Context(), r); err != nil || !complete(bin) {
				t.Errorf("installed %q, %v", bin, err)
			}
		})
	}
	all.Wait()
	if n := requests.Load(); n != 1 {
		t.Errorf("%d downloads, want 1", n)
	}
}

func TestDownloadSaysSoOnce(t *testing.T) {
	d, r, _ := repository(t)
	for range 2 {
		_, err := d.install(t.Context(), r)
		testkit.Must(t, err)
	}
	if said := fmt.Sprint(d.notices); strings.Count(said, "Downloading PostgreSQL 17.1.0") != 1 || !strings.Contains(said, d.cache) {
		t.Errorf("it said %q", said)
	}
}

func TestFailedDownloadInstallsNothing(t *testing.T) {
	d, good, _ := repository(t)
	for says, r := range map[string]release{
		"but 0000 is pinned": {good.version, good.platform, "0000"},
		"404 Not Found":      {"17.2.0", good.platform, good.sha256},
	} {
		if _, err := d.install(t.Context(), r); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("error %v, want %q", err, says)
		}
	}
	if left, err := filepath.Glob(filepath.Join(d.cache, "*", "*")); err != nil || len(left) > 0 {
		t.Errorf("the cache has %v, %v", left, err)
	}
}

func TestVersionThatIsNotPinned(t *testing.T) {
	t.Setenv(EnvBin, "")
	t.Setenv(EnvVersion, "1")
	if _, err := FindPrograms(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "no download of PostgreSQL 1 is pinned") {
		t.Errorf("error %v", err)
	}
}

func TestMirror(t *testing.T) {
	from, to := filepath.Join(t.TempDir(), "from"), filepath.Join(t.TempDir(), "to")
	testkit.Must(t, unpack(smallJar(t), from))
	for range 2 { // as when a server is started again in its directory
		testkit.Must(t, account{}.mirror(from, to))
	}
	testkit.Must(t, os.RemoveAll(from))
	if text, err := os.ReadFile(filepath.Join(to, "lib", "libpq.so")); err != nil || string(text) != "lib/libpq.so.5" || !complete(filepath.Join(to, "bin")) {
		t.Errorf("the link leads to %q, %v", text, err)
	}
}
