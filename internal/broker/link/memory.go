// SPDX-License-Identifier: Apache-2.0

package link

import "sync/atomic"

// A worker holds one answer at a time, so its memory does not depend on the lag.
const (
	fetchBytes          = 8 << 20
	leastPartitionBytes = 1 << 20
	leastFetchBytes     = 16 << 10
)

// answerMemory is the memory for the answers of all links of a broker, which have a worker for each leader of their sources.
type answerMemory struct {
	// fetching counts the workers that wait for an answer or carry one out.
	fetching atomic.Int64
	// held is the size of the answers that are being carried out.
	held atomic.Int64
}

// fetchSize divides a share of memory among the workers. A source sends its first batch even if that is larger.
func fetchSize(share, workers int64) int64 {
	const least = 256 << 10
	return min(max(share/max(workers, 1), least), fetchBytes)
}
