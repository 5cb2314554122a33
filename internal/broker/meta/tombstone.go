// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"cmp"

	"gregor/internal/base/tree"
)

const kindTombstone kind = 38

// MaxTombstones is the number of deleted topics that an Image remembers. A broker that has missed more deletions than
// that keeps the logs of the oldest ones.
const MaxTombstones = 20_000

// TombstoneRecord is only in snapshots. In the log, the removal of a topic implies it.
type TombstoneRecord struct{ ID UUID }

func (TombstoneRecord) kind() kind                   { return kindTombstone }
func (r TombstoneRecord) appendBody(b []byte) []byte { return append(b, r.ID[:]...) }

// tombstones are the ids of the topics that were deleted last. They tell a deleted topic from one that the metadata have lost.
//
// Those of deletions below tombstoneLevel are in no snapshot, so nodes may differ in them. They are older than all others and
// are evicted first, so every node has the same stored ones.
type tombstones struct {
	numbers tree.Map[UUID, int64]
	byAge   tree.Map[int64, tombstone]
	next    int64
}

type tombstone struct {
	id     UUID
	stored bool
}

func noTombstones() tombstones {
	return tombstones{numbers: tree.New[UUID, int64](compareUUID), byAge: tree.New[int64, tombstone](cmp.Compare[int64])}
}

// WasDeleted tells whether a topic is known to have been deleted. False proves nothing, so no decision of the controller
// depends on it.
func (i *Image) WasDeleted(topic UUID) bool {
	_, found := tree.Get(i.tombstones.numbers, topic)
	return found
}

func (e *edit) addTombstone(t tombstone) {
	e.removeTombstone(t.id)
	all := &e.img.tombstones
	all.numbers = tree.Put(all.numbers, e.owner, t.id, all.next)
	all.byAge = tree.Put(all.byAge, e.owner, all.next, t)
	all.next++

	if tree.Len(all.byAge) > MaxTombstones {
		e.removeTombstone(all.oldest())
	}
}

func (t *tombstones) oldest() UUID {
	for _, oldest := range tree.All(t.byAge) {
		return oldest.id
	}
	return UUID{}
}

func (e *edit) removeTombstone(topic UUID) {
	all := &e.img.tombstones
	if number, found := tree.Get(all.numbers, topic); found {
		all.numbers = tree.Delete(all.numbers, e.owner, topic)
		all.byAge = tree.Delete(all.byAge, e.owner, number)
	}
}

func (i *Image) eachTombstoneRecord(yield func(Record) bool) bool {
	for _, t := range tree.All(i.tombstones.byAge) {
		if t.stored && !yield(TombstoneRecord{t.id}) {
			return false
		}
	}
	return true
}
