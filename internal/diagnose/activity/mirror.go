// SPDX-License-Identifier: Apache-2.0

package activity

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"

	"gregor/internal/protocol/fields"
)

// Mirror is the console's copy of one broker's report. The groups are immutable, and keep their address
// as long as they do not change.
type Mirror struct {
	Topics Topics
	Groups map[string]*Group

	groups    [Buckets][]mirroredGroup
	checksums [8 * Buckets]byte
}

type mirroredGroup struct {
	checksum uint64
	*Group
}

// NewMirror returns an empty mirror.
func NewMirror() *Mirror { return &Mirror{Groups: map[string]*Group{}} }

// Checksums are those for the next Request.
func (m *Mirror) Checksums() []byte { return m.checksums[:] }

var errMalformed = errors.New("the broker's activity report is malformed")

// Apply reads a page. It returns Request.From of the next page, 0 if there is none.
func (m *Mirror) Apply(page []byte) (node *Node, next int, err error) {
	r, node := fields.Reader{B: page}, new(Node)
	if r.Byte() != format || json.Unmarshal(r.Bytes(), node) != nil {
		return nil, 0, errMalformed
	}
	next = int(r.UvarintUpTo(Buckets - 1))
	for m.Topics = m.Topics.clone(); !r.Whole(); {
		i, content := r.UvarintUpTo(Buckets-1), r.Bytes()
		if r.Bad || !m.replace(int(i), content) {
			return nil, 0, errMalformed
		}
	}
	return node, next, nil
}

// Set takes the content of a report in this process.
func (m *Mirror) Set(r *Report) {
	m.Topics = m.Topics.clone()
	for i, b := range &r.buckets {
		if b.checksum != binary.BigEndian.Uint64(m.checksums[8*i:]) {
			m.replace(i, b.entries)
		}
	}
}

// replace changes nothing and returns false if the content is malformed. It skips entries of later versions.
func (m *Mirror) replace(i int, content []byte) bool {
	var checksum uint64
	var groups []mirroredGroup
	topics, decoded := make([][]byte, 0, 64), Topic{Replicas: make([]Replica, 0, 16)} // on the stack
	for all := (fields.Reader{B: content}); !all.Whole(); {
		entry := all.Bytes()
		sum, r := xxhash.Sum64(entry), &fields.Reader{B: entry}
		checksum += sum
		switch r.Byte() {
		case topicEntry:
			topics = append(topics, r.B)
			readTopic(r, &decoded)
		case groupEntry:
			if known := slices.IndexFunc(m.groups[i], func(g mirroredGroup) bool { return g.checksum == sum }); known >= 0 {
				groups = append(groups, m.groups[i][known])
			} else {
				groups = append(groups, mirroredGroup{sum, readGroup(r)})
			}
		}
		if r.Bad {
			return false
		}
	}
	for _, g := range m.groups[i] {
		delete(m.Groups, g.ID)
	}
	for _, g := range groups {
		m.Groups[g.ID] = g.Group
	}
	slices.SortFunc(topics, func(a, b []byte) int { return bytes.Compare(nameOf(a), nameOf(b)) })
	m.Topics[i], m.groups[i] = newTopicBucket(topics), groups
	binary.BigEndian.PutUint64(m.checksums[8*i:], checksum)
	return true
}

func readGroup(r *fields.Reader) *Group {
	g := &Group{ID: r.Text(), Type: r.Text(), State: r.Text(), Members: int(r.Varint()), Rebalances: int(r.Varint())}
	g.Commits = make([]Commit, r.Elements(r.Uvarint(), 4))
	topic := ""
	for i := range g.Commits {
		topic = cmp.Or(r.Text(), topic)
		g.Commits[i] = Commit{Topic: topic, Partition: int32(r.Varint()), Offset: r.Varint(), Advanced: r.Varint()}
	}

	// The entry may end before each of these fields, because doctor checks a cluster of any release before its upgrade.
	if len(r.B) > 0 {
		g.Protocol = r.Text()
	}
	if len(r.B) > 0 {
		for range r.Elements(r.Uvarint(), 1) {
			g.Left = append(g.Left, r.Text())
		}
	}
	if len(r.B) > 0 {
		g.RefusedBytes = r.Varint()
	}
	return g
}
