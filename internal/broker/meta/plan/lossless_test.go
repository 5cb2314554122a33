// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestOnlyNewPartitionsAreKnownToBeLossless(t *testing.T) {
	t.Parallel()
	img := cluster(t, 1)
	created, _ := CreateTopics(img, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic("new", 1, 1)}}, env())
	grow := &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "old", Count: 3}}}
	added, _ := CreatePartitions(img, grow, env())
	img = with(t, with(t, img, created...), added...)

	assert.NoError(t, img.CheckLevel(created, meta.RequiredLevel))
	assert.Equal(t, "a new topic", img.Partition("new", 0).KeptAllCommitted(), true)
	assert.Equal(t, "an added partition", img.Partition("old", 2).KeptAllCommitted(), true)
	assert.Equal(t, "an earlier partition", img.Partition("old", 1).KeptAllCommitted(), false)
}

func TestOnlyCleanElectionsKeepAPartitionLossless(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, unclean string
		elr, lastELR  []int32
		want          bool
	}{
		{"a member of the ELR", "true", []int32{2}, nil, true},
		{"the last known leader", "false", nil, []int32{2}, false},
		{"any replica", "true", nil, nil, false},
	} {
		img := changedTrio(t, func(p *meta.Partition) {
			loseLeader(p)
			p.ELR, p.LastELR, p.Lossless = c.elr, c.lastELR, true
		})
		logs := &reportedLogs{ends: map[int32]*LogEnd{1: shortLog, 2: longLog, 3: shortLog}}
		p := afterPostponed(t, img, logs.env(c.unclean)).Partition("trio", 0)
		assert.Equal(t, "the leader after the election of "+c.name, p.Leader, 2)
		assert.Equal(t, "lossless after the election of "+c.name, p.KeptAllCommitted(), c.want)
	}
}

func TestAnImportedPartitionIsNotKnownToBeLossless(t *testing.T) {
	t.Parallel()
	img := cluster(t, 1)
	records, id, err := BeginImport(img, new(topic("copy", 1, 1)), meta.Import{Hidden: true}, env())
	assert.NoError(t, err)
	img = with(t, img, records...)
	img = with(t, img, assert.Must(EndImport(img, id, true, 0))...)
	assert.Equal(t, "lossless", img.TopicByID(id).Partition(0).KeptAllCommitted(), false)
}

// The only broker of a cluster goes on leading after a loss, so no election clears the flag.
func TestALossOfTheOnlyBrokerEndsALosslessHistory(t *testing.T) {
	t.Parallel()
	for loss, want := range map[Loss]bool{LostNothing: true, LostEnd: false, LostAll: false} {
		img := cluster(t, 1)
		old := img.Topic("old")
		for index, p := range old.Partitions() {
			lossless := *p
			lossless.Lossless = true
			img = with(t, img, meta.PartitionRecord{Topic: old.ID, Index: index, Partition: lossless})
		}

		afterCrash := restart(img, 1, -1)
		afterCrash.Losses = []ReplicaLoss{{Topic: old.ID, Loss: loss}}
		records, _, err := RegisterBroker(img, afterCrash, envMin(1))
		assert.NoError(t, err)
		img = with(t, img, records...)
		assert.Equal(t, fmt.Sprint("the leader after the loss ", loss), img.Partition("old", 0).Leader, 1)
		assert.Equal(t, fmt.Sprint("lossless after the loss ", loss), img.Partition("old", 0).KeptAllCommitted(), want)
		assert.Equal(t, "the other partition is lossless", img.Partition("old", 1).KeptAllCommitted(), true)
	}
}

// The adopted records may replace those of the log, and the metadata may be an older copy that no repair has marked.
func TestAnAdoptedManifestEndsALosslessHistory(t *testing.T) {
	t.Parallel()
	for _, adopts := range []bool{false, true} {
		img := with(t, cluster(t, 1), meta.StoreRecord{ID: dir(50)})
		old := img.Topic("old")
		lossless := *old.Partition(0)
		lossless.Lossless = true
		img = with(t, img, meta.PartitionRecord{Topic: old.ID, Partition: lossless})

		pointer := meta.Pointer{Sequence: 1, End: 10, Manifest: meta.ObjectName{Number: 1}}
		commit := TierCommit{Broker: 1, BrokerEpoch: img.Broker(1).Epoch, Store: dir(50)}
		commit.Pointers = []PointerChange{{PartitionID: meta.PartitionID{Topic: old.ID}, Pointer: pointer, Adopt: adopts}}
		records, results, err := CommitTier(img, &commit, 0)
		assert.NoError(t, errors.Join(err, results[0]))
		img = with(t, img, records...)
		assert.Equal(t, fmt.Sprint("lossless if adopted is ", adopts), img.Partition("old", 0).KeptAllCommitted(), !adopts)
	}
}
