// SPDX-License-Identifier: Apache-2.0

package group

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// growth returns the records that give the topic "in" this number of partitions.
func (r *rig) growth(size int32) (records []meta.Record) {
	t := r.s.image.Topic("in")
	for index := int32(t.Len()); index < size; index++ {
		records = append(records, meta.PartitionRecord{Topic: t.ID, Index: index, Partition: *t.Partition(0)})
	}
	return records
}

// applyMetadata tells the running shard of a change.
func (r *rig) applyMetadata(records ...meta.Record) { r.changeImage(r.s.image, records...) }

// failOver replaces the shard with one that loads the log, after a change that the former shard has not seen.
func (r *rig) failOver(records ...meta.Record) {
	r.t.Helper()
	img, _, err := r.s.image.With(records)
	if err != nil {
		r.t.Fatal(err)
	}

	r.s, r.waits = New(&r.cfg), nil
	for i := range r.log {
		if err := r.feed(r.s, i); err != nil {
			r.t.Fatal(err)
		}
	}
	r.commit(len(r.log))
	r.s.MetadataLoaded(img)
	r.carry(0, r.s.Loaded(r.now))
	r.carry(0, r.s.MetadataChanged(r.now, coord.MetadataChange{Delta: &meta.Delta{Old: img, New: img}}))
}

var waysToSeeAChange = map[string]func(*rig, ...meta.Record){"running": (*rig).applyMetadata, "failover": (*rig).failOver}

// offsetsIn returns what a consumer gets for each partition of the topic "in".
func (r *rig) offsetsIn(group string) (offsets []int64) {
	for index := range r.s.image.Topic("in").Partitions() {
		offsets = append(offsets, r.fetch(Committed, group, "in", index))
	}
	return offsets
}

func (r *rig) commitIn(partition int32, offset int64) {
	r.t.Helper()
	withID := func(q *kmsg.OffsetCommitRequest) { q.Topics[0].TopicID = topicID("in") }
	if err := r.commitOffset("app", "", -1, "in", partition, offset, withID); err != nil {
		r.t.Fatal(err)
	}
}

func rigWithTopic(t *testing.T, partitions int) *rig {
	r := newRig(t)
	r.setTopics(fmt.Sprint("in ", partitions), "other 1")
	return r
}

// joinClassic makes a stable classic group "app" with one member, which has sent this metadata and is assigned these partitions.
func (r *rig) joinClassic(metadata []byte, assigned ...int32) {
	call := r.join("app", "", instance("i"), func(q *kmsg.JoinGroupRequest) { q.Protocols[0].Metadata = metadata })
	r.pass(4 * time.Second)
	joined := r.joined(call)
	a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "in", Partitions: assigned}}}
	r.synced(r.sync("app", joined.MemberID, joined.Generation, map[string]string{joined.MemberID: string(a.AppendTo(nil))}))
}

// readersOfATopic make a group "app" that uses the topic "in" with this number of partitions, and has no offset in its first one.
var readersOfATopic = map[string]func(t *testing.T, partitions int) *rig{
	"classic": func(t *testing.T, partitions int) *rig {
		r := rigWithTopic(t, partitions)
		r.joinClassic(subscribe("in"), []int32{0, 1, 2, 3}[:partitions]...)
		return r
	},
	"consumer": func(t *testing.T, partitions int) *rig {
		r := rigWithTopic(t, partitions)
		r.settle(r.beater("app", "one", "in"))
		return r
	},
	"consumer with a regular expression": func(t *testing.T, partitions int) *rig {
		r := rigWithTopic(t, partitions)
		b := r.beater("app", "one")
		b.pattern = new("i.*")
		r.settle(b)
		return r
	},
	"streams": func(t *testing.T, partitions int) *rig {
		r := newStreamsRig(t, partitions)
		r.settle(r.thread("one", "p"))
		return r.rig
	},
	"own assignment": func(t *testing.T, partitions int) *rig {
		r := rigWithTopic(t, partitions)
		r.commitIn(1, -1)
		return r
	},
	"own assignment in a transaction": func(t *testing.T, partitions int) *rig {
		r := rigWithTopic(t, partitions)
		assert.Equal(t, "error of the commit", r.txnCommit("app", "", -1, 7, "in", 1, -1), nil)
		return r
	},
}

// ensureOffset gives a group without offsets one in another topic than "in".
func (r *rig) ensureOffset(group string) {
	if len(r.s.groups[group].topics) == 0 {
		o := Offset{LeaderEpoch: -1, CommittedAt: r.now.UnixMilli(), ExpiresAt: -1}
		r.carry(0, coord.Result{Records: []coord.Record{offsetRecord(group, "other", 0, o)}})
	}
}

func TestAGroupThatNeverCommitsGetsNoOffsets(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"classic", "consumer", "consumer with a regular expression", "streams"} {
		for way, see := range waysToSeeAChange {
			r := readersOfATopic[kind](t, 2)
			see(r, r.growth(4)...)
			assert.Equal(t, kind+", "+way, r.offsetsIn("app"), []int64{-1, -1, -1, -1})
			r.failOver()
			assert.Equal(t, kind+", "+way+", after another failover", r.offsetsIn("app"), []int64{-1, -1, -1, -1})
		}
	}
}

func TestAPendingOffsetInAnotherTopicCountsUntilItIsAborted(t *testing.T) {
	t.Parallel()
	for way, see := range waysToSeeAChange {
		for isAborted, want := range map[bool]int64{false: 0, true: -1} {
			r := readersOfATopic["consumer"](t, 1)
			assert.Equal(t, "error of the commit", r.txnCommit("app", "", -1, 7, "other", 0, 5), nil)
			if isAborted {
				r.endTxn(7, false)
			}
			see(r, r.growth(2)...)
			assert.Equal(t, fmt.Sprint(way, ", aborted: ", isAborted), r.offsetsIn("app"), []int64{-1, want})
		}
	}
}

func TestGroupsBeginAddedPartitionsAtTheirStart(t *testing.T) {
	t.Parallel()
	for kind, start := range readersOfATopic {
		for way, see := range waysToSeeAChange {
			t.Run(kind+", "+way, func(t *testing.T) {
				r := start(t, 2)
				r.ensureOffset("app")
				see(r, r.growth(4)...)
				assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{-1, -1, 0, 0})
				assert.Equal(t, "partitions that still wait", len(r.s.added.first), 0)

				written := len(r.log)
				r.failOver()
				assert.Equal(t, "offsets after another failover", r.offsetsIn("app"), []int64{-1, -1, 0, 0})
				assert.Equal(t, "records after another failover", len(r.log), written)
			})
		}
	}
}

func TestAGroupThatComesAfterTheGrowthGetsNoOffsets(t *testing.T) {
	t.Parallel()
	for kind, start := range readersOfATopic {
		r := start(t, 4)
		r.ensureOffset("app")
		r.failOver()
		assert.Equal(t, kind, r.offsetsIn("app"), []int64{-1, -1, -1, -1})
	}
}

func TestGroupsOfOtherTopicsGetNoOffsets(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 1)
	r.settle(r.beater("consumer", "one", "other"))
	assert.Equal(t, "error of the commit", r.commitOffset("simple", "", -1, "other", 0, 5), nil)
	for group, topic := range map[string]string{"joining": "other", "joining reader": "in"} {
		r.join(group, "", instance("i"), func(q *kmsg.JoinGroupRequest) { q.Protocols[0].Metadata = subscribe(topic) })
	}
	for group := range r.s.groups {
		r.ensureOffset(group)
	}

	r.applyMetadata(r.growth(2)...)
	for group, want := range map[string]int64{"consumer": -1, "simple": -1, "joining": -1, "joining reader": 0} {
		assert.Equal(t, group, r.offsetsIn(group), []int64{-1, want})
	}
}

func TestPartitionsThatAreChangingOwnersAreNotAddedOnes(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 4)
	owner := kmsg.ConsumerMemberMetadata{
		Version: 1, Topics: []string{"in"},
		OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "in", Partitions: []int32{0, 1, 2, 3}}},
	}
	r.joinClassic(owner.AppendTo(nil), 0, 1)
	r.ensureOffset("app")
	r.failOver()
	assert.Equal(t, "offsets during a cooperative rebalance", r.offsetsIn("app"), []int64{-1, -1, -1, -1})

	for leaving := range 2 {
		r = rigWithTopic(t, 4)
		members := []*beater{r.beater("app", "one", "in"), r.beater("app", "two", "in")}
		r.settle(members...)
		r.ensureOffset("app")
		members[leaving].epoch = -1
		members[leaving].beat()
		r.failOver()
		assert.Equal(t, "offsets after a member has left", r.offsetsIn("app"), []int64{-1, -1, -1, -1})
	}
}

func TestTheStartOfAnAddedPartitionReplacesNoCommit(t *testing.T) {
	t.Parallel()
	for way, see := range waysToSeeAChange {
		for commits, want := range map[bool]int64{true: 30, false: 0} {
			// The consumers have learnt of the new partitions before the coordinator.
			r := rigWithTopic(t, 1)
			r.commitIn(1, 20)
			assert.Equal(t, "error of the commit", r.txnCommit("app", "", -1, 7, "in", 2, 30), nil)
			see(r, r.growth(4)...)
			assert.Equal(t, way+": offsets during the transaction", r.offsetsIn("app"), []int64{-1, 20, 0, 0})

			r.endTxn(7, commits)
			r.pass(addedRetryDelay)
			assert.Equal(t, way+": partitions that still wait", len(r.s.added.first), 0)
			assert.Equal(t, way+": offsets after the transaction", r.offsetsIn("app"), []int64{-1, 20, want, 0})
		}
	}
}

func TestAnAddedPartitionHasItsStartBeforeTheRecordIsCommitted(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 1)
	r.commitIn(0, 5)
	r.hold = true
	r.applyMetadata(r.growth(2)...)
	assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{5, 0})
	assert.Equal(t, "offset beyond the topic", r.fetch(Committed, "app", "in", 2), -1)
}

func TestTheStartOfAnAddedPartitionSurvivesAFailedWrite(t *testing.T) {
	t.Parallel()
	for way, recoverFrom := range map[string]func(*rig){
		"retry": func(r *rig) { r.pass(addedRetryDelay) }, "failover": func(r *rig) { r.failOver() },
	} {
		r := rigWithTopic(t, 1)
		r.commitIn(0, 5)
		r.fail = kerr.NotEnoughReplicas
		r.applyMetadata(r.growth(2)...)
		r.applyMetadata(r.growth(3)...)
		assert.Equal(t, way+": offsets during the failure", r.offsetsIn("app"), []int64{5, 0, 0})

		r.fail = nil
		r.commitIn(0, 6)
		recoverFrom(r)
		assert.Equal(t, way+": partitions that still wait", len(r.s.added.first), 0)
		assert.Equal(t, way+": offsets", r.offsetsIn("app"), []int64{6, 0, 0})
	}
}

func TestALaterCoordinatorCompletesTheStartsOfAddedPartitions(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 1)
	r.commitIn(0, 5)
	r.applyMetadata(r.growth(4)...)
	r.log, r.committed = r.log[:len(r.log)-2], 0
	r.failOver()
	assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{5, 0, 0, 0})
}

func TestMirrorsAndAdoptedLogsGetNoStart(t *testing.T) {
	t.Parallel()
	id := topicID("in")
	for way, see := range waysToSeeAChange {
		for kind, mark := range map[string][]meta.Record{
			"adopted": {meta.AdoptionRecord{PartitionID: meta.PartitionID{Topic: id, Index: 1}, Logs: []meta.UUID{{9}}}},
			"import":  {meta.ImportRecord{Import: meta.Import{Topic: id, Phase: meta.ImportCopying}}},
		} {
			r := rigWithTopic(t, 1)
			r.commitIn(0, 5)
			see(r, append(r.growth(2), mark...)...)
			assert.Equal(t, way+", "+kind, r.offsetsIn("app"), []int64{5, -1})
		}
	}
}

func TestADeletedStartDoesNotReturn(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 1)
	r.commitIn(0, 5)
	r.applyMetadata(r.growth(2)...)
	r.carry(0, r.s.DeleteOffsets(&kmsg.OffsetDeleteRequest{Group: "app", Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: "in", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 1}}},
	}}))
	r.failOver()
	assert.Equal(t, "offsets", r.offsetsIn("app"), []int64{5, -1})
}

func TestAGrowthDoesNotKeepAnAbandonedGroup(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 1)
	r.commitIn(0, 5)
	r.pass(r.cfg.OffsetRetention - time.Minute)
	r.applyMetadata(r.growth(2)...)
	r.pass(2 * r.cfg.RetentionCheck)
	assert.Equal(t, "state of the group", r.state("app"), "-")
}

func TestUnknownPartitionsOfAGroupsTopicsAreReported(t *testing.T) {
	t.Parallel()
	r := rigWithTopic(t, 2)
	r.commitIn(0, 5)
	for _, c := range []struct {
		group string
		asked kmsg.OffsetFetchRequestGroupTopic
		want  map[string]int32
	}{
		{"app", kmsg.OffsetFetchRequestGroupTopic{Topic: "in", Partitions: []int32{0, 1}}, nil},
		{"app", kmsg.OffsetFetchRequestGroupTopic{Topic: "in", Partitions: []int32{0, 3}}, map[string]int32{"in": 2}},
		{"app", kmsg.OffsetFetchRequestGroupTopic{TopicID: topicID("in"), Partitions: []int32{2}}, map[string]int32{"in": 2}},
		{"app", kmsg.OffsetFetchRequestGroupTopic{Topic: "other", Partitions: []int32{3}}, nil},
		{"app", kmsg.OffsetFetchRequestGroupTopic{Topic: "missing", Partitions: []int32{3}}, nil},
		{"new", kmsg.OffsetFetchRequestGroupTopic{Topic: "in", Partitions: []int32{3}}, nil},
	} {
		req := &kmsg.OffsetFetchRequestGroup{Group: c.group, Topics: []kmsg.OffsetFetchRequestGroupTopic{c.asked}}
		assert.Equal(t, fmt.Sprint(c.group, c.asked), r.s.UnknownPartitions(req), c.want)
	}
}
