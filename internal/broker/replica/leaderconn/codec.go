// SPDX-License-Identifier: Apache-2.0

package leaderconn

import (
	"encoding/binary"
	"errors"

	"gregor/internal/broker/replica"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
)

var errMalformed = errors.New("leaderconn: malformed response")

// appendFetch appends the body of a Fetch request.
func appendFetch(b []byte, node int32, q *replica.FetchRequest) []byte {
	b = fields.AppendInt32(b, int32(min(q.MaxWait.Milliseconds(), 1<<31-1)))
	b = fields.AppendInt32(b, int32(q.MinBytes))
	b = fields.AppendInt32(b, int32(q.MaxBytes))
	b = append(b, 0) // isolation level; it has no effect for replicas
	b = fields.AppendInt32(b, q.Session)
	b = fields.AppendInt32(b, q.SessionEpoch)

	b = fields.AppendCompactLength(b, countTopics(q.Partitions, func(p *replica.FetchPartition) *[16]byte { return &p.Topic }))
	for i := 0; i < len(q.Partitions); {
		n := sameTopic(q.Partitions[i:], func(p *replica.FetchPartition) *[16]byte { return &p.Topic })
		b = append(b, q.Partitions[i].Topic[:]...)
		b = fields.AppendCompactLength(b, n)
		for _, p := range q.Partitions[i : i+n] {
			b = fields.AppendInt32(b, p.Index)
			b = fields.AppendInt32(b, p.LeaderEpoch)
			b = fields.AppendInt64(b, p.From)
			b = fields.AppendInt32(b, p.LastEpoch)
			b = fields.AppendInt64(b, p.Start)
			b = fields.AppendInt32(b, p.MaxBytes)
			b = appendPartitionTags(b, &p)
		}
		b = append(b, 0)
		i += n
	}

	b = fields.AppendCompactLength(b, countTopics(q.Forgotten, func(p *replica.PartitionID) *[16]byte { return &p.Topic }))
	for i := 0; i < len(q.Forgotten); {
		n := sameTopic(q.Forgotten[i:], func(p *replica.PartitionID) *[16]byte { return &p.Topic })
		b = append(b, q.Forgotten[i].Topic[:]...)
		b = fields.AppendCompactLength(b, n)
		for _, p := range q.Forgotten[i : i+n] {
			b = fields.AppendInt32(b, p.Index)
		}
		b = append(b, 0)
		i += n
	}

	b = append(b, 1)        // no rack
	b = append(b, 1, 1, 13) // one tagged field, 1 with 13 bytes: the replica state
	b = fields.AppendInt32(b, node)
	b = fields.AppendInt64(b, q.BrokerEpoch)
	return append(b, 0)
}

func appendPartitionTags(b []byte, p *replica.FetchPartition) []byte {
	count := byte(1)
	if p.Recheck {
		count++
	}
	if p.Cleaned > 0 {
		count++
	}
	b = append(b, count)
	b = binary.AppendUvarint(b, extension.TagFlushed)
	b = append(b, 16)
	b = fields.AppendInt64(b, p.Flushed)
	b = fields.AppendInt64(b, p.Cut)
	if p.Recheck {
		b = binary.AppendUvarint(b, extension.TagRecheck)
		b = append(b, 0)
	}
	if p.Cleaned > 0 {
		b = binary.AppendUvarint(b, extension.TagCleaned)
		b = append(b, 8)
		b = fields.AppendInt64(b, p.Cleaned)
	}
	return b
}

// sameTopic is how many of the first elements are of one topic; runs counts runs.
func sameTopic[T any](s []T, topic func(*T) *[16]byte) int {
	n := 1
	for n < len(s) && *topic(&s[n]) == *topic(&s[0]) {
		n++
	}
	return n
}

// countTopics returns the number of topics of s, whose elements are ordered by topic.
func countTopics[T any](s []T, topic func(*T) *[16]byte) int {
	k := 0
	for i := 0; i < len(s); i += sameTopic(s[i:], topic) {
		k++
	}
	return k
}

// appendNotice appends the body of a FlushNotice request.
func appendNotice(b []byte, node int32, n *replica.FlushNotice) []byte {
	b = fields.AppendInt32(b, node)
	b = fields.AppendInt64(b, n.BrokerEpoch)
	b = fields.AppendInt32(b, n.Session)
	b = fields.AppendInt32(b, n.SessionEpoch)
	topic := func(e *replica.FlushedEnd) *[16]byte { return &e.Topic }
	b = fields.AppendCompactLength(b, countTopics(n.Flushed, topic))
	for i := 0; i < len(n.Flushed); {
		k := sameTopic(n.Flushed[i:], topic)
		b = append(b, n.Flushed[i].Topic[:]...)
		b = fields.AppendCompactLength(b, k)
		for _, e := range n.Flushed[i : i+k] {
			b = fields.AppendInt32(b, e.Index)
			b = fields.AppendInt32(b, e.LeaderEpoch)
			b = fields.AppendInt64(b, e.Cut)
			b = fields.AppendInt64(b, e.Flushed)
		}
		b = append(b, 0)
		i += k
	}
	return append(b, 0)
}

// reader reads the body of a response.
type reader struct{ fields.Reader }

// length reads the length of an array whose elements have at least size bytes each; a
// null array is empty.
func (r *reader) length(size int) int {
	return r.Elements(uint64(max(r.Uvarint32()-1, 0)), size)
}

// parseFetch reads the body of a Fetch response into a, whose Partitions are reused.
func parseFetch(body []byte, a *replica.FetchAnswer) error {
	r := reader{fields.Reader{B: body}}
	clear(a.Partitions) // Those that this answer does not overwrite would keep the buffers of earlier ones alive.
	*a = replica.FetchAnswer{Partitions: a.Partitions[:0]}

	r.Int32() // throttle time; not used between brokers
	a.Code, a.Session = r.Int16(), r.Int32()

	for topics := r.length(18); topics > 0 && !r.Bad; topics-- {
		topic := r.UUID()
		for n := r.length(30); n > 0 && !r.Bad; n-- {
			p := replica.FetchedPartition{PartitionID: replica.PartitionID{Topic: topic, Index: r.Int32()}, End: -1}
			p.Code, p.HighWatermark = r.Int16(), r.Int64()
			r.Int64() // last stable offset
			p.Start = r.Int64()
			for n := r.length(17); n > 0 && !r.Bad; n-- { // aborted transactions, for consumers
				r.Take(16)
				r.Tags(nil)
			}
			r.Int32() // preferred replica, for consumers
			if n := r.Uvarint32() - 1; n > 0 {
				p.Records = r.Take(n)
			}

			r.Tags(func(tag int, c *fields.Reader) {
				switch tag {
				case 0:
					p.Diverging = &replica.EpochEnd{Epoch: c.Int32(), End: c.Int64()}
				case extension.TagLogEnd:
					p.End = c.Int64()
				case extension.TagCompaction:
					p.Compaction = replica.Compaction{CleanedByAll: c.Int64(), RemovedBelow: c.Int64()}
				case extension.TagHistory:
					p.History.CompactedBelow, p.History.ExpiredBelow = c.Int64(), c.Int64()
				case extension.TagTimesRight:
					p.TimesRight = true
				case extension.TagRestart:
					p.Restart = &replica.Restart{Offset: c.Int64()}
					p.Restart.Producers = append(p.Restart.Producers, c.B...)
				}
			})

			if !r.Bad {
				a.Partitions = append(a.Partitions, p)
			}
		}
		r.Tags(nil)
	}
	r.Tags(nil)

	if r.Bad {
		return errMalformed
	}
	return nil
}

// parseNoticeAnswer reads the body of a FlushNotice response.
func parseNoticeAnswer(body []byte) (code int16, left []int, err error) {
	r := reader{fields.Reader{B: body}}
	code = r.Int16()
	for n := r.length(4); n > 0; n-- {
		left = append(left, int(r.Int32()))
	}
	r.Tags(nil)
	if r.Bad {
		return 0, nil, errMalformed
	}
	return code, left, nil
}
