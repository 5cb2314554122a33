// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

// logsOnDisk returns the logs of the first directory, in use or kept.
func (w *world) logsOnDisk() []storage.Name {
	names := w.dirs[0].Logs()
	for _, k := range assert.Must(w.dirs[0].KeptLogs()) {
		names = append(names, k.Name)
	}
	return names
}

// describeLogs names each log with its end.
func (w *world) describeLogs() string {
	var words []string
	for _, p := range w.table.All() {
		words = append(words, fmt.Sprintf("%s-%d:%d", p.topic, p.index, p.LogEnd()))
	}
	for _, l := range w.table.KeptLogs() {
		words = append(words, fmt.Sprintf("kept %s-%d:%d", l.Topic, l.Partition, l.End))
	}
	if onDisk := w.logsOnDisk(); len(onDisk) != len(words) {
		w.t.Errorf("the disk has %v, and the table %v", onDisk, words)
	}
	return strings.Join(words, ", ")
}

// snapshotOf returns a later image of only these records.
func (w *world) snapshotOf(records ...meta.Record) *meta.Image {
	loader := meta.NewLoader(w.img.Version() + 1000)
	for _, r := range records {
		assert.NoError(w.t, loader.Add(r))
	}
	return loader.Image()
}

// jumpTo gives the node a snapshot, while it runs or at a restart.
func (w *world) jumpTo(img *meta.Image, running bool) {
	old := w.img
	w.img = img
	if running {
		assert.NoError(w.t, w.table.Apply(meta.Diff(old, img)))
		return
	}
	w.stop()
	w.start(1)
}

// placed is a partition of topic 1 whose replicas are in sync, and of which the first leads.
func placed(index, leaderEpoch, partitionEpoch int32, replicas ...int32) meta.Record {
	return meta.PartitionRecord{Topic: meta.UUID{1}, Index: index, Partition: meta.Partition{
		Replicas: replicas, ISR: replicas, Dirs: make([]meta.UUID, len(replicas)), Leader: replicas[0],
		LeaderEpoch: leaderEpoch, PartitionEpoch: partitionEpoch,
	}}
}

// withThreeRecords has the topic t with the id 1, whose partition is in the leader epoch 3.
func withThreeRecords(t *testing.T) *world {
	w := begin(t, vfs.NewMem(), 1)
	p := w.topic(1, "t", 1, nil)[0]
	w.elect(1, 1, 3)
	w.produce(p, records(t, 0, 3), -1)
	return w
}

var (
	topicT   = meta.TopicRecord{Name: "t", ID: meta.UUID{1}}
	era1     = meta.NextEra(0)
	anotherT = []meta.Record{
		meta.TopicRecord{Name: "t", ID: meta.UUID{2}}, meta.PartitionRecord{Topic: meta.UUID{2}, Partition: ledBy(1, 0)},
	}
)

func TestALogIsDeletedOnlyWithAProof(t *testing.T) {
	t.Parallel()
	tombstone := meta.TombstoneRecord{ID: meta.UUID{1}}
	for _, c := range []struct {
		name     string
		snapshot []meta.Record
		want     string
	}{
		{"the topic is lost", nil, "kept t-0:3"},
		{"the topic was deleted", []meta.Record{tombstone}, ""},
		{"an earlier topic has its name", anotherT, "t-0:0, kept t-0:3"},
		{"it was deleted and created again", append([]meta.Record{tombstone}, anotherT...), "t-0:0"},
		{"the partition is lost", []meta.Record{topicT}, "kept t-0:3"},
		{"the replica was moved away", []meta.Record{topicT, placed(0, 4, 4, 2)}, ""},
		{"the move to this broker is lost", []meta.Record{topicT, placed(0, era1, era1, 2)}, "kept t-0:3"},
		{"the same after a repair by an earlier release", []meta.Record{topicT, placed(0, 2, 2, 2)}, "kept t-0:3"},
		{"the partition is restored from its log", []meta.Record{topicT, placed(0, era1, 0, 1)}, "t-0:3"},
		{"the repair has lost nothing", []meta.Record{topicT, placed(0, era1, era1, 1)}, "t-0:3"},
	} {
		for _, running := range []bool{true, false} {
			w := withThreeRecords(t)
			w.jumpTo(w.snapshotOf(c.snapshot...), running)
			what := fmt.Sprintf("%s, running %t", c.name, running)
			assert.Equal(t, what, w.describeLogs(), c.want)
			assert.Equal(t, what+": reports", len(w.strays), strings.Count(c.want, "kept"))

			w.jumpTo(w.img, false)
			assert.Equal(t, what+", after a restart", w.describeLogs(), c.want)
			w.stop()
		}
	}
}

func TestATopicInAnotherCaseReplacesOnlyADeletedOne(t *testing.T) {
	t.Parallel()
	upper := []meta.Record{meta.TopicRecord{Name: "T", ID: meta.UUID{2}}, anotherT[1]}
	for _, running := range []bool{true, false} {
		w := begin(t, vfs.NewMemWith(vfs.Rules{NameRules: vfs.NameRules{IgnoresCase: true}}), 1)
		p := w.topic(1, "t", 1, nil)[0]
		w.produce(p, records(t, 0, 3), -1)

		w.configs["T"] = w.configs["t"]
		beside := &opening{
			place: place{meta.UUID{2}, 0}, name: storage.Name{Topic: "T"}, dir: w.dirs[0],
			config: w.configs["T"], table: w.table, img: w.img,
		}
		beside.open()
		assert.Equal(t, "refused beside t", beside.err != nil, true)
		assert.Equal(t, "beside t", w.describeLogs(), "t-0:3")

		w.jumpTo(w.snapshotOf(append(upper, meta.TombstoneRecord{ID: meta.UUID{1}})...), running)
		assert.Equal(t, fmt.Sprint("after the deletion of t, running ", running), w.describeLogs(), "T-0:0")
		w.stop()
	}
}

func TestAPartitionThatIsAddedAgainDoesNotGetItsFormerLog(t *testing.T) {
	t.Parallel()
	w := withThreeRecords(t)
	defer w.stop()
	w.jumpTo(w.snapshotOf(topicT, placed(0, meta.FirstEpochBeside(era1), 0, 1)), false)
	assert.Equal(t, "logs", w.describeLogs(), "t-0:0, kept t-0:3")
}

func TestAdoptionExchangesTheLogs(t *testing.T) {
	t.Parallel()
	for _, running := range []bool{true, false} {
		w := withThreeRecords(t)
		w.jumpTo(w.snapshotOf(topicT), true)
		kept := w.table.KeptLogs()[0]
		assert.Equal(t, "former replicas", kept.Former.Replicas, []int32{1})
		w.mustApply(placed(0, era1, 0, 1))
		w.produce(w.table.Named("t", 0), records(t, 0, 1), -1)

		keptID := assert.Must(meta.ParseUUID(kept.ID))
		adoption := meta.AdoptionRecord{PartitionID: meta.PartitionID{Topic: topicT.ID}, Logs: []meta.UUID{keptID}}
		w.jumpTo(w.snapshotOf(topicT, placed(0, meta.NextEra(era1), 1, 1), adoption), running)
		assert.Equal(t, fmt.Sprint("running ", running), w.describeLogs(), "t-0:3, kept t-0:1")
		assert.Equal(t, "losses", w.table.Losses(), nil)
		w.jumpTo(w.img, false)
		assert.Equal(t, "after a restart", w.describeLogs(), "t-0:3, kept t-0:1")

		w.mustApply(meta.RemoveTopicRecord{ID: topicT.ID})
		assert.Equal(t, "after the deletion of the topic", w.describeLogs(), "")
		w.stop()
	}
}

func TestAReplicaThatRepairedMetadataBringBackDoesNotLead(t *testing.T) {
	t.Parallel()
	w := withThreeRecords(t)
	defer w.stop()
	w.mustApply(placed(0, 4, 4, 2))
	w.jumpTo(w.snapshotOf(topicT, placed(0, era1, era1, 1, 2)), true)
	_, leads := w.table.Named("t", 0).LeaderEpoch()
	if leads || len(w.raises) > 0 {
		t.Fatalf("the empty replica leads: %t, and asks for epochs %v; want neither while another is in sync", leads, w.raises)
	}

	w.mustApply(placed(0, era1, era1+1, 1))
	w.answerRaises()
	_, leads = w.table.Named("t", 0).LeaderEpoch()
	assert.Equal(t, "it leads as the last member", leads, true)
}

func TestAReplicaThatIsMissingAfterARepairIsReported(t *testing.T) {
	t.Parallel()
	w := withThreeRecords(t)
	defer w.stop()
	w.mustApply(placed(0, 4, 4, 2))
	w.jumpTo(w.snapshotOf(topicT, placed(0, era1, era1, 1, 2)), false)
	assert.Equal(t, "losses", w.table.Losses(), []Loss{{Place: Place{Topic: topicT.ID}}})
}
