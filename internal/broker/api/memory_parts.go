// SPDX-License-Identifier: Apache-2.0

package api

import (
	"runtime"

	"gregor/internal/base/memory"
)

// RequestMemory divides the share of requests. Produce and Fetch have their own parts, so that records flow while others wait.
type RequestMemory struct {
	// Buffers is the size of the connections' buffers.
	Buffers               int64
	Produce, Fetch, Other *Memory
	Responses             *Responses
	// FetchPartitions bounds the partitions of all fetch sessions, and also those of all fetches that wait.
	FetchPartitions int
}

const (
	// responseBytesPerCore bounds the unwritten responses of a large node. More would only let slow clients hold more.
	responseBytesPerCore = 32 << 20
	// limitPerFetchPartition gives the sessions and the waiting fetches, which are mostly of the same partitions, about a tenth of
	// the limit when both are full.
	limitPerFetchPartition = 5 << 10
)

// NewRequestMemory returns the parts for a process with that memory limit.
func NewRequestMemory(limit int64) *RequestMemory {
	share, cores := memory.Requests.ShareOf(limit), runtime.GOMAXPROCS(0)
	return &RequestMemory{
		Buffers: share / 2, Produce: newMemoryPart(share / 10), Fetch: newMemoryPart(share / 10), Other: newMemoryPart(share / 10),
		Responses:       NewResponses(min(share/5, int64(cores)*responseBytesPerCore), cores),
		FetchPartitions: int(limit / limitPerFetchPartition),
	}
}

// Short tells whether requests wait for memory that clients without progress may hold.
func (m *RequestMemory) Short() bool {
	return m.Produce.Short() || m.Fetch.Short() || m.Other.Short() || m.Responses.short()
}

// Bytes returns what requests and responses hold, without the connections' buffers.
func (m *RequestMemory) Bytes() int64 {
	return m.Produce.bytes() + m.Fetch.bytes() + m.Other.bytes() + m.Responses.bytes()
}
