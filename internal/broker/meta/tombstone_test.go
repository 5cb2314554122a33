// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"encoding/binary"
	"math"
	"testing"

	"gregor/internal/testing/assert"
)

func afterRecords(t *testing.T, img *Image, records ...Record) *Image {
	t.Helper()
	next, _, err := img.With(records)
	assert.NoError(t, err)
	return next
}

// throughSnapshot encodes an image and loads it again.
func throughSnapshot(t *testing.T, img *Image) *Image {
	t.Helper()
	loader := NewLoader(img.Version())
	for r := range img.Records() {
		if RequiredLevel(r) > img.Level() {
			t.Fatalf("a snapshot at level %d has a %T", img.Level(), r)
		}
		decoded, _, err := DecodeRecord(AppendRecord(nil, r))
		assert.NoError(t, err)
		assert.NoError(t, loader.Add(decoded))
	}
	return loader.Image()
}

func TestTombstonesAreInSnapshotsFromTheirLevelOn(t *testing.T) {
	t.Parallel()
	early, late, never := UUID{1}, UUID{2}, UUID{3}
	img := afterRecords(t, Empty(), FeatureRecord{GregorVersion, tombstoneLevel - 1}, TopicRecord{"t", early}, RemoveTopicRecord{early})
	assert.Equal(t, "a deletion that the node has seen", img.WasDeleted(early), true)
	assert.Equal(t, "the same after a snapshot below the level", throughSnapshot(t, img).WasDeleted(early), false)

	img = afterRecords(t, img, FeatureRecord{GregorVersion, tombstoneLevel}, TopicRecord{"t", late}, RemoveTopicRecord{late})
	loaded := throughSnapshot(t, img)
	got := []bool{loaded.WasDeleted(early), loaded.WasDeleted(late), loaded.WasDeleted(never)}
	assert.Equal(t, "deleted before the level, after it, never", got, []bool{false, true, false})
	assert.Equal(t, "a topic that is back under its id", afterRecords(t, loaded, TopicRecord{"t", late}).WasDeleted(late), false)
}

func TestTheOldestTombstonesAreEvicted(t *testing.T) {
	t.Parallel()
	id := func(n int) UUID {
		return UUID(binary.BigEndian.AppendUint64([]byte("topic id"), uint64(math.MaxInt32-n)))
	}
	records := []Record{FeatureRecord{GregorVersion, tombstoneLevel}}
	for n := range MaxTombstones {
		records = append(records, TopicRecord{"t", id(n)}, RemoveTopicRecord{id(n)})
	}

	img := throughSnapshot(t, afterRecords(t, Empty(), records...))
	img = afterRecords(t, img, TopicRecord{"t", id(MaxTombstones)}, RemoveTopicRecord{id(MaxTombstones)})
	got := []bool{img.WasDeleted(id(0)), img.WasDeleted(id(1)), img.WasDeleted(id(MaxTombstones))}
	assert.Equal(t, "the first, second and last deletion", got, []bool{false, true, true})
}

func TestAnAdoptionLastsAsLongAsItsTopic(t *testing.T) {
	t.Parallel()
	id, logs := UUID{1}, []UUID{{7}, {8}}
	partition := PartitionRecord{Topic: id, Partition: Partition{Replicas: []int32{1}, ISR: []int32{1}, Dirs: []UUID{{}}}}
	adoption := AdoptionRecord{PartitionID{Topic: id}, logs}
	img := afterRecords(t, Empty(), FeatureRecord{GregorVersion, tombstoneLevel}, TopicRecord{"t", id}, partition, adoption)
	assert.Equal(t, "after a snapshot", throughSnapshot(t, img).Adopted(id, 0), logs)

	img = afterRecords(t, img, RemoveTopicRecord{id})
	assert.Equal(t, "after the deletion", throughSnapshot(t, img).Adopted(id, 0), nil)
	if _, _, err := img.With([]Record{adoption}); err == nil {
		t.Error("a partition that does not exist adopts logs")
	}
}

func TestNextEra(t *testing.T) {
	t.Parallel()
	got := []int32{NextEra(-1), NextEra(7), NextEra(1 << 20), NextEra(math.MaxInt32 - 5)}
	assert.Equal(t, "first epochs", got, []int32{1 << 20, 1 << 20, 2 << 20, math.MaxInt32 - 4})
}
