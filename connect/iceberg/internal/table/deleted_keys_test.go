// SPDX-License-Identifier: Apache-2.0

package table

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/testing/assert"
)

// startOnTwo returns a task that also has partition 1, and whose own methods write to partition 0.
func (l *lake) startOnTwo(o Options) *task {
	k := l.start(o)
	assert.Must(k.Assign(l.ctx, []int32{0, 1}))
	return k
}

func (w *Writer) deleteInSecond(l *lake, id int64) error {
	return w.Delete(l.ctx, Origin{1, max(0, w.positions[1].next)}, []schema.Value{schema.IntValue(id)})
}

func (k *task) tryPut(id int64) error {
	at := k.origin()
	if err := k.Write(k.lake.ctx, at, k.shape, itemRow(at, id, "deleted", k.lake.now)); err != nil {
		return err
	}
	return k.Commit(k.lake.ctx)
}

func (l *lake) keyListFiles() []string {
	return slices.DeleteFunc(l.store.Keys(), func(key string) bool { return !strings.HasSuffix(key, "-deleted-keys.bin") })
}

// The topic has got its second partition before the table was begun.
func TestADeleteThatOvertakesItsRowStopsEachWriter(t *testing.T) {
	for _, hasTable := range []bool{false, true} {
		l := newLake(t)
		w := assert.Must(Open(l.ctx, l.options(byID)))
		assert.Must(w.Assign(l.ctx, []int32{0, 1}))
		if hasTable {
			assert.Must(w.Shape(l.ctx, itemFields))
		}
		assert.NoError(t, w.deleteInSecond(l, 7))
		assert.NoError(t, w.Commit(l.ctx))

		// Later deletes, the end of the delete's own partition, and a sweep leave the first list in force.
		k := &task{Writer: w, lake: l, shape: assert.Must(w.Shape(l.ctx, itemFields))}
		for id := range int64(3) {
			l.pass(2 * 24 * time.Hour)
			w.ReadToEnd(1, l.now)
			assert.NoError(t, w.deleteInSecond(l, 100+id))
			k.put(id, "a").save().tidy()
		}

		for run := range 3 {
			wantError(t, fmt.Sprintf("with a table: %v, run %d", hasTable, run), k.tryPut(7), ErrKeyMoved, "partitions 1 and 0")
			k = l.startOnTwo(l.options(byID))
		}
		assert.Equal(t, "rows", l.items(), "0=a 1=a 2=a")
	}
}

func TestDeletedKeysAreForgottenWhileDeletesGoOn(t *testing.T) {
	l := newLake(t)
	k := l.startOnTwo(l.options(byID))
	readToEnds := func() {
		l.pass(time.Second)
		k.ReadToEnd(0, l.now)
		k.ReadToEnd(1, l.now)
	}

	for id := range int64(5) {
		readToEnds()
		assert.NoError(t, k.deleteInSecond(l, id))
		k.save()
		assert.Equal(t, "lists", k.progress.deletedKeys.Count, 1)
	}

	// A row that comes after all partitions were read to their ends is newer than the delete.
	readToEnds()
	k.put(0, "newer").save()
	assert.Equal(t, "memory for deleted keys", k.deleted.stored.Bytes()+k.deleted.unstored.Bytes(), 0)

	l.pass(4 * 24 * time.Hour)
	k.tidy()
	assert.Equal(t, "files with lists", len(l.keyListFiles()), 0)
	assert.Equal(t, "rows", l.items(), "0=newer")
}

func TestARestoredListOfDeletedKeysLetsTheWriterContinue(t *testing.T) {
	l := newLake(t)
	k := l.startOnTwo(l.options(byID))
	assert.NoError(t, k.deleteInSecond(l, 7))
	k.save()
	file := l.keyListFiles()[0]
	var intact []byte
	l.store.Change(file, func(b []byte) []byte {
		intact = slices.Clone(b)
		return b[:len(b)-listEntryBytes]
	})

	_, err := Open(l.ctx, l.options(byID))
	wantError(t, "Open", err, ErrUnsupported, "restore that file")
	l.store.Change(file, func([]byte) []byte { return intact })
	l.startOnTwo(l.options(byID)).put(1, "a").save()
	assert.Equal(t, "rows", l.items(), "1=a")
}

func TestALostListOfDeletedKeysStopsTheWriter(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"missing":   func([]byte) []byte { return nil },
		"shortened": func(b []byte) []byte { return b[:len(b)-listEntryBytes] },
	} {
		l := newLake(t)
		k := l.startOnTwo(l.options(byID))
		assert.NoError(t, k.deleteInSecond(l, 7))
		k.save()
		l.store.Change(l.keyListFiles()[0], damage)

		_, err := Open(l.ctx, l.options(byID))
		wantError(t, name, err, ErrUnsupported, "remove the table's property "+deletedKeysProperty)
		l.rewrite(func(m *metadata.Metadata) { delete(m.Properties, deletedKeysProperty) })
		l.startOnTwo(l.options(byID)).put(1, "a").save()
	}
}

func TestDeletedKeysBeyondTheMemoryStopTheWriter(t *testing.T) {
	l, memory := newLake(t), &budget{limit: 64 << 10}
	o := l.options(byID)
	o.Memory = memory
	k := l.startOnTwo(o)

	var err error
	for id := int64(0); id < 10_000 && err == nil; id++ {
		err = k.deleteInSecond(l, id)
	}
	wantError(t, "10,000 deletes", err, ErrIndexFull, "exceeds the task's memory")
	k.Close()
	assert.Equal(t, "memory after Close", memory.used, 0)
}
