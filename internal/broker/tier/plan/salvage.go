// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// Loss is a damaged part of a data object. Its range is empty if the damage has cost no batch.
type Loss struct {
	Range
	Cause error
	// Aborted has the aborted transactions that overlap the object, if AbortedKnown is set.
	Aborted      []storage.AbortedTxn
	AbortedKnown bool
}

// SoundEnds returns the sound batches at both ends of a damaged chunk, and the offsets between them. data may be cut short.
//
// The checksum of a batch does not cover its offset. So a batch counts only if an unbroken run of offsets connects it with
// an end of the chunk, which the footer vouches for.
func SoundEnds(c Chunk, data []byte) (head []batch.View, lost Range, tail []batch.View) {
	lost = Range{c.First, c.Next}
	whole := int64(len(data)) == c.Size
	for {
		v, rest, err := batch.Next(data)
		if err != nil || v.BaseOffset() != lost.First || v.NextOffset() > lost.Next || v.CheckCRC() != nil {
			break
		}
		head = append(head, v)
		lost.First, data = v.NextOffset(), rest
	}

	for at := len(data) - batch.HeaderSize; whole && at >= 0; at-- {
		v := batch.View(data[at:])
		if len(v) < batch.HeaderSize || v.Size() != len(v) || v.NextOffset() != lost.Next || v.BaseOffset() < lost.First {
			continue
		}
		if _, err := batch.Parse(v); err == nil && v.CheckCRC() == nil {
			tail = append(tail, v)
			lost.Next, data = v.BaseOffset(), data[:at]
		}
	}
	slices.Reverse(tail)
	return head, lost, tail
}

// TrailerBytes is the size of the end of a data object that says where its footer begins.
const TrailerBytes = 8 + checksumBytes

// FooterPosition reads the trailer of a data object of a size.
func FooterPosition(trailer []byte, size int64) (int64, error) {
	position := int64(binary.BigEndian.Uint64(trailer))
	if position < 0 || position > size-TrailerBytes || size-position > maxFooterBytes {
		return 0, fmt.Errorf("%w: it has no footer", ErrDamaged)
	}
	return position, nil
}

// EntryOf describes a data object by its footer, which begins at position.
func EntryOf(name meta.ObjectName, footer []byte, position int64) (Entry, error) {
	r, err := unseal(footer, footerMagic)
	if err != nil {
		return Entry{}, err
	}
	e := Entry{
		Name: name, First: name.Number, Next: name.Number, DataBytes: position, Size: position + int64(len(footer)),
		Chunks: int(r.Uvarint()), Checksum: binary.BigEndian.Uint32(footer[len(footer)-checksumBytes:]), MaxTimestamp: batch.NoTimestamp,
	}

	f, err := DecodeFooter(footer, e)
	if err != nil {
		return Entry{}, err
	}
	for _, c := range f.Chunks {
		e.Next = c.Next
		e.MaxTimestamp = max(e.MaxTimestamp, c.MaxTimestamp)
	}
	return e, nil
}

// Cover orders data objects that no manifest lists, and drops those that add no offsets. The result may have gaps and overlaps.
func Cover(found []Entry) (cover []Entry) {
	found = slices.Clone(found)
	slices.SortFunc(found, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(b.Name.Epoch, a.Name.Epoch), cmp.Compare(b.Next, a.Next))
	})

	for _, e := range found {
		if e.Next > max(endOf(cover, 0), e.First) {
			cover = append(cover, e)
		}
	}
	return cover
}

// Whole returns a pointer to all entries of the manifest, and the offset up to which its pieces continue them.
func (m *Manifest) Whole() (p meta.Pointer, end int64) {
	p = Adopted(meta.Pointer{}, m)
	return p, endOf(continuing(m.Pieces, p.End), p.End)
}
