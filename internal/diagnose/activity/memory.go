// SPDX-License-Identifier: Apache-2.0

package activity

import "time"

// Memory is the memory of a node's process, in bytes.
type Memory struct {
	Limit  int64  `json:"limit"`
	Source string `json:"source"` // gregor.memory.bytes, cgroup, machine or assumed
	// InUse is what the process holds without garbage, as of its last collection.
	InUse int64 `json:"in_use"`
	// Threshold is the value of InUse from which it refuses new work of clients.
	Threshold int64       `json:"threshold"`
	Uses      []MemoryUse `json:"uses,omitempty"`
	// ClosedLogs counts the logs on disk that the node does not open, because they do not fit.
	ClosedLogs int `json:"closed_logs,omitempty"`
	// LongestWait is nil while no work waits for memory.
	LongestWait *MemoryWait `json:"longest_wait,omitempty"`
}

// MemoryWait describes the work that waits for the memory of one use.
type MemoryWait struct {
	Use  string `json:"use"`
	Jobs int64  `json:"jobs"`
	// Lasted is how long at least one job has been waiting, without a break.
	Lasted time.Duration `json:"lasted"`
}

// OtherMemory names the part of Memory.InUse that belongs to no use.
const OtherMemory = "other"

// MemoryUse is the memory for one purpose.
type MemoryUse struct {
	Name     string `json:"name"`
	Held     int64  `json:"held"`
	Share    int64  `json:"share,omitempty"`    // Stored state has none.
	Waiting  int64  `json:"waiting,omitempty"`  // This many jobs wait for room in the share.
	Waits    int64  `json:"waits,omitempty"`    // It counts those jobs since the start.
	Borrowed int64  `json:"borrowed,omitempty"` // It is the part of Held that the process has lent beyond the share.
	Refused  int64  `json:"refused,omitempty"`  // It counts since the start.
}
