// SPDX-License-Identifier: Apache-2.0

package activity

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"sort"

	"gregor/internal/protocol/fields"
)

// Topics are those of one broker at one time. They are immutable, and share the buckets that have not changed
// with those of other times. They stay encoded, which takes a fifth of the memory. The zero value is empty.
type Topics []*topicBucket

// topicBucket has its topics in the order of names. nil is empty.
type topicBucket struct {
	content []byte
	starts  []uint32 // of each topic, and the end of the last one
}

func newTopicBucket(topics [][]byte) *topicBucket {
	if len(topics) == 0 {
		return nil
	}
	b := &topicBucket{bytes.Join(topics, nil), make([]uint32, len(topics)+1)}
	for i, t := range topics {
		b.starts[i+1] = b.starts[i] + uint32(len(t))
	}
	return b
}

func (b *topicBucket) len() int {
	if b == nil {
		return 0
	}
	return len(b.starts) - 1
}

func (b *topicBucket) at(i int) []byte { return b.content[b.starts[i]:b.starts[i+1]] }

// find returns nil if there is no such topic.
func (b *topicBucket) find(name string) []byte {
	i := sort.Search(b.len(), func(i int) bool { return string(nameOf(b.at(i))) >= name })
	if i < b.len() && string(nameOf(b.at(i))) == name {
		return b.at(i)
	}
	return nil
}

func nameOf(topic []byte) []byte { return (&fields.Reader{B: topic}).Bytes() }

// readTopic reads all but the name, and reuses the memory of the replicas.
func readTopic(r *fields.Reader, t *Topic) {
	r.Bytes()
	t.BytesRead, t.Retention = r.Varint(), r.Varint()
	count := r.Elements(r.Uvarint(), 7)
	t.Replicas = slices.Grow(t.Replicas[:0], count)[:count]
	for i := range t.Replicas {
		partition, dir := int32(r.Varint()), int16(r.Varint())
		flags := r.Varint()
		t.Replicas[i] = Replica{
			Partition: partition, Dir: dir, BelowMinISR: flags&flagBelowMinISR != 0, EndUnknown: flags&flagEndUnknown != 0,
			Start: r.Varint(), Stable: r.Varint(), End: r.Varint(), Size: r.Varint(),
		}
	}
}

func (ts Topics) clone() Topics {
	clone := make(Topics, Buckets)
	copy(clone, ts)
	return clone
}

func (ts Topics) bucket(i int) *topicBucket {
	if ts == nil {
		return nil
	}
	return ts[i]
}

// Read decodes a topic into t, whose memory it reuses. A topic that the broker lacks has no replicas.
func (ts Topics) Read(name string, t *Topic) {
	*t = Topic{Name: name, BytesRead: Unknown, Retention: Unknown, Replicas: t.Replicas[:0]}
	if topic := ts.bucket(BucketOf(name)).find(name); topic != nil {
		readTopic(&fields.Reader{B: topic}, t)
	}
}

// ChangedSince returns the names of the topics that are new, different or gone; all, if old is nil.
func (ts Topics) ChangedSince(old Topics) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range Buckets {
			now, was := ts.bucket(i), old.bucket(i)
			for n, w := 0, 0; now != was && (n < now.len() || w < was.len()); {
				var changed []byte
				switch {
				case w == was.len() || (n < now.len() && bytes.Compare(nameOf(now.at(n)), nameOf(was.at(w))) < 0):
					changed = now.at(n)
					n++
				case n == now.len() || !bytes.Equal(nameOf(now.at(n)), nameOf(was.at(w))):
					changed = was.at(w)
					w++
				case bytes.Equal(now.at(n), was.at(w)):
					n, w = n+1, w+1
				default:
					changed = now.at(n)
					n, w = n+1, w+1
				}
				if changed != nil && !yield(string(nameOf(changed))) {
					return
				}
			}
		}
	}
}

// Replica returns nil if there is none, also if t is nil.
func (t *Topic) Replica(partition int32) *Replica {
	if t == nil {
		return nil
	}
	if i, ok := slices.BinarySearchFunc(t.Replicas, partition, func(r Replica, p int32) int { return cmp.Compare(r.Partition, p) }); ok {
		return &t.Replicas[i]
	}
	return nil
}
