// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestBatchesFitTheLimitOfTheirTopic(t *testing.T) {
	r := start(t, Config{Members: 3})
	random := seeds.Random(t)
	limit := 500 + random.IntN(2000)
	r.ok(r.CreateTopic(r.ctx, r.ReplicatedTopic("small", 3, map[string]string{"max.message.bytes": number(int64(limit))})))
	records := make([]*kgo.Record, 100)
	for i := range records {
		headers := []kgo.RecordHeader{{Key: "h", Value: make([]byte, random.IntN(limit/4))}}
		records[i] = &kgo.Record{Partition: random.Int32N(3), Value: make([]byte, random.IntN(limit/2)), Headers: headers}
	}
	r.ok(r.Produce(r.ctx, "small", records))

	stored, next := map[[2]int64]int{}, map[int32]int64{}
	for _, record := range assert.Must(r.Records(r.ctx, "small")) {
		stored[[2]int64{int64(record.Partition), record.Offset}] = len(record.Value)
	}
	assert.Equal(t, "the number of records", len(stored), len(records))
	for _, record := range records {
		assert.Equal(t, "the offset", record.Offset, next[record.Partition])
		assert.Equal(t, "the size", stored[[2]int64{int64(record.Partition), record.Offset}], len(record.Value))
		next[record.Partition]++
	}
	if err := r.Produce(r.ctx, "small", []*kgo.Record{{Value: make([]byte, limit)}}); !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("a record of the limit's size gives %v, want MESSAGE_TOO_LARGE", err)
	}
}

func TestProduceFollowsALeaderAndAPowerCut(t *testing.T) {
	r := start(t, Config{Members: 3, Overrides: []string{"gregor.durable=false"}})
	r.send("a")
	assert.Must(r.MoveLeader(r.ctx, "orders", 0, 0))
	r.send("b")
	assert.Equal(t, "the records", r.values(), "a b")
	r.ok(errors.Join(Each(r.nodes, (*Node).CutPower), r.Restart(r.ctx, r.nodes)))
	r.send("c")
}
