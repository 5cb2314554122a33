// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"bytes"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"

	"gregor/internal/testing/assert"
)

// allocatedByCompressions returns the bytes that concurrent compressions allocate, beginning without encoders.
func allocatedByCompressions(t *testing.T, goroutines int, codec Codec, level int) uint64 {
	var plain []byte
	for i := range 3000 {
		plain = fmt.Appendf(plain, `{"id": %d, "user": %d, "event": "click on a link"}`, i, i*i*7919%1000003)
	}
	runtime.GC()
	runtime.GC() // A pool keeps its items for two cycles.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))

	var before, after runtime.MemStats
	var running sync.WaitGroup
	results := make([][]byte, goroutines)
	runtime.ReadMemStats(&before)
	for i := range results {
		running.Go(func() { results[i] = assert.Must(Compress(codec, level, nil, plain)) })
	}
	running.Wait()
	runtime.ReadMemStats(&after)

	for _, compressed := range results {
		assert.Equal(t, "the result is the input", bytes.Equal(assert.Must(Decompress(codec, nil, compressed, 0)), plain), true)
	}
	return after.TotalAlloc - before.TotalAlloc
}

func TestAnEncoderFitsItsSlot(t *testing.T) {
	for codec, level := range map[Codec]int{Gzip: 9, LZ4: 17, Zstd: 9} {
		if got := allocatedByCompressions(t, 1, codec, level); got > encoderBytes {
			t.Errorf("%v at level %d: got %d bytes, want at most %d", codec, level, got, encoderBytes)
		}
	}
}

func TestLargeEncodersDoNotGrowWithTheProducers(t *testing.T) {
	defer func(all slotSet) { largeEncoderSlots = all }(largeEncoderSlots)
	largeEncoderSlots = make(slotSet, 1)

	if got := allocatedByCompressions(t, 8, Zstd, 10); got > largeEncoderBytes {
		t.Errorf("eight producers with one slot: got %d bytes, want at most %d", got, largeEncoderBytes)
	}
}
