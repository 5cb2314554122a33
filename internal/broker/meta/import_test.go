// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"reflect"
	"slices"
	"testing"
)

func importRecords() []Record {
	topic := UUID{1}
	return []Record{
		LinkRecord{Link{
			Name: "old", Cluster: "c", Created: 5, Topics: []string{"a.*", "b"}, Groups: []string{".*"},
			Schemas: true, Reverse: true, Paused: true, SyncsAsked: 3, SyncsDone: 2, Deleted: []UUID{{5}},
		}},
		ImportRecord{Import{
			Topic: topic, Phase: ImportEnding, Since: 7, Hidden: true, Exact: true, Link: "old", Source: UUID{9},
			Paused: true, Copied: true, Stopped: "why", Deadline: 8,
		}},
		ImportedPartitionRecord{Topic: topic, ImportedPartition: ImportedPartition{
			Epochs: []SourceEpoch{{1, 10, 2}, {4, 20, 3}}, SourceLeaderEpoch: 5, CaughtUp: 6, MissedFrom: 1, MissedTo: 10,
			EndLeaderEpoch: 4, Ended: true, End: 30, EndEpoch: 4, Aborted: []AbortedTransaction{{7, 25}},
		}},
	}
}

func TestImportRecordsSurviveEncoding(t *testing.T) {
	t.Parallel()
	for _, want := range append(importRecords(), RemoveLinkRecord{"old"}, RemoveImportRecord{UUID{1}}) {
		got, rest, err := DecodeRecord(AppendRecord(nil, want))
		if err != nil || len(rest) > 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("decoded %+v, %v, want %+v", got, err, want)
		}
	}
	if _, _, err := DecodeRecord(AppendRecord(nil, ImportRecord{Import{Phase: 9}})); err == nil {
		t.Error("an unknown phase is decoded, want an error")
	}
}

func TestImportsAreInSnapshotsAndGoWithTheirTopic(t *testing.T) {
	t.Parallel()
	topic := UUID{1}
	plain, _, err := Empty().With([]Record{
		TopicRecord{"t", topic}, PartitionRecord{Topic: topic, Partition: Partition{Replicas: []int32{1}, Dirs: []UUID{{}}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := plain.With(importRecords()[2:]); err == nil {
		t.Error("a partition is imported without its topic, want an error")
	}
	img, delta, err := plain.With(importRecords())
	if err != nil {
		t.Fatal(err)
	}
	for name, d := range map[string]*Delta{"With": delta, "Diff": Diff(plain, img)} {
		if want := []Resource{{TopicResource, "t"}}; !d.Imports || !slices.Equal(d.Configs, want) {
			t.Errorf("%s: imports changed = %v, settings of %v, want true and %v", name, d.Imports, d.Configs, want)
		}
	}
	loader := NewLoader(img.Version())
	for r := range img.Records() {
		if err := loader.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	if d := Diff(img, loader.Image()); !d.Empty() || !loader.Image().Importing("t") || len(img.Mirrors("old")) != 1 {
		t.Errorf("a snapshot differs by %+v, want the same mirror", d)
	}
	for _, removal := range []Record{RemoveTopicRecord{topic}, RemoveImportRecord{topic}} {
		after, _, err := img.With([]Record{removal, RemoveLinkRecord{"old"}})
		if err != nil || after.Import(topic) != nil || after.ImportedPartition(topic, 0).Ended || after.Link("old") != nil {
			t.Errorf("after %T: %v, want no import, partition or link left", removal, err)
		}
	}
}

func TestEpochBefore(t *testing.T) {
	t.Parallel()
	p := ImportedPartition{Epochs: []SourceEpoch{{1, 10, 2}, {4, 20, 3}}}
	for _, c := range []struct {
		offset       int64
		leader, want int32
	}{{10, 9, -1}, {11, 9, 1}, {20, 9, 1}, {21, 3, 4}, {21, 2, 1}} {
		if got, _ := p.EpochBefore(c.offset, c.leader); got != c.want {
			t.Errorf("epoch before %d, appended in epoch %d = %d, want %d", c.offset, c.leader, got, c.want)
		}
	}
}
