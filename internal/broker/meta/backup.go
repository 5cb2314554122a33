// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"

	"gregor/internal/base/tree"
	"gregor/internal/protocol/fields"
)

const (
	kindPoint kind = iota + 26
	kindRemovePoint
	kindRestore
	kindRestoredTopic
)

// PointState is how far a backup point has come. The numbers are stored.
type PointState uint8

const (
	PointBegun    PointState = iota // it has its number
	PointCut                        // its offsets were read, and leaders upload up to them
	PointComplete                   // its object is in the store
	PointPartial                    // the same, but it lacks something or may be inconsistent
)

// Finished tells whether the point's object is in the store.
func (s PointState) Finished() bool { return s >= PointComplete }

// Point is a backup point. The store has its content.
type Point struct {
	Number int64
	State  PointState
	Time   int64 // ms since 1970
	// The rest is known when the point is finished. Problem tells why it is partial, or how a complete one is damaged.
	Topics, Partitions int32
	Bytes              int64
	Problem            string
}

// Damaged tells whether the point is consistent, but needs an object that is known to be missing or damaged.
func (p Point) Damaged() bool { return p.State == PointComplete && p.Problem != "" }

// Intact tells whether the point is consistent, and has no known damage.
func (p Point) Intact() bool { return p.State == PointComplete && p.Problem == "" }

// PointRecord is the whole state of a backup point.
type PointRecord struct{ Point }

// RemovePointRecord removes a backup point, if it exists. Its number is not used again.
type RemovePointRecord struct{ Number int64 }

// RestoreState is how far a restore has come. The numbers are stored.
type RestoreState uint8

const (
	NoRestore RestoreState = iota
	RestoreRunning
	RestoreDone
	RestoreCancelled
)

// Restore is the cluster's latest restore. Only one runs at a time.
type Restore struct {
	ID      int64 // chosen at random by the command, so that a repeated request is recognised
	State   RestoreState
	Cluster string // that took the point
	Point   int64
	Began   int64 // ms since 1970
	Groups  bool  // the offsets of groups are restored
	Access  bool  // so are ACLs, users, quotas and the settings of groups

	// Store names the store that is read, unless that is the cluster's store for backups.
	Store string
	// SkipDamaged may be set while the restore runs.
	SkipDamaged bool
	// WithoutPoint means that Point is 0, and that Image.Recovered stands for it.
	WithoutPoint bool
}

// RestoreRecord is the whole state of the latest restore. One that does not run has no topics.
type RestoreRecord struct{ Restore }

// RestoredTopicRecord adds a topic to the running restore. Source is the id that it has in the point.
type RestoredTopicRecord struct{ ID, Source UUID }

func (PointRecord) kind() kind         { return kindPoint }
func (RemovePointRecord) kind() kind   { return kindRemovePoint }
func (RestoreRecord) kind() kind       { return kindRestore }
func (RestoredTopicRecord) kind() kind { return kindRestoredTopic }

func (r PointRecord) appendBody(b []byte) []byte {
	b = append(binary.AppendVarint(b, r.Number), byte(r.State))
	for _, n := range []int64{r.Time, int64(r.Topics), int64(r.Partitions), r.Bytes} {
		b = binary.AppendVarint(b, n)
	}
	return fields.AppendBytes(b, r.Problem)
}

func (r RemovePointRecord) appendBody(b []byte) []byte { return binary.AppendVarint(b, r.Number) }

const (
	restoreGroups = 1
	restoreAccess = 2

	restoreSkipDamaged  = 4
	restoreWithoutPoint = 8
	restoreStore        = 16
)

func (r RestoreRecord) appendBody(b []byte) []byte {
	b = append(binary.AppendVarint(b, r.ID), byte(r.State))
	b = binary.AppendVarint(fields.AppendBytes(b, r.Cluster), r.Point)
	b = binary.AppendVarint(b, r.Began)
	flags := flag(r.Groups, restoreGroups) | flag(r.Access, restoreAccess) |
		flag(r.SkipDamaged, restoreSkipDamaged) | flag(r.WithoutPoint, restoreWithoutPoint)
	if r.Store == "" {
		return append(b, flags)
	}
	return fields.AppendBytes(append(b, flags|restoreStore), r.Store)
}

func (r RestoredTopicRecord) appendBody(b []byte) []byte {
	return append(append(b, r.ID[:]...), r.Source[:]...)
}

func (r *reader) backupRecord(k kind) Record {
	switch k {
	case kindPoint:
		return PointRecord{Point{
			Number: r.Varint(), State: PointState(r.flags(3)), Time: r.Varint(),
			Topics: r.int32(), Partitions: r.int32(), Bytes: r.Varint(), Problem: r.Text(),
		}}
	case kindRemovePoint:
		return RemovePointRecord{r.Varint()}
	case kindRestore:
		s := Restore{ID: r.Varint(), State: RestoreState(r.flags(3)), Cluster: r.Text(), Point: r.Varint(), Began: r.Varint()}
		flags := r.flags(restoreGroups | restoreAccess | restoreSkipDamaged | restoreWithoutPoint | restoreStore)
		s.Groups = flags&restoreGroups != 0
		s.Access = flags&restoreAccess != 0
		s.SkipDamaged = flags&restoreSkipDamaged != 0
		s.WithoutPoint = flags&restoreWithoutPoint != 0
		if flags&restoreStore != 0 {
			s.Store = r.Text()
		}
		return RestoreRecord{s}
	}
	return RestoredTopicRecord{r.UUID(), r.UUID()}
}

// backups is the part of an Image about backup points and restores.
type backups struct {
	points    tree.Map[int64, Point]
	lastPoint int64
	restore   Restore
	salvage   salvage
	restoring tree.Map[UUID, UUID] // the id in the point, by the topic's id here
}

func noBackups() backups {
	return backups{points: tree.New[int64, Point](cmp.Compare[int64]), restoring: tree.New[UUID, UUID](compareUUID), salvage: noSalvage()}
}

// LastPoint is the number of the newest backup point that has begun, even if it is removed; 0: none has.
func (i *Image) LastPoint() int64 { return i.backups.lastPoint }

// Point returns a backup point.
func (i *Image) Point(number int64) (Point, bool) { return tree.Get(i.backups.points, number) }

// Points yields the kept and unfinished backup points, oldest first.
func (i *Image) Points() iter.Seq[Point] { return values(tree.All(i.backups.points)) }

// PointKeeps tells whether a backup point may need an object that was removed when LastPoint was stamp.
func (i *Image) PointKeeps(stamp int64) bool {
	_, _, ok := tree.Floor(i.backups.points, stamp)
	return ok
}

// LastingPoints returns the numbers of the points that never expire, or 0: the newest intact one, and the newest consistent one,
// which has later records if it is another.
func (i *Image) LastingPoints() (intact, consistent int64) {
	for p := range i.Points() {
		if p.Intact() {
			intact = p.Number
		}
		if p.State == PointComplete {
			consistent = p.Number
		}
	}
	return intact, consistent
}

// PointUnfinished tells whether a backup point is being taken.
func (i *Image) PointUnfinished() bool {
	p, ok := i.Point(i.LastPoint())
	return ok && !p.State.Finished()
}

// Restore returns the latest restore.
func (i *Image) Restore() Restore { return i.backups.restore }

// Restoring tells whether a topic belongs to the running restore. Clients cannot use it then.
func (i *Image) Restoring(topic UUID) bool {
	_, ok := tree.Get(i.backups.restoring, topic)
	return ok
}

// RestoringTopics yields the topics of the running restore that were not deleted, with their ids in the point.
func (i *Image) RestoringTopics() iter.Seq2[*Topic, UUID] {
	return func(yield func(*Topic, UUID) bool) {
		for id, source := range tree.All(i.backups.restoring) {
			if t := i.TopicByID(id); t != nil && !yield(t, source) {
				return
			}
		}
	}
}

func (e *edit) applyBackup(r Record) error {
	b := &e.img.backups
	switch r := r.(type) {
	case PointRecord:
		b.points = tree.Put(b.points, e.owner, r.Number, r.Point)
		b.lastPoint = max(b.lastPoint, r.Number)
	case RemovePointRecord:
		b.points = tree.Delete(b.points, e.owner, r.Number)
		b.lastPoint = max(b.lastPoint, r.Number)
	case RestoreRecord:
		b.salvage = b.salvage.after(b.restore, r.Restore)
		b.restore = r.Restore
		if r.State != RestoreRunning {
			for t := range e.img.RestoringTopics() {
				e.delta.config(Resource{TopicResource, t.Name})
			}
			b.restoring = tree.New[UUID, UUID](compareUUID)
		}
	case RestoredTopicRecord:
		if b.restore.State != RestoreRunning {
			return fmt.Errorf("topic with id %s is restored, but no restore runs", FormatUUID(r.ID))
		}
		b.restoring = tree.Put(b.restoring, e.owner, r.ID, r.Source)
	}
	return nil
}

// withEndedRestores names the topics whose restore has ended among the changed settings, as With does,
// because their partitions must be configured anew.
func (d *Delta) withEndedRestores() *Delta {
	for t := range d.Old.RestoringTopics() {
		if !d.New.Restoring(t.ID) {
			d.config(Resource{TopicResource, t.Name})
		}
	}
	d.Configs = sorted(d.Configs, compareResource)
	return d
}

func (i *Image) eachBackupRecord(yield func(Record) bool) bool {
	for p := range i.Points() {
		if !yield(PointRecord{p}) {
			return false
		}
	}
	_, kept := i.Point(i.LastPoint())
	if !kept && i.LastPoint() > 0 && !yield(RemovePointRecord{i.LastPoint()}) {
		return false
	}
	if i.Restore().State != NoRestore && !yield(RestoreRecord{i.Restore()}) {
		return false
	}
	for id, source := range tree.All(i.backups.restoring) {
		if !yield(RestoredTopicRecord{id, source}) {
			return false
		}
	}
	return i.backups.salvage.eachRecord(yield)
}

// RestoresPoint tells whether one of the cluster's own points is being restored.
func (i *Image) RestoresPoint(number int64) bool {
	r := i.Restore()
	return r.State == RestoreRunning && r.Cluster == i.ClusterID() && r.Point == number
}

// IsAccessRecord tells whether a record is among those that a backup point has beside its topics: an ACL, a SCRAM
// credential, a quota, or a setting of a group or of client metrics.
func IsAccessRecord(r Record) bool {
	switch r := r.(type) {
	case ACLRecord, ScramRecord, QuotaRecord:
		return true
	case ConfigRecord:
		return r.Type == GroupResource || r.Type == ClientMetricsResource
	}
	return false
}

// HasUser tells whether a user has a SCRAM credential for any mechanism.
func (i *Image) HasUser(name string) bool {
	for u := range tree.From(i.scram, ScramUser{Name: name}) {
		return u.Name == name
	}
	return false
}

// DecodeRecords reads frames up to the end of b.
func DecodeRecords(b []byte) (records []Record, err error) {
	for len(b) > 0 {
		var r Record
		if r, b, err = DecodeRecord(b); err != nil {
			return nil, err
		}
		records = append(records, r)
	}
	return records, nil
}
