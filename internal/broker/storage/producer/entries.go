// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"iter"
	"maps"
	"slices"
	"sync/atomic"
)

// These are the bytes of heap that a table needs, with its map between two growths. TestBytesOfProducers measures them.
const (
	// BytesPerProducer is for a producer with one batch.
	BytesPerProducer = 100
	// bytesOfEarlier is added for a producer with more than one.
	bytesOfEarlier = 96
)

// packed is an entry as the table stores it. Where there are very many producers, most have written one batch to a log.
type packed struct {
	status
	last    Meta
	earlier *[Retained - 1]Meta // It is nil until there are two batches.
}

func (p *packed) unpack() entry {
	e := entry{status: p.status}
	if p.n > 1 {
		copy(e.batches[:], p.earlier[:p.n-1])
	}
	if p.n > 0 {
		e.batches[p.n-1] = p.last
	}
	return e
}

// entries has the producers of a table by id. The zero value is empty.
type entries struct {
	byID map[int64]*packed
	// withEarlier counts the producers whose earlier is set.
	withEarlier int
	// most is the largest size that byID has had. A map keeps its memory when keys are deleted.
	most int
	// holders counts the values of Frozen that share the entries. It is nil until the first.
	holders *atomic.Int32
}

func (all *entries) len() int { return len(all.byID) }

// status returns nil for an unknown producer. The caller must not change the result, which a Frozen may share.
func (all *entries) status(pid int64) *status {
	if p := all.byID[pid]; p != nil {
		return &p.status
	}
	return nil
}

// get returns a new entry for an unknown producer.
func (all *entries) get(pid int64) entry {
	if p := all.byID[pid]; p != nil {
		return p.unpack()
	}
	return newEntry()
}

func (all *entries) set(pid int64, e *entry) {
	p := all.byID[pid]
	if p == nil {
		if all.byID == nil {
			all.byID = map[int64]*packed{}
		}
		p = new(packed)
		all.byID[pid] = p
		all.most = max(all.most, len(all.byID))
	} else if all.holders != nil && all.holders.Load() > 0 {
		p = new(*p)
		if p.earlier != nil {
			p.earlier = new(*p.earlier)
		}
		all.byID[pid] = p
	}

	p.status = e.status
	if e.n > 1 {
		if p.earlier == nil {
			p.earlier = new([Retained - 1]Meta)
			all.withEarlier++
		}
		copy(p.earlier[:], e.batches[:e.n-1])
	}
	if e.n > 0 {
		p.last = e.batches[e.n-1]
	}
}

func (all *entries) delete(pid int64) {
	if p := all.byID[pid]; p != nil && p.earlier != nil {
		all.withEarlier--
	}
	delete(all.byID, pid)
}

// deleteExpired also frees the map's memory when most of it is unused.
func (all *entries) deleteExpired(bound Mark) {
	for pid, p := range all.byID {
		if p.hasExpired(bound) {
			all.delete(pid)
		}
	}

	if len(all.byID) < all.most/2 {
		smaller := make(map[int64]*packed, len(all.byID))
		maps.Copy(smaller, all.byID)
		all.byID, all.most = smaller, len(smaller)
	}
}

// inOrder yields the producers by id.
func (all *entries) inOrder() iter.Seq2[int64, entry] {
	return func(yield func(int64, entry) bool) {
		ids := slices.AppendSeq(make([]int64, 0, len(all.byID)), maps.Keys(all.byID))
		slices.Sort(ids)
		for _, pid := range ids {
			if !yield(pid, all.byID[pid].unpack()) {
				return
			}
		}
	}
}

// Bytes estimates the memory of the table's producers.
func (t *Table) Bytes() int64 {
	return int64(t.entries.len())*BytesPerProducer + int64(t.entries.withEarlier)*bytesOfEarlier
}

// BytesOfEncoded estimates the memory of a table that is loaded from n bytes of a snapshot.
func BytesOfEncoded(n int64) int64 { return n / snapshotEntry * BytesPerProducer }
