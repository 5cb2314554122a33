// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"bytes"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the pure functions on the results of polls.

// costOf returns the memory that copies of the records would take.
func costOf(fetches kgo.Fetches) (n int64) {
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		for _, r := range p.Records {
			n += int64(recordOverhead + len(r.Key) + len(r.Value))
			for _, h := range r.Headers {
				n += int64(headerOverhead + len(h.Key) + len(h.Value))
			}
		}
	})
	return n
}

// copyOf returns the same result without a reference to the responses. Even franz-go's slices are replaced, because their spare
// capacity points to further records.
func copyOf(fetches kgo.Fetches) kgo.Fetches {
	copied := slices.Clone(fetches)
	for i := range copied {
		topics := slices.Clone(copied[i].Topics)
		for j := range topics {
			partitions := slices.Clone(topics[j].Partitions)
			for k := range partitions {
				partitions[k].Records = copyRecords(partitions[k].Records)
			}
			topics[j].Partitions = partitions
		}
		copied[i].Topics = topics
	}
	return copied
}

func copyRecords(records []*kgo.Record) []*kgo.Record {
	copies, pointers := make([]kgo.Record, len(records)), make([]*kgo.Record, len(records))
	for i, r := range records {
		c := &copies[i]
		*c = *r
		c.Key, c.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
		c.Headers = nil
		for _, h := range r.Headers {
			c.Headers = append(c.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
		}
		pointers[i] = c
	}
	return pointers
}

// join returns the results of two polls as one, in which a partition appears once. The first poll has no errors.
func join(first, second kgo.Fetches) (joined kgo.Fetches) {
	for _, f := range first {
		for _, t := range f.Topics {
			for _, p := range t.Partitions {
				if len(p.Records) == 0 {
					continue
				}
				if later := find(second, t.Topic, p.Partition); later != nil {
					later.Records = slices.Concat(p.Records, later.Records)
					continue
				}
				t.Partitions = []kgo.FetchPartition{p}
				joined = append(joined, kgo.Fetch{Topics: []kgo.FetchTopic{t}})
			}
		}
	}
	return append(joined, second...)
}

func find(fetches kgo.Fetches, topic string, index int32) *kgo.FetchPartition {
	for _, f := range fetches {
		for _, t := range f.Topics {
			for i := range t.Partitions {
				if t.Topic == topic && t.Partitions[i].Partition == index {
					return &t.Partitions[i]
				}
			}
		}
	}
	return nil
}

// firstOffsets returns the positions from which a client would read the records again.
func firstOffsets(fetches kgo.Fetches) map[string]map[int32]kgo.EpochOffset {
	offsets := map[string]map[int32]kgo.EpochOffset{}
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if len(p.Records) == 0 {
			return
		}
		if offsets[p.Topic] == nil {
			offsets[p.Topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[p.Topic][p.Partition] = kgo.EpochOffset{Epoch: -1, Offset: p.Records[0].Offset}
	})
	return offsets
}
