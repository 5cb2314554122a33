// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect/iceberg/internal/metadata"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

func (w *fakeWorker) RestoredEnds(context.Context, string) (map[int32]int64, error) {
	if w.restored == nil {
		return nil, tablesink.ErrNotRestored
	}
	return w.restored, nil
}

func (w *fakeWorker) showsGap() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.backlog.HasGap
}

func TestANewUpsertTableNeedsTheFirstRecords(t *testing.T) {
	r := newRig(t, 2, "mode=upsert")
	r.setLog(1, 598, 598)
	r.ofGroup[1] = 598
	_, err := r.start()
	wantStop(t, "start", err, "0 to 597 of t-1 were deleted, so a new table would lack every row that has not changed since; take a new snapshot")

	r.config[gapSetting] = "accept"
	assert.Must(r.start())
	assert.Equal(t, "a gap before the first commit", r.showsGap(), true)
	assert.NoError(t, r.commit(0, `1={"v":"a"}`))

	// Release 0.5 made such a table without the setting and without the property.
	tables, name := r.task.lake.catalog, tableName(r.task.config, "t")
	base := assert.Must(tables.Load(t.Context(), name)).Metadata
	assert.Must(tables.Commit(t.Context(), name, metadata.Change{Base: base, Properties: map[string]string{"gregor.has-gap": ""}}))
	delete(r.config, gapSetting)
	starts, err := r.start()
	assert.Result(t, "an existing table", starts, err, "1 598")
	assert.Equal(t, "its gap", r.showsGap(), true)
	assert.Equal(t, "its name in the status", r.namesTable(), true)
}

func TestAnEarlierTablesGroupOffsetHidesNoGap(t *testing.T) {
	r := newRig(t, 2, "mode=upsert")
	r.setLog(1, 0, 5)
	r.ofGroup[1] = 5
	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `1={"v":"a"}`))

	r.setLog(1, 3, 5)
	_, err := r.start()
	wantStop(t, "start", err, "offsets 0 to 2 of t-1 were deleted")
}

func TestAnAcceptedGapStaysInTheStatus(t *testing.T) {
	for name, lose := range map[string]func(*rig) error{
		"records": func(r *rig) error {
			r.setLog(0, 5, 5)
			_, err := r.start()
			return err
		},
		"tombstones": func(r *rig) error {
			r.stop()
			time.Sleep(3 * time.Hour)
			r.setLog(0, 0, 5)
			assert.Must(r.start())
			return r.task.Gap(origin(0))
		},
		"a TRUNCATE": func(r *rig) error { return r.commit(0, `={"op":"t","source":{}}`) },
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, "mode=upsert gap.handling=accept truncate.handling=skip "+inBubble)
			r.topic.Cleanup = &tablesink.Cleanup{Compacts: true, DeleteRetention: time.Hour}
			assert.Must(r.start())
			assert.NoError(t, r.commit(0, `1={"v":"a"}`))
			assert.NoError(t, r.task.Gap(origin(0)))
			assert.Equal(t, "a gap before the loss of "+name, r.showsGap(), false)

			assert.NoError(t, lose(r))
			r.next[0] = 5
			assert.NoError(t, r.commit(0, `2={"v":"b"}`))
			assert.Equal(t, "a gap after the loss of "+name, r.showsGap(), true)

			delete(r.config, gapSetting)
			assert.Must(r.start())
			assert.Equal(t, name+": a gap without the setting", r.showsGap(), true)
		})
	}
}

func TestATableResumesAfterARestore(t *testing.T) {
	for end, want := range map[int64]string{1: "1", 2: "2", 3: "2"} {
		r := newRig(t, 1, "")
		assert.Must(r.start())
		assert.NoError(t, r.commit(0, `={"v":"a"}`, `={"v":"b"}`))

		r.TopicIDs = map[string]string{"t": "new"}
		r.setLog(0, 0, 9) // Producers have passed the table's offset again.
		_, err := r.start()
		wantStop(t, "without the setting", err, "add the new id to restored.topic.ids")
		r.config[restoredSetting] = "other,new"
		_, err = r.start()
		wantStop(t, "a new topic", err, "created again, not restored")

		r.restored = map[int32]int64{0: end}
		starts, err := r.start()
		assert.Result(t, "start", starts, err, want)
		assert.Equal(t, "a gap", r.showsGap(), end < 2)
		r.next[0] = min(end, 2)
		assert.NoError(t, r.commit(0, `={"v":"c"}`))
		assert.Equal(t, "rows", r.rows(), "a b c")

		assert.Must(r.start())
		assert.Equal(t, "the offset after another start", r.task.topics["t"].table.Committed(), r.next)
	}
}

func TestANewTableOfARestoredTopicMayLackChanges(t *testing.T) {
	for settings, want := range map[string]bool{"mode=upsert": true, "mode=upsert envelope=none": false, "mode=append": false} {
		r := newRig(t, 1, settings)
		assert.Must(r.start())
		assert.NoError(t, r.commit(0, `1={"v":"a"}`))

		// The barrier is the last record, so only its offset is committed.
		r.setLog(0, 0, 2)
		r.task.MayHaveLost(origin(0))
		r.task.Consumed(origin(0), 2)
		assert.Must(r.task.Flush(t.Context(), true))
		assert.Equal(t, settings+": a gap", r.showsGap(), want)

		assert.Must(r.start())
		assert.Equal(t, settings+": a gap after a restart", r.showsGap(), want)
	}
}
