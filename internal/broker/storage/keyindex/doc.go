// SPDX-License-Identifier: Apache-2.0

// Package keyindex finds the offsets of a key in one log. The index is derived data: for any range
// of offsets it either has a candidate for every record of the key, or says that the range is not
// indexed. A candidate may be wrong, so the caller reads its record.
//
//	Start                                                    Committed   End
//	  ├────── run ──────┼── run ──┤ not indexed ├─ run ─┼────── table ──────┤
//
// A run is an immutable file with the sorted entries of a range of committed offsets. The table
// has the entries of the newest records, in memory. The Indexer of a log directory fills the
// tables, writes them as runs, indexes the ranges between runs, and merges runs.
//
// One invariant makes a manifest unnecessary: every run on disk is true of the log, because
// Invalidate removes it durably before the log gets other records in its range. So any choice
// among the files that a crash has left is a valid index.
//
// Read index.go, find.go and follow.go first. run.go and run_writer.go have the file format, and
// plan.go decides what to do next. docs/architecture/keys.md gives the reasons for the design.
package keyindex
