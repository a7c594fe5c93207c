// SPDX-License-Identifier: Apache-2.0

//go:build crashpoints

package server

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
)

// crashPoint returns a function that kills the process, without any cleanup, when it passes the
// crash point of CONNECTD_CRASH_AT=point:n for the n-th time.
func crashPoint() func(point string) {
	at, ok := os.LookupEnv("CONNECTD_CRASH_AT")
	if !ok {
		return nil
	}
	name, count, _ := strings.Cut(at, ":")
	n, err := strconv.ParseInt(count, 10, 64)
	if err != nil {
		n = 1
	}
	var passed atomic.Int64
	return func(point string) {
		if point != name || passed.Add(1) != n {
			return
		}
		fmt.Fprintf(os.Stderr, "crash point %s\n", point)
		if err := syscall.Kill(os.Getpid(), syscall.SIGKILL); err != nil {
			os.Exit(137)
		}
		select {}
	}
}
