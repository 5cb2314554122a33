// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"gregor/internal/base/tree"
	"gregor/internal/protocol/fields"
)

const (
	kindRestoreGap kind = iota + 36
	kindRecovered
)

// GapCause is why a restore lacks some offsets. The numbers are stored.
type GapCause uint8

const (
	// GapDamaged offsets are in an object that is missing or damaged.
	GapDamaged GapCause = iota
	// GapTransaction offsets are sound, but the marker of their transaction may be lost.
	GapTransaction
	// GapUnverified offsets are restored without their manifest, so it is unknown whether they are those of the point.
	GapUnverified
)

// Gap is a range [First, Next) of offsets that a restore cannot bring back as they were.
type Gap struct {
	Topic       string
	Partition   int32
	First, Next int64
	Cause       GapCause
}

func compareGaps(a, b Gap) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition),
		cmp.Compare(a.First, b.First), cmp.Compare(a.Next, b.Next), cmp.Compare(a.Cause, b.Cause))
}

// RestoreGapRecord adds a gap to the latest restore. It is kept until the next one begins.
type RestoreGapRecord struct{ Gap }

// RecoveredRecord has the next part of the point that a running restore has made from the manifests in a store.
type RecoveredRecord struct{ Part string }

func (RestoreGapRecord) kind() kind { return kindRestoreGap }
func (RecoveredRecord) kind() kind  { return kindRecovered }

func (r RestoreGapRecord) appendBody(b []byte) []byte {
	b = fields.AppendBytes(b, r.Topic)
	for _, n := range []int64{int64(r.Partition), r.First, r.Next} {
		b = binary.AppendVarint(b, n)
	}
	return append(b, byte(r.Cause))
}

func (r RecoveredRecord) appendBody(b []byte) []byte { return fields.AppendBytes(b, r.Part) }

func (r *reader) salvageRecord(k kind) Record {
	if k == kindRecovered {
		return RecoveredRecord{r.Text()}
	}
	return RestoreGapRecord{Gap{Topic: r.Text(), Partition: r.int32(), First: r.Varint(), Next: r.Varint(), Cause: GapCause(r.flags(3))}}
}

// salvage is the part of an Image with the records of this file.
type salvage struct {
	gaps      tree.Map[Gap, Gap]
	recovered []RecoveredRecord
}

func noSalvage() salvage { return salvage{gaps: tree.New[Gap, Gap](compareGaps)} }

// after returns what is kept when the latest restore changes from old to next.
func (s salvage) after(old, next Restore) salvage {
	if old.ID != next.ID {
		return noSalvage()
	}
	if next.State != RestoreRunning {
		s.recovered = nil
	}
	return s
}

func (e *edit) applySalvage(r Record) {
	s := &e.img.backups.salvage
	switch r := r.(type) {
	case RestoreGapRecord:
		s.gaps = tree.Put(s.gaps, e.owner, r.Gap, r.Gap)
	case RecoveredRecord:
		s.recovered = append(slices.Clip(s.recovered), r)
	}
}

func (s salvage) eachRecord(yield func(Record) bool) bool {
	for g := range tree.All(s.gaps) {
		if !yield(RestoreGapRecord{g}) {
			return false
		}
	}
	for _, r := range s.recovered {
		if !yield(r) {
			return false
		}
	}
	return true
}

// RestoreGaps yields the gaps of the latest restore, by topic, partition and offset.
func (i *Image) RestoreGaps() iter.Seq[Gap] { return values(tree.All(i.backups.salvage.gaps)) }

// RestoreGapsOf returns those of one partition.
func (i *Image) RestoreGapsOf(topic string, partition int32) (gaps []Gap) {
	for g := range tree.From(i.backups.salvage.gaps, Gap{Topic: topic, Partition: partition}) {
		if g.Topic != topic || g.Partition != partition {
			break
		}
		gaps = append(gaps, g)
	}
	return gaps
}

// Recovered returns the encoded point of a running restore that has none in the store.
func (i *Image) Recovered() (point []byte) {
	for _, r := range i.backups.salvage.recovered {
		point = append(point, r.Part...)
	}
	return point
}
