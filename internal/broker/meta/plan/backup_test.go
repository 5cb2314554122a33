// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/apierror"
)

// backupRig decides on the changes of broker 1, and applies them.
type backupRig struct {
	*testing.T
	img *meta.Image
	env Env
}

var backupNow = time.UnixMilli(1_700_000_000_000)

func newBackupRig(t *testing.T) *backupRig {
	return &backupRig{t, cluster(t, 2), env()}
}

func (r *backupRig) change(what string, c BackupChange, want *kerr.Error) {
	r.Helper()
	c.Broker, c.BrokerEpoch = 1, 10
	records, err := ChangeBackup(r.img, &c, backupNow, r.env)
	if apierror.Kind(err) != want {
		r.Fatalf("%s: %v, want %v", what, err, want)
	}
	r.img = with(r.T, r.img, records...)
}

func TestOnlyTheNewestPointIsFinished(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	complete := func(number int64) *meta.Point { return &meta.Point{Number: number, State: meta.PointComplete} }
	r.change("point 1", BackupChange{Begin: &meta.Point{Number: 1}}, nil)
	r.change("another broker's point 1", BackupChange{Begin: &meta.Point{Number: 1}}, kerr.InvalidUpdateVersion)
	r.change("point 2", BackupChange{Begin: &meta.Point{Number: 2}}, nil)
	r.change("the end of point 1", BackupChange{Advance: complete(1)}, kerr.InvalidUpdateVersion)
	r.change("the end of point 2", BackupChange{Advance: complete(2)}, nil)
	r.change("the same again", BackupChange{Advance: complete(2)}, nil)
	r.change("a late earlier state", BackupChange{Advance: &meta.Point{Number: 2, State: meta.PointCut}}, kerr.InvalidUpdateVersion)
	r.change("points in the store", BackupChange{Adopt: []meta.Point{*complete(1), *complete(5)}}, nil)
	if _, revived := r.img.Point(1); revived || r.img.LastPoint() != 5 {
		t.Errorf("point 1 exists: %t, and the last is %d; want false and 5", revived, r.img.LastPoint())
	}
	late := &PointRemoval{Numbers: []int64{2}, ExpiredAt: backupNow.Add(time.Hour).UnixMilli()}
	r.change("expiry by a wrong clock", BackupChange{Remove: late}, kerr.InvalidTimestamp)
}

func TestRestoreAtTheController(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	admin := meta.ScramRecord{ScramUser: meta.ScramUser{Name: "admin", Mechanism: 1}, Scram: meta.Scram{Iterations: 4096}}
	r.img = with(t, r.img, meta.PointRecord{Point: meta.Point{Number: 1, State: meta.PointComplete}}, admin)
	start := func(id int64, name string) BackupChange {
		return BackupChange{Start: &RestoreStart{
			Restore: meta.Restore{ID: id, Cluster: "c", Point: 1, Access: true}, NextProducerID: 5000,
			Topics: []RestoredTopic{{Name: name, Partitions: 1, Replicas: 2, LeaderEpoch: 7}},
		}}
	}
	r.change("a name that exists", start(1, "old"), kerr.TopicAlreadyExists)
	unprotected := start(1, "copy")
	unprotected.Start.HasACLs = true
	r.change("ACLs without access control", unprotected, kerr.SecurityDisabled)
	r.change("a restore", start(1, "copy"), nil)
	r.change("the same again", start(1, "copy"), nil)
	r.change("a second one", start(2, "other"), kerr.PolicyViolation)
	r.change("the removal of its point", BackupChange{Remove: &PointRemoval{Numbers: []int64{1}}}, kerr.PolicyViolation)
	id, epoch := r.img.Topic("copy").ID, r.img.Partition("copy", 0).LeaderEpoch
	if epoch != 7+RestoredEpochs || r.img.NextProducerID() != 5000+RestoredProducerIDs {
		t.Errorf("leader epoch %d, next producer id %d; want both to jump", epoch, r.img.NextProducerID())
	}

	seal := func(epoch int32) BackupChange {
		return BackupChange{Seal: &RestoreSeal{ID: 1, Imported: []PartitionAtEpoch{{Topic: id, Epoch: epoch}}}}
	}
	r.change("a seal after an election", seal(epoch-1), kerr.FencedLeaderEpoch)
	r.change("the seal", seal(epoch), nil)
	r.change("the same again", seal(epoch), nil)
	var access []byte
	acl := meta.ACL{Name: "copy"}
	for _, record := range []meta.Record{
		meta.ACLRecord{ACL: acl}, meta.ScramRecord{ScramUser: admin.ScramUser}, meta.ScramRecord{ScramUser: meta.ScramUser{Name: "alice"}},
		meta.RemoveBrokerRecord{ID: 2},
	} {
		access = meta.AppendRecord(access, record)
	}
	end := BackupChange{End: &RestoreEnd{ID: 1, Access: access}}
	r.change("the end before the barriers", end, kerr.InvalidRequest)
	r.img = with(t, r.img, meta.ImportRecord{Import: meta.Import{Topic: id, Phase: meta.ImportEnded, Hidden: true}})
	r.change("the end", end, nil)
	r.change("a late cancellation", BackupChange{End: &RestoreEnd{ID: 1, Cancel: true}}, kerr.PolicyViolation)
	if r.img.Importing("copy") || !r.img.HasACL(acl) || !r.img.HasUser("alice") {
		t.Error("after the end the topic is closed, or the ACL or the user is missing")
	}
	if r.img.Scram("admin", 1).Iterations != 4096 || r.img.Broker(2) == nil {
		t.Error("the end has replaced the password of a user, or applied a record that is no access rule")
	}

	r.change("the next restore", start(2, "other"), nil)
	r.change("its cancellation", BackupChange{End: &RestoreEnd{ID: 2, Cancel: true}}, nil)
	if r.img.Topic("other") != nil || r.img.Topic("copy") == nil {
		t.Error("a cancellation keeps its topic, or deletes that of the restore before")
	}
}

func TestLateRemovalsKeepTheLastCompletePoint(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		removal PointRemoval
		stays   bool
	}{
		"giving up a finished point":        {PointRemoval{Numbers: []int64{2}, Unfinished: true}, true},
		"giving up an unfinished one":       {PointRemoval{Numbers: []int64{3}, Unfinished: true}, false},
		"expiry of the newest complete one": {PointRemoval{Numbers: []int64{2}, ExpiredAt: backupNow.UnixMilli()}, true},
		"expiry of an older one":            {PointRemoval{Numbers: []int64{1}, ExpiredAt: backupNow.UnixMilli()}, false},
		"deletion by the operator":          {PointRemoval{Numbers: []int64{2}}, false},
	} {
		r := newBackupRig(t)
		for i, state := range []meta.PointState{meta.PointComplete, meta.PointComplete, meta.PointCut} {
			r.img = with(t, r.img, meta.PointRecord{Point: meta.Point{Number: int64(i + 1), State: state}})
		}
		r.change(name, BackupChange{Remove: &c.removal}, nil)
		if _, stays := r.img.Point(c.removal.Numbers[0]); stays != c.stays {
			t.Errorf("%s: the point stays: %t, want %t", name, stays, c.stays)
		}
	}
}
