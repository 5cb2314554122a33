// SPDX-License-Identifier: Apache-2.0

package activity

import (
	"encoding/binary"
	"encoding/json"
	"slices"

	"github.com/cespare/xxhash/v2"

	"gregor/internal/protocol/fields"
)

// Buckets is the number of buckets in a report.
const Buckets = 1024

const (
	pageBytes = 1 << 20 // a page ends with the bucket that reaches it
	format    = 0

	topicEntry = 0
	groupEntry = 1

	entryOnStack = 1024 // bytes; a larger entry is encoded on the heap
)

// Report collects the topics and groups of a broker, in any order. The zero value is empty.
type Report struct{ buckets [Buckets]Bucket }

// Bucket has encoded entries. The zero value is empty.
type Bucket struct {
	entries  []byte
	checksum uint64
}

func (b *Bucket) add(entry []byte) {
	b.entries = fields.AppendBytes(b.entries, entry)
	b.checksum += xxhash.Sum64(entry)
}

// AddTopic does not keep t.
func (b *Bucket) AddTopic(t *Topic) {
	e := fields.AppendBytes(append(make([]byte, 0, entryOnStack), topicEntry), t.Name)
	e = binary.AppendUvarint(appendNumbers(e, t.BytesRead, t.Retention), uint64(len(t.Replicas)))
	for _, p := range t.Replicas {
		var flags int64
		if p.BelowMinISR {
			flags |= flagBelowMinISR
		}
		if p.EndUnknown {
			flags |= flagEndUnknown
		}
		e = appendNumbers(e, int64(p.Partition), int64(p.Dir), flags, p.Start, p.Stable, p.End, p.Size)
	}
	b.add(e)
}

// Reset empties the bucket and keeps its memory.
func (b *Bucket) Reset() { *b = Bucket{entries: b.entries[:0]} }

// Clone returns a copy that shares no memory with b.
func (b *Bucket) Clone() Bucket { return Bucket{slices.Clone(b.entries), b.checksum} }

// Reset empties the report and keeps its memory.
func (r *Report) Reset() {
	for i := range r.buckets {
		r.buckets[i].Reset()
	}
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}

// AddTopic does not keep t.
func (r *Report) AddTopic(t *Topic) { r.buckets[BucketOf(t.Name)].AddTopic(t) }

// AddBucket copies the entries of b to bucket i, to which BucketOf must assign their names.
func (r *Report) AddBucket(i int, b Bucket) {
	r.buckets[i] = Bucket{append(r.buckets[i].entries, b.entries...), r.buckets[i].checksum + b.checksum}
}

// AddGroup sorts the lists of g, and does not keep it.
func (r *Report) AddGroup(g *Group) {
	slices.SortFunc(g.Commits, CompareCommits)
	b := append(make([]byte, 0, entryOnStack), groupEntry)
	for _, text := range []string{g.ID, g.Type, g.State} {
		b = fields.AppendBytes(b, text)
	}
	b = binary.AppendUvarint(appendNumbers(b, int64(g.Members), int64(g.Rebalances)), uint64(len(g.Commits)))
	for i, c := range g.Commits {
		if i > 0 && c.Topic == g.Commits[i-1].Topic {
			c.Topic = ""
		}
		b = appendNumbers(fields.AppendBytes(b, c.Topic), int64(c.Partition), c.Offset, c.Advanced)
	}
	b = fields.AppendBytes(b, g.Protocol)

	slices.Sort(g.Left)
	b = binary.AppendUvarint(b, uint64(len(g.Left)))
	for _, topic := range g.Left {
		b = fields.AppendBytes(b, topic)
	}
	r.buckets[BucketOf(g.ID)].add(appendNumbers(b, g.RefusedBytes))
}

// BucketOf returns the bucket of a topic or group.
func BucketOf(name string) int { return int(xxhash.Sum64String(name) % Buckets) }

// Page encodes the response to a request.
func (r *Report) Page(req Request, node *Node) ([]byte, error) {
	summary, err := json.Marshal(node)
	if err != nil {
		return nil, err
	}
	var known [8 * Buckets]byte
	copy(known[:], req.Checksums)
	const bucketHeader = 2 + binary.MaxVarintLen32 // at most
	var changed []int
	next, size := min(max(req.From, 0), Buckets), 0
	for ; next < Buckets && size < pageBytes; next++ {
		if r.buckets[next].checksum != binary.BigEndian.Uint64(known[8*next:]) {
			changed, size = append(changed, next), size+bucketHeader+len(r.buckets[next].entries)
		}
	}
	page := slices.Grow(binary.AppendUvarint(fields.AppendBytes([]byte{format}, summary), uint64(next%Buckets)), size)
	for _, i := range changed {
		page = fields.AppendBytes(binary.AppendUvarint(page, uint64(i)), r.buckets[i].entries)
	}
	return page, nil
}
