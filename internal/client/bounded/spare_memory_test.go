//go:build !race

// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/memory"
	"gregor/internal/protocol/batch"
)

// The room follows from the resident memory of the process, which the race detector multiplies.
func TestABatchOfAThirdOfTheLimitIsReadIfThereIsRoom(t *testing.T) {
	const limit = 256 << 20
	_, compressed := bodyOf(batch.LZ4, 70, 1<<20)
	runtime.GC()
	got, err := newFetch(memory.New(limit), 1).Decompress(compressed, kgo.CodecLz4)
	if err != nil || len(got) < 70<<20 {
		t.Errorf("%d bytes (%v), want 70 MiB", len(got), err)
	}
}
