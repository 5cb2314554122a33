// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"encoding/binary"
	"fmt"
	"sort"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage/epoch"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/fields"
)

// Range is the offsets [First, Next).
type Range struct{ First, Next int64 }

// Entry describes a data object. It has all records that its log had in [First, Next). Its first batch may begin lower.
type Entry struct {
	Name        meta.ObjectName
	First, Next int64
	// DataBytes is the size of the batches, and Size that of the object.
	DataBytes, Size int64
	Chunks          int
	Checksum        uint32 // of the footer
	MaxTimestamp    int64
	Times           Times
	Uploaded        int64 // ms since 1970
}

// Removed is an object that a manifest no longer needs. Removal is final.
type Removed struct {
	Name     meta.ObjectName
	Manifest bool  // it is a manifest, not a data object
	Point    int64 // the newest backup point that had begun at its removal
}

// Key returns the key of the object.
func (r Removed) Key(d Dir) string {
	if r.Manifest {
		return d.Manifest(r.Name)
	}
	return d.Data(r.Name)
}

// Manifest lists the objects of a partition. It is never changed.
//
// It is read together with a pointer, whose start may have risen since: see Covering.
type Manifest struct {
	Name   meta.ObjectName
	Point  int64 // the newest backup point that had begun
	Start  int64
	Epochs []epoch.Entry // of entries and pieces
	// Entries follow each other without gap or overlap, and so do Pieces. Pieces have what a backup point needs above the
	// uploaded end. The first may begin below it.
	Entries, Pieces []Entry
	Removed         []Removed
	// Forgotten is the newest backup point that may need objects that are not listed, or 0. It rises when an unreadable manifest
	// is given up, and with forgetKept.
	Forgotten int64
}

// Encode returns the content of the manifest's object.
func (m *Manifest) Encode() []byte {
	b := meta.AppendObjectName(begin(manifestMagic), m.Name)
	b = appendCount(appendVarints(b, m.Point, m.Start, m.Forgotten), len(m.Epochs))
	for _, e := range m.Epochs {
		b = appendVarints(b, int64(e.Epoch), e.Start)
	}
	for _, entries := range [][]Entry{m.Entries, m.Pieces} {
		b = appendCount(b, len(entries))
		for _, e := range entries {
			b = meta.AppendObjectName(b, e.Name)
			b = appendVarints(b, e.First, e.Next-e.First, e.DataBytes, e.Size-e.DataBytes, int64(e.Chunks), e.MaxTimestamp, encodeUpload(e))
			b = binary.BigEndian.AppendUint32(b, e.Checksum)
		}
	}
	b = appendCount(b, len(m.Removed))
	for _, r := range m.Removed {
		kind := byte(0)
		if r.Manifest {
			kind = 1
		}
		b = append(appendVarints(meta.AppendObjectName(b, r.Name), r.Point), kind)
	}
	return seal(b)
}

// DecodeManifest reads the manifest with a name.
func DecodeManifest(b []byte, name meta.ObjectName) (*Manifest, error) {
	r, err := unseal(b, manifestMagic)
	if err != nil {
		return nil, err
	}
	m := &Manifest{Name: meta.ReadObjectName(r), Point: r.Varint(), Start: r.Varint(), Forgotten: r.Varint()}
	for range r.Elements(r.Uvarint(), 2) {
		m.Epochs = append(m.Epochs, epoch.Entry{Epoch: int32(r.Varint()), Start: r.Varint()})
	}
	m.Entries = readEntries(r)
	m.Pieces = readEntries(r)
	for range r.Elements(r.Uvarint(), 12) {
		m.Removed = append(m.Removed, Removed{Name: meta.ReadObjectName(r), Point: r.Varint(), Manifest: r.UvarintUpTo(1) == 1})
	}
	if !r.Whole() || m.Name != name {
		return nil, fmt.Errorf("%w: it is not the manifest of that name", ErrDamaged)
	}
	return m, nil
}

// maxFooterBytes bounds what is allocated for a footer. It is enough for the aborted transactions of any segment.
const maxFooterBytes = 1 << 30

func readEntries(r *fields.Reader) (entries []Entry) {
	for i := range r.Elements(r.Uvarint(), 21) {
		e := Entry{Name: meta.ReadObjectName(r), First: r.Varint()}
		e.Next = e.First + r.Varint()
		e.DataBytes = r.Varint()
		footer := r.Varint()
		e.Size = e.DataBytes + footer
		e.Chunks = int(r.Varint())
		e.MaxTimestamp = r.Varint()
		e.Uploaded, e.Times = decodeUpload(r.Varint())
		e.Checksum = r.Uint32()
		validOffsets := e.First >= 0 && e.Next > e.First && (i == 0 || entries[i-1].Next == e.First)
		validSizes := e.DataBytes >= 0 && e.Size > e.DataBytes && footer <= maxFooterBytes && e.Chunks >= 0
		if !validOffsets || !validSizes {
			r.Fail()
		}
		entries = append(entries, e)
	}
	return entries
}

// Above returns the entries from the first that ends above an offset on.
func Above(entries []Entry, offset int64) []Entry {
	return entries[sort.Search(len(entries), func(i int) bool { return entries[i].Next > offset }):]
}

// Live returns the entries with the records of the pointer's offsets.
func (m *Manifest) Live(p meta.Pointer) []Entry {
	if p.Start >= p.End {
		return nil
	}
	return Above(m.Entries, p.Start)
}

// continuing returns those of the pieces that continue a log that ends at end.
func continuing(pieces []Entry, end int64) []Entry {
	pieces = Above(pieces, end)
	if len(pieces) == 0 || pieces[0].First > end {
		return nil
	}
	return pieces
}

// Covering returns the objects with the records from the pointer's start up to end, as far as they are uploaded.
func (m *Manifest) Covering(p meta.Pointer, end int64) (entries, pieces []Entry) {
	below := func(all []Entry) []Entry {
		return all[:sort.Search(len(all), func(i int) bool { return all[i].First >= end })]
	}
	if end <= p.Start {
		return nil, nil
	}
	if end <= p.End {
		return below(m.Live(p)), nil
	}
	return m.Live(p), below(continuing(m.Pieces, p.End))
}

// EpochAt returns the leader epoch of an offset in a list, or -1.
func EpochAt(epochs []epoch.Entry, offset int64) int32 {
	i := sort.Search(len(epochs), func(i int) bool { return epochs[i].Start > offset })
	if i == 0 {
		return -1
	}
	return epochs[i-1].Epoch
}

// pointer returns p with the manifest, the offsets [start, end), and what follows from these.
func (m *Manifest) pointer(p meta.Pointer, start, end int64) meta.Pointer {
	next := meta.Pointer{
		Sequence: p.Sequence + 1, Mode: p.Mode, Manifest: m.Name, Start: start, End: end,
		FirstEpoch: -1, LastEpoch: -1, MaxTimestamp: batch.NoTimestamp,
	}
	if start < end {
		next.FirstEpoch, next.LastEpoch = EpochAt(m.Epochs, start), EpochAt(m.Epochs, end-1)
		next.EndsInGap = p.EndsInGap && end == p.End
	}
	for _, e := range m.Live(next) {
		next.Objects++
		next.Bytes += e.DataBytes
		next.MaxTimestamp = max(next.MaxTimestamp, e.MaxTimestamp)
	}
	return next
}
