// SPDX-License-Identifier: Apache-2.0

// Package control is how a running task is steered and watched. A [Flow] says when the task may read: it is paused,
// woken, or at its memory limit. A [Monitor] is where it reports: log, warnings, metrics and taps. A [Turn] shares the
// processors between tasks.
//
// The package knows nothing of records and configurations. All other parts of a task use it.
package control
