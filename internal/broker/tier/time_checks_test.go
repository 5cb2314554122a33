// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// Release 0.3 has uploaded testdata/times-0.3 in the hour after oldUpload. It has three objects with two gzip batches of one record
// each. These are the hours by which their timestamps precede oldUpload:
//
//	offset    0   1   2      3   4   5
//	record  100  99  98     10  97   5
//	header  100   0  98  unset  97  96
var oldUpload = time.UnixMilli(1798549200000)

func hoursBefore(hours time.Duration) int64 { return oldUpload.Add(-hours * time.Hour).UnixMilli() }

func oldObjects(t *testing.T) Source {
	s := Source{Store: objstore.NewMemory(), Dir: plan.Dir{Cluster: "old"}}
	var last meta.ObjectName
	for _, path := range assert.Must(filepath.Glob("testdata/times-0.3/*/*")) {
		last, _, _ = plan.ParseName(filepath.Base(path))
		key := plan.Removed{Name: last, Manifest: filepath.Base(filepath.Dir(path)) == "m"}.Key(s.Dir)
		assert.NoError(t, s.Store.Put(t.Context(), key, bytes.NewReader(assert.Must(os.ReadFile(path)))))
	}

	s.Manifest = assert.Must(LoadManifest(t.Context(), s.Store, s.Dir, last))
	return s
}

// withOldObjects runs a story on a broker that has just got those objects, and whose checks are held back.
func withOldObjects(t *testing.T, story func(*testing.T, *testBroker)) {
	t.Parallel()
	settings := testSettings()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(oldUpload.Add(time.Hour)))
		b, source := startTestBroker(t, settings), oldObjects(t)
		b.checkingTimes.Store(true)
		b.settle()

		assert.NoError(t, b.CopyEntries(t.Context(), testTopicID, 0, 0, source, source.Manifest.Entries))
		b.apply(replicasRecord(1, 1))
		b.settle()
		story(t, b)
	})
}

func (b *testBroker) offsetsAt(timestamps ...int64) (offsets []int64) {
	for _, timestamp := range timestamps {
		at, err := b.partition.OffsetAt(timestamp, replica.ReadUncommitted, replica.NoEpoch, true)
		assert.NoError(b.t, err)
		offsets = append(offsets, at.Offset)
	}
	return offsets
}

func TestSearchesInOldObjectsGoByTheRecords(t *testing.T) {
	withOldObjects(t, func(t *testing.T, b *testBroker) {
		times := []int64{hoursBefore(99), hoursBefore(20), hoursBefore(6), hoursBefore(1), replica.MaxTimestamp}
		want := []int64{1, 3, 5, -1, 5}
		assert.Equal(t, "offsets before the check", b.offsetsAt(times...), want)

		b.checkingTimes.Store(false)
		b.settle()
		assert.Equal(t, "offsets after the check", b.offsetsAt(times...), want)

		pointer := *b.partition.Tiered()
		assert.Equal(t, "checked", pointer.TimesChecked(), true)
		assert.Equal(t, "newest record", pointer.MaxTimestamp, hoursBefore(5))
		stored := assert.Must(LoadManifest(t.Context(), b.memory, b.dir(meta.PartitionID{Topic: testTopicID}), pointer.Manifest))
		assert.Equal(t, "stored result", stored.Entries[1].Times, plan.TimesMisstated)
		assert.Equal(t, "time of the upload", stored.Entries[1].Uploaded, oldObjects(t).Manifest.Entries[1].Uploaded)
	})
}

func TestRetentionOfOldObjectsGoesByTheRecords(t *testing.T) {
	withOldObjects(t, func(t *testing.T, b *testBroker) {
		// The second object looks expired by its headers, and cannot be checked.
		b.fail(objstore.OpGet, b.keys("/d/")[1], objstore.ErrArchived)
		b.apply(topicSetting("retention.ms", fmt.Sprint((50 * time.Hour).Milliseconds())))
		b.checkingTimes.Store(false)
		b.settle()

		assert.Equal(t, "log start", b.partition.LogStart(), 2)
		assert.Equal(t, "checked", b.partition.Tiered().TimesChecked(), false)
		assert.Equal(t, "warnings", b.timesLogged("cannot be checked"), 1)
	})
}

func TestUploadOfWrongHeadersHasTheOldBytesAndTheRightTime(t *testing.T) {
	withOldObjects(t, func(t *testing.T, b *testBroker) {
		dir := assert.Must(storage.OpenDir(storage.DirConfig{FS: vfs.NewMem(), Path: "/d"}))
		defer dir.Abandon()
		log := assert.Must(dir.Open(storage.Name{Topic: "t"}, [16]byte{1}, storage.LogConfig{Create: true}.WithDefaults()))

		source := oldObjects(t)
		for i, newest := range []int64{hoursBefore(99), hoursBefore(10), hoursBefore(5)} {
			old := source.Manifest.Entries[i]
			assert.NoError(t, ReadObject(t.Context(), source.Store, source.Dir, old, -1, func(v batch.View) error {
				_, err := log.AppendAll([]batch.View{v}, storage.Append{Origin: storage.Replication})
				return err
			}))

			e := assert.Must(b.uploadRanges(t.Context(), b.allLed()[0], log, []plan.Range{{First: old.First, Next: old.Next}}))[0]
			assert.Equal(t, "largest timestamp", e.MaxTimestamp, newest)
			assert.Equal(t, "checksum, which a repair must reproduce", e.Checksum, old.Checksum)
		}
	})
}
