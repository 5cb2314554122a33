// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/service/console/record"
	"gregor/internal/service/console/view"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestResultOfACopyIsChecked(t *testing.T) {
	target := copyTarget{topicState: topicState{name: "t", ends: []int64{5}}, written: []writtenPartition{{records: 10}}}
	for want, offsets := range map[string][2]int64{
		"<nil>": {5, 15}, "only 9 of the 10": {5, 14}, "11 offsets instead of 10": {5, 16}, "3 of the 10 records of t-0 have been deleted": {8, 15},
	} {
		err := target.compare(topicState{starts: offsets[:1], ends: offsets[1:], config: config.Topic{Delete: true}})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("offsets %v: got %v, want %q", offsets, err, want)
		}
	}
}

func TestCopyUsesTheCommonestCodec(t *testing.T) {
	var s sourceCodec
	for i, step := range []struct {
		codec, want kgo.CompressionCodecType
		size        int
	}{
		{kgo.CodecNone, kgo.CodecNone, 9000}, {kgo.CodecLz4, kgo.CodecLz4, 100},
		{kgo.CodecZstd, kgo.CodecLz4, 90}, {kgo.CodecZstd, kgo.CodecZstd, 90}, {kgo.CodecNone, kgo.CodecZstd, 9000},
	} {
		assert.NoError(t, s.add(step.codec, step.size))
		assert.Equal(t, fmt.Sprint("the codec after step ", i), s.chosen, step.want)
	}
}

// batchesOfTen has the records of each partition.
type batchesOfTen [][]*kgo.Record

func (l batchesOfTen) Fetch(_ context.Context, partition int32, offset int64, _ int) (record.Chunk, error) {
	next := min(offset/10*10+10, int64(len(l[partition])))
	return record.Chunk{Records: slices.Clone(l[partition][offset:next]), Next: next, Bytes: 1000}, nil
}

func TestMergeIsCompleteWithLittleMemory(t *testing.T) {
	random := seeds.Random(t)
	for range 20 {
		log := make(batchesOfTen, 1+random.IntN(20))
		var want, got []int64
		for millis := range random.Int64N(500) {
			p := random.IntN(len(log))
			value := make([]byte, random.IntN(900))
			log[p] = append(log[p], &kgo.Record{Offset: int64(len(log[p])), Timestamp: time.UnixMilli(millis), Value: value})
			want = append(want, millis)
		}
		var ranges []record.Range
		for p, records := range log {
			ranges = append(ranges, record.Range{Partition: int32(p), To: view.Int64(len(records))})
		}

		for r, err := range mergeByTime(t.Context(), record.Search{Log: log, PendingBytes: 1 + random.Int64N(30_000)}, ranges) {
			assert.NoError(t, err)
			got = append(got, r.Timestamp.UnixMilli())
		}
		assert.Equal(t, "the merged timestamps", got, want)
	}
}

func TestHintTriesOnlyALocalRegistryWithoutALogin(t *testing.T) {
	assert.Equal(t, "a local broker", isLocalAndOpen("127.0.0.1:9092", nil), true)
	assert.Equal(t, "another host", isLocalAndOpen("kafka.example:9092", nil), false)
	assert.Equal(t, "a login", isLocalAndOpen("localhost:9092", client.Properties{"sasl.jaas.config": "secret"}), false)
}
