// SPDX-License-Identifier: Apache-2.0

// Package extsort is an external merge sort for changes of keys, which keeps the last change of each key. Changes are
// sorted in memory and written to a file in runs, which are merged at the end. Start with Sorter.
package extsort
