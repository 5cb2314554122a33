// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

// The responses are full, and the batches differ in size, so the next one of a partition often does not fit.
func TestAConsumerThatIsSegmentsBehindGetsEveryOffset(t *testing.T) {
	t.Parallel()
	const partitions, batches = 4, 50
	ctx := within(t, 2*time.Minute)
	b, _, err := embedded(t, t.TempDir())
	assert.NoError(t, err)
	defer func() { assert.NoError(t, b.Stop()) }()

	producer := client(t, b.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	assert.Must(kadm.NewClient(producer).CreateTopic(ctx, partitions, 1, map[string]*string{"segment.bytes": new("1048576")}, "t"))
	random := rand.New(rand.NewPCG(1, 2))
	for i := range int32(partitions * batches) {
		record := &kgo.Record{Topic: "t", Partition: i % partitions, Value: make([]byte, random.IntN(200_000))}
		assert.NoError(t, producer.ProduceSync(ctx, record).FirstErr())
	}

	consumer := client(t, b.Addr(), kgo.ConsumeTopics("t"), kgo.FetchMaxBytes(400_000), kgo.FetchMaxPartitionBytes(150_000))
	var next [partitions]int64
	for read := 0; read < partitions*batches; {
		fetches := consumer.PollFetches(ctx)
		assert.NoError(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			if r.Offset != next[r.Partition] {
				t.Fatalf("partition %d continues at offset %d, want %d", r.Partition, r.Offset, next[r.Partition])
			}
			next[r.Partition]++
			read++
		}
	}
}
