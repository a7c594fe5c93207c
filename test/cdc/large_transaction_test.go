// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/connectd/connectd/test/harness"
)

// largeRows returns the number of rows in the large transaction. The documentation promises bounded
// memory for 5,000,000, which take minutes.
func largeRows(t *testing.T) int {
	t.Helper()
	text, ok := os.LookupEnv("CONNECTD_LARGE_ROWS")
	if !ok {
		return 100_000
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("CONNECTD_LARGE_ROWS is %q", text)
	}
	return n
}

// memoryBound is the maximum memory of the daemon, including its embedded broker, during a large
// transaction.
const memoryBound = 200 << 20

// TestCDCLargeTransactionInBoundedMemory captures one large transaction and checks the peak memory
// of the process.
func TestCDCLargeTransactionInBoundedMemory(t *testing.T) {
	n := largeRows(t)
	pg := harness.SharedPostgres(t)
	if n < 1_000_000 { // more than the server keeps in memory by default
		pg.Do(fmt.Sprintf("ALTER DATABASE %q SET logical_decoding_work_mem = '1MB'", pg.DB))
	}
	w := captureItems(t, pg, nil)
	writer := pg.Connect()
	before := readProcess(t, w.d.PID())
	began := time.Now()
	run := func(sql string) {
		if _, err := writer.Exec(context.Background(), sql); err != nil {
			t.Fatal(err)
		}
	}
	run("BEGIN")
	run(fmt.Sprintf("INSERT INTO items SELECT generate_series(4, %d)", n+3))
	written := time.Now()
	run("COMMIT")
	committed := time.Now()
	first, last := w.consume(n + 3)
	after := readProcess(t, w.d.PID())
	t.Logf("%d rows written in %v; first record %v and last %v after the commit (%.0f rows/s); VmHWM %d MiB (%d before), VmRSS %d MiB, CPU %v",
		n, written.Sub(began).Round(time.Millisecond), first.Sub(committed).Round(time.Millisecond), last.Sub(committed).Round(time.Millisecond),
		float64(n)/last.Sub(committed).Seconds(), after.most>>20, before.most>>20, after.now>>20, after.cpu-before.cpu)
	if after.most > memoryBound && !harness.Race() {
		t.Errorf("peak memory was %d MiB", after.most>>20)
	}
}

// process contains statistics of the kernel for a process.
type process struct {
	most, now int64 // resident bytes
	cpu       time.Duration
}

func readProcess(t *testing.T, pid int) process {
	t.Helper()
	var p process
	dir := "/proc/" + strconv.Itoa(pid)
	status, err := os.ReadFile(dir + "/status")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(status)) {
		for name, to := range map[string]*int64{"VmHWM:": &p.most, "VmRSS:": &p.now} {
			if !strings.HasPrefix(line, name) {
				continue
			}
			if _, err := fmt.Sscan(strings.TrimPrefix(line, name), to); err != nil {
				t.Fatal(err)
			}
			*to <<= 10
		}
	}
	stat, err := os.ReadFile(dir + "/stat")
	if err != nil {
		t.Fatal(err)
	}
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')'):]))
	for _, ticks := range fields[12:14] { // utime and stime, in hundredths of a second
		n, err := strconv.Atoi(ticks)
		if err != nil {
			t.Fatal(err)
		}
		p.cpu += time.Duration(n) * 10 * time.Millisecond
	}
	return p
}
