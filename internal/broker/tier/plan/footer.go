// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"encoding/binary"
	"fmt"
	"sort"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// ChunkBytes is the size at which a chunk ends. It has whole batches, so it may be larger.
const ChunkBytes = 4 << 20

// SmallChunkBytes replaces ChunkBytes in topics that are read by key, where a reader wants one batch of each chunk.
const SmallChunkBytes = 256 << 10

// Chunk is the part of a data object that is downloaded and verified at a time.
type Chunk struct {
	First, Next    int64 // the offsets of its batches
	Position, Size int64
	MaxTimestamp   int64
	// Checksum also covers base offsets and leader epochs, which the checksum of a batch does not.
	Checksum uint32
}

// Footer follows the batches of a data object.
type Footer struct {
	Chunks []Chunk
	// Aborted has all aborted transactions that overlap the object, also those whose marker is in a later one.
	Aborted []storage.AbortedTxn
}

// Add notes the next batch of the object.
func (f *Footer) Add(v batch.View) { f.AddInChunksOf(ChunkBytes, v) }

// AddInChunksOf is Add for an object whose chunks end at another size.
func (f *Footer) AddInChunksOf(chunkBytes int64, v batch.View) {
	n := len(f.Chunks)
	if n == 0 || f.Chunks[n-1].Size >= chunkBytes {
		f.Chunks = append(f.Chunks, Chunk{First: v.BaseOffset(), Position: f.dataBytes(), MaxTimestamp: batch.NoTimestamp})
	}
	c := &f.Chunks[len(f.Chunks)-1]
	c.Next = v.NextOffset()
	c.Size += int64(len(v))
	c.MaxTimestamp = max(c.MaxTimestamp, v.MaxTimestamp())
	c.Checksum = Checksum(c.Checksum, v)
}

func (f *Footer) dataBytes() int64 {
	if len(f.Chunks) == 0 {
		return 0
	}
	last := f.Chunks[len(f.Chunks)-1]
	return last.Position + last.Size
}

// Find returns the index of the first chunk that ends above an offset, or the number of chunks.
func (f *Footer) Find(offset int64) int {
	return sort.Search(len(f.Chunks), func(i int) bool { return f.Chunks[i].Next > offset })
}

// Finish returns the bytes of the footer, and the entry of its object, which was uploaded at the time now.
func (f *Footer) Finish(name meta.ObjectName, r Range, now int64) ([]byte, Entry) {
	e := Entry{
		Name: name, First: r.First, Next: r.Next, DataBytes: f.dataBytes(), Chunks: len(f.Chunks),
		MaxTimestamp: batch.NoTimestamp, Uploaded: now,
	}
	b := appendCount(begin(footerMagic), len(f.Chunks))
	for _, c := range f.Chunks {
		b = binary.BigEndian.AppendUint32(appendVarints(b, c.First, c.Next, c.Size, c.MaxTimestamp), c.Checksum)
		e.MaxTimestamp = max(e.MaxTimestamp, c.MaxTimestamp)
	}
	b = appendCount(b, len(f.Aborted))
	for _, t := range f.Aborted {
		b = appendVarints(b, t.ProducerID, t.FirstOffset, t.LastOffset)
	}
	// With this length, a tool finds the footer without a manifest.
	b = binary.BigEndian.AppendUint64(b, uint64(e.DataBytes))
	e.Checksum = Checksum(0, b)
	b = seal(b)
	e.Size = e.DataBytes + int64(len(b))
	return b, e
}

// DecodeFooter reads the footer of an entry's object.
func DecodeFooter(b []byte, e Entry) (*Footer, error) {
	r, err := unseal(b, footerMagic)
	if err != nil {
		return nil, err
	}
	f := &Footer{}
	for range r.Elements(r.Uvarint(), 8) {
		c := Chunk{
			First: r.Varint(), Next: r.Varint(), Position: f.dataBytes(), Size: r.Varint(), MaxTimestamp: r.Varint(), Checksum: r.Uint32(),
		}
		// Find would pass over records if the offsets did not ascend.
		ascends := c.First < c.Next && (len(f.Chunks) == 0 || f.Chunks[len(f.Chunks)-1].Next <= c.First)
		if !ascends || c.Size < batch.HeaderSize || c.Position > e.DataBytes || c.Size > e.DataBytes-c.Position {
			r.Fail()
		}
		f.Chunks = append(f.Chunks, c)
	}
	for range r.Elements(r.Uvarint(), 3) {
		f.Aborted = append(f.Aborted, storage.AbortedTxn{ProducerID: r.Varint(), FirstOffset: r.Varint(), LastOffset: r.Varint()})
	}
	length := r.Int64()
	fits := length == e.DataBytes && f.dataBytes() == length && len(f.Chunks) == e.Chunks
	if !r.Whole() || !fits || binary.BigEndian.Uint32(b[len(b)-checksumBytes:]) != e.Checksum {
		return nil, fmt.Errorf("%w: its footer is not the one that the manifest describes", ErrDamaged)
	}
	return f, nil
}

// AbortedIn returns those of the transactions that a reader of the offsets [from, upTo) must leave out.
func AbortedIn(all []storage.AbortedTxn, from, upTo int64) (found []storage.AbortedTxn) {
	for _, t := range all {
		if t.LastOffset >= from && t.FirstOffset < upTo {
			found = append(found, t)
		}
	}
	return found
}
