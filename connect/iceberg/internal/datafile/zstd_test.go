// SPDX-License-Identifier: Apache-2.0

package datafile

import (
	"bytes"
	"runtime"
	"testing"

	"gregor/internal/testing/assert"
)

func TestZstdNeedsLittleMemoryAndTakesPagesOfAnySize(t *testing.T) {
	codec := codecs["zstd"]
	page := bytes.Repeat([]byte("a page "), maxPageBytes/6)

	// Two collections empty the pool of encoders.
	var before, after runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&before)
	assert.Must(codec.Encode(nil, page))
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 4<<20 {
		t.Errorf("the first page has allocated %d bytes, want at most 4 MiB", allocated)
	}

	for _, want := range [][]byte{{}, page, bytes.Repeat(page, 10)} {
		got, err := codec.Decode(nil, assert.Must(codec.Encode(nil, want)))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("a page of %d bytes is decoded to %d, with the error %v", len(want), len(got), err)
		}
	}
}
