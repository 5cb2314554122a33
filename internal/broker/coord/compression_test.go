// SPDX-License-Identifier: Apache-2.0

package coord

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// writePadded writes the number 1 with a key of so many zeros, and returns the sum that a coordinator without a codec then loads.
func writePadded(t *testing.T, codec batch.Codec, size int) (loaded int64, err error) {
	run(t, func(t *testing.T, f *fixture) {
		writer := New(Config[*sums]{New: func(int32) *sums { return &sums{} }, Codec: codec})
		writer.Elect(7, 1, f.log)
		synctest.Wait()
		_, err = writer.Write(t.Context(), 7, func(*sums, time.Time, Ticket) Result {
			return Result{Records: []Record{{Key: make([]byte, size), Value: number(1).Value}}, Reply: true}
		})
		writer.Close()

		f.elect()
		_, loaded = f.sum(t)
		assert.Equal(t, "lost records", len(f.bad), 0)
	})
	return loaded, err
}

func TestSizeLimitAppliesToTheCompressedBatch(t *testing.T) {
	size := 1<<20 + seeds.Random(t).IntN(1<<20)
	for _, codec := range []batch.Codec{batch.Gzip, batch.Snappy, batch.LZ4, batch.Zstd} {
		if loaded, err := writePadded(t, codec, size); err != nil || loaded != 1 {
			t.Errorf("%v: the sum is %d after a write with the error %v, want 1", codec, loaded, err)
		}
	}
	if _, err := writePadded(t, batch.None, size); !errors.Is(err, kerr.RecordListTooLarge) {
		t.Errorf("without a codec: %v, want RECORD_LIST_TOO_LARGE", err)
	}
}

func TestBatchThatNoLoadDecompressesIsRefused(t *testing.T) {
	if _, err := writePadded(t, batch.LZ4, batch.DefaultMaxInflated); !errors.Is(err, kerr.RecordListTooLarge) {
		t.Errorf("%v, want RECORD_LIST_TOO_LARGE", err)
	}
}
