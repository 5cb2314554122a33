// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/bounded"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestBatchesBeyondTheAllowanceAreFetchedAgain(t *testing.T) {
	var response kmsg.FetchResponseTopicPartition
	for offset, codec := range []batch.Codec{batch.Zstd, batch.Zstd, batch.None} {
		b := batch.NewBuilder(codec)
		b.SetBaseOffset(int64(offset))
		b.Append(1, nil, make([]byte, 100_000))
		response.RecordBatches = append(response.RecordBatches, assert.Must(b.Bytes())...)
	}

	decompressor := bounded.NewFetch(150_000)
	for partition, want := range []int{1, 0} {
		batches, next, err := committedRecords(&response, 0, decompressor)
		if len(batches) != want || next != int64(want) || err != nil {
			t.Errorf("partition %d: %d batches and next offset %d (%v), want %d for both", partition, len(batches), next, err, want)
		}
	}
}
