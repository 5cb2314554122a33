// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/memory"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

// The test replaces the budget of the process, so it is not parallel.
func TestANodeThatDoesNotFitCanDeleteATopic(t *testing.T) {
	defer memory.SetProcess(memory.Process())
	for _, deleteClosed := range []bool{true, false} {
		memory.SetProcess(memory.New(1 << 30))
		w := begin(t, vfs.NewMem(), 1)
		for id, name := range []string{"a", "b"} {
			p := w.topic(byte(id+1), name, 1, func(c *TopicConfig) { c.Log.Durable = false })[0]
			for pid := range 3000 {
				w.produce(p, idempotent(t, int64(pid), 0, 0, pid, 1), 1)
			}
		}
		w.kill()

		memory.SetProcess(memory.New(2 * 3800 * storage.BytesPerProducer)) // Only one of the topics fits.
		w.table = NewTable(w.table.config)
		dir := assert.Must(storage.OpenDir(storage.DirConfig{FS: w.fs, Path: w.dirs[0].Path(), Events: w.table.Events(), NodeID: 1}))
		w.dirs[0] = dir
		w.table.AddDir(dir)
		err := w.table.Apply(meta.Diff(meta.Empty(), w.img))
		if _, namesLimit := errors.AsType[*memory.LimitError](err); !namesLimit {
			t.Fatalf("the topics open with %v, want an error that names the limit", err)
		}

		w.table.Strays(w.img)
		assert.Equal(t, "logs that are taken for strays", len(w.strays), 0)

		w.table.Tick(time.Now())
		w.answerRaises()
		open, closed := w.table.Named("a", 0), w.table.Named("b", 0)
		if open.Log() == nil {
			open, closed = closed, open
		}
		_, err = closed.Append(records(t, 0, 1), -1, AppendOptions{ExpectedEpoch: NoEpoch})
		wantCode(t, "append to the log that is left closed", err, kerr.KafkaStorageError)

		assert.Equal(t, "logs left closed", w.table.LeftClosed(), 1)

		deleted := open
		if deleteClosed {
			deleted = closed
		}
		w.mustApply(meta.RemoveTopicRecord{ID: deleted.ID()})
		assert.Equal(t, "the deleted topic is on disk", dir.HasLog(storage.Name{Topic: deleted.Topic()}), false)

		w.table.Tick(time.Now())
		w.answerRaises()
		kept := w.table.All()[0]
		got, err := readAll(kept, 0, ReadUncommitted)
		assert.NoError(t, err)
		assert.Equal(t, "records of the other topic", len(got), 3000)
		assert.Equal(t, "its producers", len(assert.Must(kept.Log().Producers())), 3000)
		assert.Equal(t, "logs left closed after the deletion", w.table.LeftClosed(), 0)
		w.stop()
	}
}
