// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// failingAfter decompresses some batches, and then fails.
type failingAfter struct {
	batches int
	err     error
}

func (f *failingAfter) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if f.batches == 0 {
		return nil, f.err
	}
	f.batches--
	return kgo.DefaultDecompressor().Decompress(src, codec)
}

func TestDecodeReturnsTheRecordsBeforeABatchThatFails(t *testing.T) {
	var response kmsg.FetchResponseTopicPartition
	for offset := range int64(2) {
		b := batch.NewBuilder(batch.Gzip)
		b.SetBaseOffset(offset)
		b.Append(1, nil, []byte("value"))
		response.RecordBatches = append(response.RecordBatches, assert.Must(b.Bytes())...)
	}

	damaged := errors.New("damaged")
	for name, c := range map[string]struct {
		decompressor failingAfter
		want         error
	}{
		"the second batch is postponed": {failingAfter{1, ErrPostponed}, nil},
		"the first batch is postponed":  {failingAfter{0, ErrPostponed}, nil},
		"the second batch is damaged":   {failingAfter{1, damaged}, nil},
		"the first batch is damaged":    {failingAfter{0, damaged}, damaged},
	} {
		good := c.decompressor.batches
		records, next, err := Decode(kgo.ProcessFetchPartitionOpts{}, &response, &c.decompressor)
		if len(records) != good || next != int64(good) || !errors.Is(err, c.want) {
			t.Errorf("%s: %d records, next %d, error %v; want %d, %d, %v", name, len(records), next, err, good, good, c.want)
		}
	}
}
