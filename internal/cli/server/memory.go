// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// The server's live heap is small, and most of its garbage comes from requests, whose size clients
// decide. So the garbage collector runs rarely while the heap is small, and a soft limit bounds the
// heap. GOGC and GOMEMLIMIT override both.
const (
	gcPercent      = 400
	minMemoryLimit = 100 << 20 // the soft limit while the live heap is smaller than half of it
)

// tuneMemory configures the garbage collector. After each collection it sets the limit to twice the
// live heap at least, because a node with much metadata would otherwise collect continuously. It
// returns when ctx ends.
func tuneMemory(ctx context.Context) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	debug.SetMemoryLimit(minMemoryLimit)
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for collected := make(chan struct{}, 1); ; {
		// The cleanup of this unreachable object runs after the next collection.
		runtime.AddCleanup(new([32]byte), func(c chan struct{}) { c <- struct{}{} }, collected)
		select {
		case <-collected:
			metrics.Read(sample)
			debug.SetMemoryLimit(max(minMemoryLimit, 2*int64(sample[0].Value.Uint64())))
		case <-ctx.Done():
			return
		}
	}
}
