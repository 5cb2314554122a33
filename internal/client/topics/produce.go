// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Produce sends records and returns the first error. Unlike kgo's ProduceSync it returns when ctx ends,
// and that does not fail the records of other callers.
func Produce(ctx context.Context, cl *kgo.Client, records []*kgo.Record) (first error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	results := make(chan error, len(records))
	for _, r := range records {
		cl.Produce(context.Background(), r, func(_ *kgo.Record, err error) { results <- err })
	}
	for range records {
		select {
		case err := <-results:
			first = cmp.Or(first, err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return first
}

// Partitioner keeps a record's partition unless it is negative, and otherwise chooses as Java's producer does.
type Partitioner struct{}

// ForTopic implements kgo.Partitioner.
func (Partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	java, _ := kgo.UniformBytesPartitioner(64<<10, true, true, nil).ForTopic(topic).(kgo.TopicBackupPartitioner)
	return &topicPartitioner{java}
}

type topicPartitioner struct{ kgo.TopicBackupPartitioner }

func (*topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition >= 0 || r.Key != nil
}

func (p *topicPartitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	if r.Partition >= 0 || n == 1 {
		return max(0, int(r.Partition))
	}
	return p.TopicBackupPartitioner.PartitionByBackup(r, n, backup)
}
