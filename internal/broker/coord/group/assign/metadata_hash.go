// SPDX-License-Identifier: Apache-2.0

package assign

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Hash is the metadata hash of a group that subscribes to the topics, as it is stored in the group's
// record. It changes if a topic is created, deleted or gets partitions, or if replicas move to other
// racks. It is 0 if there are no topics.
func (v TopicView) Hash() int64 {
	topics := make([]*Topic, len(v))
	for i := range v {
		topics[i] = &v[i]
	}
	slices.SortFunc(topics, func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
	hashes := make([]uint64, len(v))
	for i, t := range topics {
		hashes[i] = t.Hash()
	}
	return HashTopics(hashes)
}

// HashTopics is TopicView.Hash for a caller that keeps the hashes of single topics. They must be in
// the order of the topics' names.
//
// Differs from Kafka: the same fields are hashed with XXH64, not with XXH3, for which no dependency
// has a function. A group that Kafka stored gets a new epoch once.
func HashTopics(hashes []uint64) int64 {
	if len(hashes) == 0 {
		return 0
	}
	b := make([]byte, 0, 8*len(hashes))
	for _, h := range hashes {
		b = binary.BigEndian.AppendUint64(b, h)
	}
	return int64(xxhash.Sum64(b))
}

// Hash is the hash of one topic's metadata.
func (t *Topic) Hash() uint64 {
	return xxhash.Sum64(t.appendMetadata(make([]byte, 0, 64+len(t.Name)+40*len(t.Racks))))
}

// appendMetadata appends what the hash depends on. Texts have their length, so that no two different
// topics have the same bytes.
func (t *Topic) appendMetadata(b []byte) []byte {
	b = append(b, t.ID[:]...)
	b = appendText(b, t.Name)
	b = binary.BigEndian.AppendUint32(b, uint32(t.Partitions))
	var racks []string
	for p, of := range t.Racks {
		racks = append(racks[:0], of...)
		slices.Sort(racks)
		b = binary.BigEndian.AppendUint32(b, uint32(p))
		b = binary.BigEndian.AppendUint32(b, uint32(len(racks)))
		for _, rack := range racks {
			b = appendText(b, rack)
		}
	}
	return b
}

func appendText(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(s))), s...)
}
