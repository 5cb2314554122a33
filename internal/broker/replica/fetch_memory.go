// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"sync/atomic"

	"gregor/internal/base/memory"
)

// defaultMaxTotal is the default of replica.fetch.response.max.bytes.
const defaultMaxTotal = 10 << 20

// answerMemory is the memory for the answers of all fetchers, of which there is one for each leader and lane.
type answerMemory struct {
	// fetching counts the fetchers that wait for an answer or apply one.
	fetching atomic.Int64
	// held is the size of the records that are being applied.
	held atomic.Int64
}

// begin counts a fetch until end, and returns the size that it may ask for.
func (m *answerMemory) begin(maxTotal int) int {
	return answerSize(maxTotal, memory.Process().Share(memory.Copies), m.fetching.Add(1))
}

func (m *answerMemory) end() { m.fetching.Add(-1) }

// hold counts an answer until release is called with the result.
func (m *answerMemory) hold(a *FetchAnswer) (bytes int64) {
	for i := range a.Partitions {
		bytes += int64(len(a.Partitions[i].Records))
	}
	m.held.Add(bytes)
	return bytes
}

func (m *answerMemory) release(bytes int64) { m.held.Add(-bytes) }

// answerSize divides a share of memory among the fetchers, unless an operator has chosen the size. No fetcher waits for another,
// and a leader sends its first batch even if that is larger.
func answerSize(maxTotal int, share, fetchers int64) int {
	const least = 1 << 20
	if maxTotal != defaultMaxTotal {
		return maxTotal
	}
	return int(min(max(share/fetchers, least), defaultMaxTotal))
}
