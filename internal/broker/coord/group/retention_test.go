// SPDX-License-Identifier: Apache-2.0

package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// applications make a group "app" that reads the topic "in". run starts a member, lets it work without a commit, and stops it.
var applications = map[string]func(t *testing.T) (r *rig, run func(time.Duration)){
	"classic": func(t *testing.T) (*rig, func(time.Duration)) {
		r := rigWithTopic(t, 2)
		return r, func(d time.Duration) {
			r.joinClassic(subscribe("in"), 0, 1)
			id := r.classic("app").Describe().Members[0].MemberID
			r.repeat(d, 5*time.Second, func() { assert.NoError(t, r.heartbeat("app", id, r.classic("app").Generation())) })
			r.leave("app", kmsg.LeaveGroupRequestMember{MemberID: id})
		}
	},
	"consumer": func(t *testing.T) (*rig, func(time.Duration)) {
		r := rigWithTopic(t, 2)
		return r, func(d time.Duration) {
			b := r.beater("app", "one", "in")
			r.settle(b)
			r.repeat(d, 30*time.Second, func() { b.beat() })
			b.epoch = -1
			b.beat()
			assert.NoError(t, b.err)
		}
	},
	"streams": func(t *testing.T) (*rig, func(time.Duration)) {
		r := newStreamsRig(t, 2)
		return r.rig, func(d time.Duration) {
			thread := r.thread("one", "p")
			r.settle(thread)
			r.repeat(d, 30*time.Second, func() { assert.NoError(t, thread.beat()) })
			assert.NoError(t, thread.leave(-1))
		}
	},
}

// repeat lets the time d pass, and calls do after each step.
func (r *rig) repeat(d, step time.Duration, do func()) {
	for ; d > 0; d -= step {
		r.pass(min(d, step))
		do()
	}
}

func (r *rig) keepOffsets() {
	r.call(func(coord.Ticket) coord.Result { return r.s.KeepOffsets(r.now, "app") })
}

// forEachApplication runs a test for each kind of group, with a drawn retention and the offset 3 in partition 0.
func forEachApplication(t *testing.T, test func(t *testing.T, r *rig, run func(time.Duration))) {
	t.Parallel()
	for kind, start := range applications {
		t.Run(kind, func(t *testing.T) {
			r, run := start(t)
			r.cfg.OffsetRetention = time.Duration(60+seeds.Random(t).IntN(120)) * time.Minute
			r.cfg.RetentionCheck = time.Minute
			r.failOver()
			r.commitIn(0, 3)
			test(t, r, run)
		})
	}
}

// wantWholeRetention checks that the offset in partition 0 stays for one retention from now on, under changing coordinators.
func (r *rig) wantWholeRetention(offset int64) {
	r.t.Helper()
	r.failOver()
	r.repeat(r.cfg.OffsetRetention-time.Second, 10*time.Minute, func() { r.failOver() })
	assert.Equal(r.t, "the offset just before the end of its retention", r.fetch(Committed, "app", "in", 0), offset)
	r.pass(3 * r.cfg.RetentionCheck)
	assert.Equal(r.t, "groups after the retention", len(r.s.groups), 0)
}

func TestRetentionBeginsWhenTheGroupBecomesEmpty(t *testing.T) {
	forEachApplication(t, func(_ *testing.T, r *rig, run func(time.Duration)) {
		run(2 * r.cfg.OffsetRetention)
		r.wantWholeRetention(3)
	})
}

func TestRetentionBeginsAgainAfterARunBetweenTwoChecks(t *testing.T) {
	forEachApplication(t, func(_ *testing.T, r *rig, run func(time.Duration)) {
		r.repeat(3*r.cfg.OffsetRetention, r.cfg.OffsetRetention/2, func() {
			r.failOver() // The next check is a whole interval away.
			run(0)
		})
		r.wantWholeRetention(3)
	})
}

func TestRetentionBeginsAgainWithACommitToAnEmptyGroup(t *testing.T) {
	forEachApplication(t, func(_ *testing.T, r *rig, run func(time.Duration)) {
		run(0)
		r.pass(r.cfg.OffsetRetention - time.Minute)
		r.commitIn(0, 1)
		r.wantWholeRetention(1)
	})
}

func TestRetentionOfAnAddedPartitionEndsWithTheOthers(t *testing.T) {
	forEachApplication(t, func(t *testing.T, r *rig, run func(time.Duration)) {
		run(2 * r.cfg.OffsetRetention)
		r.pass(r.cfg.OffsetRetention - 10*time.Minute)
		r.applyMetadata(r.growth(3)...)
		r.pass(9 * time.Minute)
		assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{3, -1, 0})
		r.pass(4 * time.Minute)
		assert.Equal(t, "groups after the retention", len(r.s.groups), 0)
	})
}

func TestRetentionSurvivesRefusedWrites(t *testing.T) {
	forEachApplication(t, func(t *testing.T, r *rig, run func(time.Duration)) {
		r.pass(r.cfg.OffsetRetention - 2*time.Minute)
		run(0)
		r.fail = kerr.NotEnoughReplicas
		r.pass(10 * time.Minute)
		r.fail = nil
		r.pass(10 * time.Minute)
		assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{3, -1})
	})
}

func TestRetentionCoversTheRestartOfTheOnlySubscriber(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 1)
	r.commitIn(0, 3)
	one, two := r.beater("app", "one", "in"), r.beater("app", "two", "other")
	r.settle(one, two)
	r.repeat(2*time.Hour, 30*time.Second, func() { one.beat(); two.beat() })
	one.epoch = -1
	one.beat()

	r.repeat(30*time.Minute, 30*time.Second, func() { two.beat() })
	assert.Equal(t, "offsets after half the retention", r.offsetsIn("app"), []int64{3})
	r.repeat(41*time.Minute, 30*time.Second, func() { two.beat(); r.keepOffsets() })
	assert.Equal(t, "offsets of a topic that the group has given up", r.offsetsIn("app"), []int64{-1})
}

func TestKeepOffsetsLastsAsLongAsTheOwnerAsks(t *testing.T) {
	forEachApplication(t, func(t *testing.T, r *rig, run func(time.Duration)) {
		committedAt := r.now.UnixMilli()
		run(0)
		before := len(r.log)
		r.repeat(3*r.cfg.OffsetRetention, 2*time.Minute, func() { r.keepOffsets(); r.failOver() })
		assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{3, -1})
		if t.Failed() {
			return
		}
		assert.Equal(t, "time of the last advance", r.s.Activity(r.now, "app").Advanced["in"][0], committedAt)
		if written, most := len(r.log)-before, 2*3*renewalsPerRetention+1; written > most {
			t.Errorf("records written: got %d, want at most %d", written, most)
		}
		if since, _ := r.s.group("app").Retention(); since >= 0 && r.now.Sub(time.UnixMilli(since)) > r.cfg.OffsetRetention/2 {
			t.Errorf("Kafka would count from %v ago, want a recent time", r.now.Sub(time.UnixMilli(since)))
		}

		r.pass(r.cfg.OffsetRetention + time.Minute)
		r.keepOffsets()
		assert.Equal(t, "groups after the owner has gone", len(r.s.groups), 0)
	})
}

func TestRenewalUndoesNoResetAndNoTransaction(t *testing.T) {
	forEachApplication(t, func(t *testing.T, r *rig, run func(time.Duration)) {
		r.commitIn(1, 3)
		run(0)
		assert.NoError(t, r.txnCommit("app", "", -1, 7, "in", 1, 9))
		r.hold = true
		r.commitIn(0, 1)
		r.repeat(30*time.Minute, time.Minute, r.keepOffsets)
		r.hold = false
		r.endTxn(7, true)
		assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{1, 9})
	})
}

func TestRenewalIsACommitForOtherReaders(t *testing.T) {
	t.Parallel()
	o := Offset{Offset: 42, Metadata: "m", CommittedAt: 1000, RenewedAt: 5000, EmptyEpoch: 4, ExpiresAt: -1, Copied: true, TopicSize: 2}
	value := offsetRecord("g", "t", 0, o).Value
	assert.Equal(t, "the offset", *assert.Must(readOffset(value)), o)

	var plain kmsg.OffsetCommitValue
	assert.NoError(t, plain.ReadFrom(value))
	assert.Equal(t, "the time without the tag", plain.CommitTimestamp, 5000)
}

func TestRetentionWaitsForALinkThatCannotCopy(t *testing.T) {
	t.Parallel()
	r, id := rigWithTopic(t, 1), topicID("in")
	r.applyMetadata(meta.ImportRecord{Import: meta.Import{Topic: id, Phase: meta.ImportCopying}})
	copyOffset := func(group string) {
		r.carry(0, r.s.CommitCopies(r.now, group, []CopiedOffset{{Topic: "in", TopicID: id, Offset: 3}}, 0))
	}
	copyOffset("gone")
	r.repeat(3*time.Hour, time.Minute, func() { copyOffset("app") })
	assert.Equal(t, "offsets that the source no longer has", r.offsetsIn("gone"), []int64{-1})

	r.repeat(3*time.Hour, time.Hour, func() { r.failOver() })
	r.applyMetadata(meta.RemoveImportRecord{Topic: id})
	r.pass(45 * time.Minute)
	assert.Equal(t, "offsets after a long outage and a promotion", r.offsetsIn("app"), []int64{3})
	r.pass(30 * time.Minute)
	assert.Equal(t, "groups that nobody has used since", len(r.s.groups), 0)
}

func TestRetentionWaitsForARestore(t *testing.T) {
	t.Parallel()
	r, id := rigWithTopic(t, 1), topicID("in")
	r.applyMetadata(meta.RestoreRecord{Restore: meta.Restore{State: meta.RestoreRunning}}, meta.RestoredTopicRecord{ID: id})
	r.carry(0, r.s.RestoreOffsets(r.now, []RestoredOffset{{Group: "app", Topic: id, Offset: 3}}))
	r.pass(3 * time.Hour)
	assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{3})
}

// A restore, a link and release 0.7 store that position without a retention of its own.
func TestRetentionSparesThePositionOfARedrive(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 1)
	for _, group := range []string{"app", "app.redrive"} {
		assert.NoError(t, r.commitOffset(group, "", -1, "in", 0, 3))
	}
	r.repeat(3*time.Hour, time.Hour, func() { r.failOver() })
	assert.Equal(t, "offsets of the redrive", r.offsetsIn("app.redrive"), []int64{3})
	assert.Equal(t, "offsets of another group", r.offsetsIn("app"), []int64{-1})
}

func TestRetentionSparesTheOffsetsOfANamedGroup(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 1)
	topic := meta.Resource{Type: meta.TopicResource, Name: "in"}
	r.applyMetadata(meta.ConfigRecord{Resource: topic, Key: "gregor.retention.groups", Value: new("audit, named")})
	for _, group := range []string{"app", "named"} {
		assert.NoError(t, r.commitOffset(group, "", -1, "in", 0, 3))
	}
	r.repeat(3*time.Hour, time.Hour, func() { r.failOver() })
	assert.Equal(t, "offsets of the named group", r.offsetsIn("named"), []int64{3})
	assert.Equal(t, "offsets of another group", r.offsetsIn("app"), []int64{-1})
}

func TestRenewalUndoesNoDeletion(t *testing.T) {
	forEachApplication(t, func(t *testing.T, r *rig, run func(time.Duration)) {
		r.commitIn(1, 3)
		run(0)
		r.hold = true
		first := kmsg.OffsetDeleteRequestTopic{Topic: "in", Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)}
		r.carry(0, r.s.DeleteOffsets(&kmsg.OffsetDeleteRequest{Group: "app", Topics: []kmsg.OffsetDeleteRequestTopic{first}}))
		r.repeat(30*time.Minute, time.Minute, r.keepOffsets)
		r.hold = false
		r.commitIn(1, 4)
		assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{-1, 4})
	})
}
