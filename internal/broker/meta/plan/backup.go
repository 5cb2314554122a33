// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

// As after a repair of the metadata, leader epochs and producer ids jump in a restore, because those that
// were used after the point are unknown.
const (
	RestoredEpochs      = 1 << 20
	RestoredProducerIDs = 1 << 32
)

// maxExpiryClockDifference is how far the clock of a broker that expires points may be from the controller's.
const maxExpiryClockDifference = 10 * time.Minute

// BackupChange is a broker's request about backup points or a restore. One of the fields after BrokerEpoch is set.
type BackupChange struct {
	Broker      int32
	BrokerEpoch int64

	// Begin is a new point, which replaces an unfinished one. Advance is a later state of the newest.
	Begin, Advance *meta.Point
	// Adopt are finished points in the store that the metadata have lost.
	Adopt  []meta.Point
	Remove *PointRemoval
	Start  *RestoreStart
	Skip   *RestoreSkip
	Seal   *RestoreSeal
	End    *RestoreEnd
	// Damage has the problems of complete points, by their numbers. "" means that one is intact again.
	Damage    map[int64]string
	LostStore *LostStore
}

// PointRemoval removes points. ExpiredAt is the broker's time if they have expired, and 0 otherwise.
type PointRemoval struct {
	Numbers   []int64
	ExpiredAt int64
	// Unfinished: the broker gives the points up. One that another broker has finished meanwhile stays.
	Unfinished bool
	// KeepIntact: the operator counts on an intact point that stays.
	KeepIntact bool
}

// RestoreStart creates the topics of a restore.
type RestoreStart struct {
	Restore meta.Restore
	Topics  []RestoredTopic
	// NextProducerID is that of the point, and HasACLs tells whether the point has any.
	NextProducerID int64
	HasACLs        bool
	ValidateOnly   bool
	// Recovered is the encoded point of a restore that has none in the store.
	Recovered []byte
}

// RestoredTopic is a topic to create. Source and LeaderEpoch are its id and its highest leader epoch in the point.
type RestoredTopic struct {
	Name        string
	Source      meta.UUID
	Partitions  int32
	Replicas    int
	LeaderEpoch int32
	Settings    map[string]string
}

// RestoreSeal ends the import of all topics of a restore.
type RestoreSeal struct {
	ID int64
	// Imported are the partitions with the leader epochs in which their records were found complete.
	Imported []PartitionAtEpoch
}

// RestoreEnd opens the topics of a restore to clients, or deletes them.
type RestoreEnd struct {
	ID     int64
	Cancel bool
	// Access has the frames of records for which meta.IsAccessRecord is true.
	Access []byte
}

// ChangeBackup decides on a BackupChange.
func ChangeBackup(img *meta.Image, c *BackupChange, now time.Time, env Env) ([]meta.Record, error) {
	if err := checkBrokerEpoch(img, c.Broker, c.BrokerEpoch); err != nil {
		return nil, err
	}
	switch {
	case c.Begin != nil:
		return beginPoint(img, *c.Begin)
	case c.Advance != nil:
		return advancePoint(img, *c.Advance)
	case c.Damage != nil:
		return markPoints(img, c.Damage), nil
	case c.LostStore != nil:
		return replaceLostStore(img, c.LostStore)
	case c.Remove != nil:
		return removePoints(img, c.Remove, now)
	case c.Start != nil:
		return startRestore(img, c.Start, env)
	case c.Skip != nil:
		return skipInRestore(img, c.Skip)
	case c.Seal != nil:
		return sealRestore(img, c.Seal, now)
	case c.End != nil:
		return endRestore(img, c.End)
	}
	var records []meta.Record
	for _, p := range c.Adopt {
		if p.Number > img.LastPoint() && p.State.Finished() {
			records = append(records, meta.PointRecord{Point: p})
		}
	}
	return records, nil
}

// beginPoint refuses a repeated request too, so that two brokers never take a point with the same number.
func beginPoint(img *meta.Image, p meta.Point) (records []meta.Record, err error) {
	if p.Number <= img.LastPoint() {
		return nil, fail(kerr.InvalidUpdateVersion, "Point %d has begun already.", p.Number)
	}
	for old := range img.Points() {
		if !old.State.Finished() {
			records = append(records, meta.RemovePointRecord{Number: old.Number})
		}
	}
	return append(records, meta.PointRecord{Point: meta.Point{Number: p.Number, Time: p.Time}}), nil
}

// advancePoint always writes a record: its commit proves to the broker that its metadata are current.
func advancePoint(img *meta.Image, p meta.Point) ([]meta.Record, error) {
	old, ok := img.Point(p.Number)
	if !ok || (old.State.Finished() && old != p) {
		return nil, fail(kerr.InvalidUpdateVersion, "Point %d was deleted, or another broker has begun a newer one.", p.Number)
	}
	return []meta.Record{meta.PointRecord{Point: p}}, nil
}

func removePoints(img *meta.Image, r *PointRemoval, now time.Time) (records []meta.Record, err error) {
	if difference := now.Sub(time.UnixMilli(r.ExpiredAt)).Abs(); r.ExpiredAt != 0 && difference > maxExpiryClockDifference {
		return nil, fail(kerr.InvalidTimestamp, "The clocks of the broker and the controller differ by %v.", difference.Round(time.Second))
	}
	// The broker's image may be behind, so what protects a point is checked here too.
	if r.KeepIntact && !leavesIntactPoint(img, r.Numbers) {
		return nil, fail(kerr.PolicyViolation, "No complete point would be left, because the others have expired, were deleted or were found damaged meanwhile. Nothing was deleted.")
	}
	intact, consistent := img.LastingPoints()
	for _, number := range r.Numbers {
		if img.RestoresPoint(number) {
			return nil, fail(kerr.PolicyViolation, "Point %d is being restored. Wait for that, or run gregor restore --cancel.", number)
		}
		p, ok := img.Point(number)
		stays := (r.Unfinished && p.State.Finished()) || (r.ExpiredAt != 0 && (number == intact || number == consistent))
		if ok && !stays {
			records = append(records, meta.RemovePointRecord{Number: number})
		}
	}
	return records, nil
}

func startRestore(img *meta.Image, s *RestoreStart, env Env) ([]meta.Record, error) {
	last := img.Restore()
	if last.State != meta.NoRestore && last.ID == s.Restore.ID && !s.ValidateOnly {
		return nil, nil // The request is a repetition.
	}
	if last.State == meta.RestoreRunning {
		return nil, fail(kerr.PolicyViolation, "Another restore is running. Follow it with gregor restore --wait, or end it with --cancel.")
	}
	ownPoint := s.Restore.Cluster == img.ClusterID() && s.Restore.Store == "" && !s.Restore.WithoutPoint
	if p, ok := img.Point(s.Restore.Point); ownPoint && (!ok || !p.State.Finished()) {
		return nil, fail(kerr.PolicyViolation, "Point %d has expired or was deleted.", s.Restore.Point)
	}
	if s.Restore.Access && !env.Authorizer && s.HasACLs {
		return nil, fail(kerr.SecurityDisabled, "The point has ACLs, but access control is off in this cluster, so everybody could read the restored topics. Set authorizer.class.name, or restore single topics.")
	}
	restore := s.Restore
	restore.State = meta.RestoreRunning
	records := []meta.Record{meta.RestoreRecord{Restore: restore}}
	records = append(records, recoveredRecords(s.Recovered)...)
	for _, t := range s.Topics {
		made, err := restoredTopic(img, t, env)
		if err != nil {
			return nil, err
		}
		records = append(records, made...)
	}
	next := max(img.NextProducerID(), s.NextProducerID)
	if next < math.MaxInt64/2 {
		records = append(records, meta.ProducerIDsRecord{Broker: -1, Epoch: -1, Next: next + RestoredProducerIDs})
	}
	if s.ValidateOnly {
		return nil, nil
	}
	return records, nil
}

// restoredTopic creates a topic by the rules for all new topics, but with higher leader epochs.
func restoredTopic(img *meta.Image, t RestoredTopic, env Env) ([]meta.Record, error) {
	if t.Partitions < 1 || t.Replicas < 1 || t.Replicas > math.MaxInt16 || t.LeaderEpoch > math.MaxInt32-2*RestoredEpochs {
		return nil, fail(kerr.InvalidRequest, "Topic %s cannot have %d partitions with %d replicas after leader epoch %d.",
			t.Name, t.Partitions, t.Replicas, t.LeaderEpoch)
	}
	req := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: int16(t.Replicas)}
	for _, key := range sortedKeys(t.Settings) {
		req.Configs = append(req.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(t.Settings[key])})
	}
	records, id, err := BeginImport(img, &req, meta.Import{Hidden: true}, env)
	if err != nil {
		code, message := answer(err)
		return nil, fail(kerr.TypedErrorForCode(code), "Topic %s cannot be created: %s", t.Name, orDescription(message, code))
	}
	for i, r := range records {
		if p, ok := r.(meta.PartitionRecord); ok {
			p.LeaderEpoch = t.LeaderEpoch + RestoredEpochs
			records[i] = p
		}
	}
	return append(records, meta.RestoredTopicRecord{ID: id, Source: t.Source}), nil
}

func orDescription(message *string, code int16) string {
	if message == nil {
		return kerr.TypedErrorForCode(code).Description
	}
	return *message
}

var errRestoreEnded = fail(kerr.PolicyViolation, "The restore has ended already.")

// sealRestore refuses if a partition has another leader, because an unclean election may have lost records.
func sealRestore(img *meta.Image, s *RestoreSeal, now time.Time) (records []meta.Record, err error) {
	if restore := img.Restore(); restore.ID != s.ID || restore.State != meta.RestoreRunning {
		return nil, errRestoreEnded
	}
	for _, at := range s.Imported {
		if !img.Import(at.Topic).Copies() {
			continue // The topic is deleted, or the request is a repetition.
		}
		t := img.TopicByID(at.Topic)
		if p := t.Partition(at.Partition); p == nil || p.LeaderEpoch != at.Epoch {
			return nil, fail(kerr.FencedLeaderEpoch, "%s-%d has another leader.", t.Name, at.Partition)
		}
	}
	for t := range img.RestoringTopics() {
		ending, err := EndImport(img, t.ID, false, now.UnixMilli())
		if err != nil {
			return nil, err
		}
		records = append(records, ending...)
	}
	return records, nil
}

func endRestore(img *meta.Image, e *RestoreEnd) (records []meta.Record, err error) {
	restore := img.Restore()
	want := meta.RestoreDone
	if e.Cancel {
		want = meta.RestoreCancelled
	}
	switch {
	case restore.ID == e.ID && restore.State == want:
		return nil, nil // The request is a repetition.
	case restore.ID != e.ID || restore.State != meta.RestoreRunning:
		return nil, errRestoreEnded
	case e.Cancel:
		for t := range img.RestoringTopics() {
			records = append(records, meta.RemoveTopicRecord{ID: t.ID})
		}
	default:
		if records, err = openRestored(img, e); err != nil {
			return nil, err
		}
	}
	restore.State = want
	return append(records, meta.RestoreRecord{Restore: restore}), nil
}

// openRestored releases the topics together with the access rules, so that no client uses one without them.
func openRestored(img *meta.Image, e *RestoreEnd) (records []meta.Record, err error) {
	access, err := meta.DecodeRecords(e.Access)
	if err != nil {
		return nil, fail(kerr.InvalidRequest, "The access rules cannot be read: %v.", err)
	}

	for _, r := range access {
		// A user of this cluster keeps its password, because the nodes or the operator may log in with it.
		if user, ok := r.(meta.ScramRecord); meta.IsAccessRecord(r) && (!ok || !img.HasUser(user.Name)) {
			records = append(records, r)
		}
	}
	for t := range img.RestoringTopics() {
		released, err := ReleaseImport(img, t.ID)
		if err != nil {
			return nil, err
		}
		records = append(records, released...)
	}
	return records, nil
}
