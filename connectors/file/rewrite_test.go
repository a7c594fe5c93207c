// SPDX-License-Identifier: Apache-2.0

package file

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/connect"
	"github.com/connectd/connectd/internal/testkit"
)

// drain returns and commits the lines that the task finds without waiting, at most n in a batch.
func (t *testTask) drain(n int) (lines []string) {
	t.t.Helper()
	for idle := 0; idle < 4; idle++ { // a closed file that has lost its name is given up after several scans
		b := &connect.Batch{MaxRecords: n, MaxBytes: 1 << 20}
		t.rescan = time.Time{}
		testkit.Must(t.t, t.scan(b, n))
		for i := range b.Records {
			testkit.Must(t.t, b.Records[i].Err)
			lines, idle = append(lines, string(b.Records[i].RawValue)), 0
			if i+1 == len(b.Records) || b.Records[i+1].Source != b.Records[i].Source {
				t.commit(t.Position(b, i))
			}
		}
		for _, p := range b.Progress {
			t.commit(p)
		}
	}
	return lines
}

func textOf(lines []string) string { return strings.Join(lines, "\n") + "\n" }

// rewrites are the ways to give a path new content.
var rewrites = []func(t *testing.T, path, text string){
	func(t *testing.T, path, text string) { overwrite(t, path, text) },
	func(t *testing.T, path, text string) {
		overwrite(t, path+".tmp", text)
		rename(t, path+".tmp", path)
	},
	func(t *testing.T, path, text string) {
		testkit.Must(t, os.Remove(path))
		overwrite(t, path, text)
	},
}

// TestRewrittenFilesAgainstModel appends to files with the same long first line, and rewrites them with one other line.
// The model: an append yields the new lines, and a rewrite all lines.
func TestRewrittenFilesAgainstModel(t *testing.T) {
	t.Parallel()
	seed := testkit.Seed(t)
	for i := range uint64(18) {
		format, glob, closed := []string{formatString, formatJSON, formatCSV}[i%3], i/3%3 > 0, i/3%3 == 2
		t.Run(fmt.Sprintf("%d %s glob=%t closed=%t", i, format, glob, closed), func(t *testing.T) {
			rewriteRandomly(t, rand.New(rand.NewPCG(seed, i)), format, glob, closed)
		})
	}
}

func rewriteRandomly(t *testing.T, r *rand.Rand, format string, glob, closed bool) {
	dir := t.TempDir()
	paths := []string{filepath.Join(dir, "a.txt")}
	p := map[string]string{fileKey: paths[0], topicKey: "t", formatKey: format}
	if glob {
		paths, p[fileKey] = append(paths, filepath.Join(dir, "b.txt")), filepath.Join(dir, "*.txt")
	}
	rows := func(n int) (lines []string) {
		for range n {
			lines = append(lines, fmt.Sprintf(`"%016x%s"`, r.Uint64(), strings.Repeat("x", 80)))
		}
		return lines
	}
	first := 0
	if format == formatCSV {
		first = 1
	}
	var task *testTask
	start := func(offsets []connect.Position) {
		if task = startTask(t, p, offsets...); closed {
			task.limit = &fileLimit{left: 1}
		}
	}
	start(nil)
	defer func() { task.stop() }()
	check := func(what string, want []string) {
		if got := task.drain(1 + r.IntN(300)); !slices.Equal(got, want) {
			t.Fatalf("%s: got %d lines, want %d\n%s", what, len(got), len(want), task.log)
		}
	}
	files := map[string][]string{}
	for _, path := range paths {
		files[path] = append([]string{`"` + strings.Repeat("h", 1400) + `"`}, rows(2)...)
		overwrite(t, path, textOf(files[path]))
		check("new file", files[path][first:])
	}
	for range 25 {
		path, stopped, how := paths[r.IntN(len(paths))], r.IntN(2) == 0, r.IntN(len(rewrites)+1)
		if stopped {
			task.stop()
		}
		lines, want, at := files[path], rows(1+r.IntN(100)), 0
		if how == len(rewrites) {
			files[path] = append(lines, want...)
			appendTo(t, path, textOf(want))
		} else {
			at = []int{1, 1 + r.IntN(len(lines)-1), len(lines) - 1}[r.IntN(3)]
			lines[at] = rows(1)[0]
			files[path] = [][]string{lines, append(lines, want...), lines[:at+1]}[r.IntN(3)]
			want = files[path][first:]
			rewrites[how](t, path, textOf(files[path]))
		}
		if stopped {
			start(task.offsets)
		}
		check(fmt.Sprintf("way %d, stopped=%t, line %d of %d", how, stopped, at, len(lines)), want)
	}
}

func TestChecksumDoesNotDependOnChunks(t *testing.T) {
	r := rand.New(rand.NewPCG(testkit.Seed(t), 0))
	text := make([]byte, 40*blockBytes)
	for i := range text {
		text[i] = byte(r.Uint32())
	}
	path := filepath.Join(t.TempDir(), "f")
	overwrite(t, path, string(text))
	f, err := os.Open(path)
	testkit.Must(t, err)
	defer f.Close()
	for at := (filePosition{}); at.bytes < int64(len(text)); {
		n := []int64{1, r.Int64N(3 * blockBytes), blockBytes - at.bytes%blockBytes, blockBytes}[r.IntN(4)]
		end := min(at.bytes+n, int64(len(text)))
		at = filePosition{bytes: end, sum: parseChecksum(at.sum.add(at.bytes, text[at.bytes:end]).String())}
		if at.sum != (checksum{}).add(0, text[:end]) || !at.endsIn(f) || !at.wholeIn(f) {
			t.Fatalf("the checksum at %d is %s", end, at.sum)
		}
	}
}

// Offsets without a checksum get one, also in a file that is too large to be compared completely.
func TestRewriteAfterOffsetWithoutChecksum(t *testing.T) {
	for _, size := range []int{1000, wholeBytes + 5000} {
		for _, old := range []bool{false, true} {
			path, p := props(t)
			begin := strings.Repeat(strings.Repeat("x", 499_999)+"\n", size/500_000) + strings.Repeat("x", size%500_000-1) + "\n"
			overwrite(t, path, begin+"mon\n")
			offset := kafkaConnectOffset(path, int64(size+4))
			if old {
				f, err := os.Open(path)
				testkit.Must(t, err)
				id, _, err := identify(f)
				testkit.Must(t, err)
				testkit.Must(t, f.Close())
				offset.Offset = connect.Map(offsetOf(uncounted(int64(size+4)), id.String()).Map()[:3])
			}
			task := startTask(t, p, offset)
			task.nothing()
			task = task.restart(p)
			task.nothing()
			task.stop()
			overwrite(t, path, begin+"tue\n")
			task = startTask(t, p, task.offsets...)
			if got := task.drain(100); textOf(got) != begin+"tue\n" || kindsOf(task.warnings) != replacedFile {
				t.Errorf("size %d, old %t: %d lines, warnings %q", size, old, len(got), kindsOf(task.warnings))
			}
			task.stop()
		}
	}
}

func TestPostponedComparisonIsMadeLater(t *testing.T) {
	path, p := props(t)
	lines := slices.Repeat([]string{strings.Repeat("x", 999)}, 30)
	overwrite(t, path, textOf(lines))
	task := startTask(t, p)
	defer task.stop()
	task.drain(100)
	task.compareFrom = time.Now().Add(time.Hour)
	lines[10] = strings.Repeat("y", 999)
	overwrite(t, path, textOf(lines))
	testkit.Must(t, os.Chtimes(path, time.Time{}, time.Now().Add(-time.Hour)))
	task.nothing()
	task.compareFrom = time.Time{}
	if got := task.drain(100); !slices.Equal(got, lines) || kindsOf(task.warnings) != rewrittenFile {
		t.Errorf("%d lines, warnings %q", len(got), kindsOf(task.warnings))
	}
}

func TestRewriteDuringBacklog(t *testing.T) {
	path, p := props(t, "batch.size", "1")
	header := strings.Repeat("h", 300)
	overwrite(t, path, textOf([]string{header, "mon-a", "mon-b"}))
	task := startTask(t, p)
	defer task.stop()
	task.want(header, "mon-a")
	lines := []string{header, "tue-a", "tue-b"}
	overwrite(t, path, textOf(lines))
	if got := task.drain(100); !slices.Equal(got, lines) || kindsOf(task.warnings) != truncatedFile {
		t.Errorf("lines %q, warnings %q", got, kindsOf(task.warnings))
	}
}

func TestJSONWithByteOrderMark(t *testing.T) {
	path, p := props(t, formatKey, formatJSON)
	overwrite(t, path, byteOrderMark+"\"a\"\n")
	task := startTask(t, p)
	defer task.stop()
	task.want("a")
}
