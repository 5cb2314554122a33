// SPDX-License-Identifier: Apache-2.0

package table

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/datafile"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/base/objstore"
	"gregor/internal/testing/assert"
)

func TestAppendsContinueAtTheStoredOffset(t *testing.T) {
	l := newLake(t)
	l.start(l.options(nil)).put(1, "a").put(1, "b").save().put(2, "lost")

	k := l.start(l.options(nil))
	assert.Equal(t, "offset after a restart", k.next, 2)
	k.put(2, "c")
	k.next = 0
	k.put(9, "repeated").save()
	assert.Equal(t, "rows", l.items(), "1=a 1=b 2=c")
	assert.Equal(t, "committed", k.Committed(), map[int32]int64{0: 3})
	assert.Equal(t, "pending", k.Pending(), Pending{})
}

func TestUpdatesAndDeletesWithinAndAcrossCommits(t *testing.T) {
	l := newLake(t)
	k := l.start(l.options(byID)).put(1, "a").put(2, "b").put(1, "c").put(3, "d").remove(3).remove(4).save()
	assert.Equal(t, "rows of one commit", l.items(), "1=c 2=b")

	k.put(2, "e").remove(1).put(3, "f").save()
	assert.Equal(t, "rows of two", l.items(), "2=e 3=f")

	k = l.start(l.options(byID)).put(1, "g").put(3, "h").remove(2).save()
	assert.Equal(t, "rows after a restart", l.items(), "1=g 3=h")
	assert.Equal(t, "counted rows", k.Stats().Rows, 2)
	assert.Equal(t, "operation", l.load().Metadata.Current().Summary["operation"], "overwrite")

	k.tidy()
	summary := l.load().Metadata.Current().Summary
	assert.Equal(t, "rows after upkeep", l.items(), "1=g 3=h")
	assert.Equal(t, "records and deletes after upkeep", summary["total-records"]+" "+summary["total-position-deletes"], "2 0")
}

func TestTruncateDropsEarlierRowsOnly(t *testing.T) {
	for _, key := range [][]schema.Path{nil, byID} {
		l := newLake(t)
		k := l.start(l.options(key)).put(1, "a").put(2, "b").save().put(3, "c")
		assert.NoError(t, k.Truncate(l.ctx, k.origin()))
		k.put(2, "d").save().put(1, "e").save()
		assert.Equal(t, fmt.Sprint("rows with the key ", key), l.items(), "1=e 2=d")

		assert.Must(k.Assign(l.ctx, []int32{1}))
		wantError(t, "with two partitions", k.Truncate(l.ctx, k.origin()), ErrUnsupported, "several partitions")
	}
}

func TestRecordsWithoutRowsCreateNoTable(t *testing.T) {
	l := newLake(t)
	w := assert.Must(Open(l.ctx, l.options(byID)))
	assert.Must(w.Assign(l.ctx, []int32{0, 1}))
	assert.NoError(t, w.Skip(l.ctx, Origin{1, 4}))
	assert.NoError(t, w.Delete(l.ctx, Origin{1, 5}, []schema.Value{schema.IntValue(2)}))
	assert.NoError(t, w.Commit(l.ctx))
	assert.Equal(t, "committed", w.Committed(), map[int32]int64{1: 6})
	assert.Equal(t, "files", len(l.store.Keys()), 0)

	(&task{Writer: w, lake: l, shape: assert.Must(w.Shape(l.ctx, itemFields))}).put(1, "a").save()
	assert.Equal(t, "stored", assert.Must(ProgressOf(l.load().Metadata)).Offsets, map[int32]int64{0: 1, 1: 6})
}

func TestTwoTasksAddDifferentColumns(t *testing.T) {
	l := newLake(t)
	var writers []*Writer
	for range 2 {
		writers = append(writers, l.start(l.options(nil)).Writer)
	}

	for i, name := range []string{"x", "y"} {
		at := Origin{int32(i + 1), 0}
		assert.Must(writers[i].Assign(l.ctx, []int32{at.Partition}))
		s := assert.Must(writers[i].Shape(l.ctx, []schema.Field{kafkaRow, field(name, schema.String)}))
		assert.NoError(t, writers[i].Write(l.ctx, at, s, []schema.Value{originValue(at), schema.StringValue(name)}))
	}
	for _, w := range writers {
		assert.NoError(t, w.Commit(l.ctx))
	}

	var got []string
	assert.NoError(t, Scan(l.ctx, l.load(), func(row []schema.Value) error {
		got = append(got, row[4].Text()+"/"+row[5].Text())
		return nil
	}))
	assert.Equal(t, "x and y", got, []string{"x/", "/y"})
}

func TestAWidenedKeyFindsItsRow(t *testing.T) {
	l := newLake(t)
	w := assert.Must(Open(l.ctx, l.options(byID)))
	assert.Must(w.Assign(l.ctx, []int32{0}))
	narrow := assert.Must(w.Shape(l.ctx, append([]schema.Field{field("id", schema.Int)}, itemFields[1:]...)))
	k := (&task{Writer: w, lake: l, shape: narrow}).put(-1, "a").put(2, "b").save().put(3, "c")

	k.shape = assert.Must(w.Shape(l.ctx, itemFields))
	k.put(-1, "d").put(1<<40, "e").put(3, "f")
	k.shape = narrow
	k.put(4, "g").save()
	l.start(l.options(byID)).put(2, "h").save().tidy()
	assert.Equal(t, "rows", l.items(), "-1=d 1099511627776=e 2=h 3=f 4=g")
}

func TestABadRowLeavesNothing(t *testing.T) {
	l := newLake(t)
	k := l.start(l.options(byID)).put(1, "a")
	at := Origin{0, 1}
	for words, change := range map[string]func([]schema.Value){
		"not UTF-8":        func(row []schema.Value) { row[1] = schema.StringValue("\xff") },
		"needs a key":      func(row []schema.Value) { row[0] = schema.Value{} },
		"another type":     func(row []schema.Value) { row[2] = schema.StringValue("now") },
		"not those of its": func(row []schema.Value) { row[3] = originValue(Origin{0, 7}) },
	} {
		row := itemRow(at, 1, "b", l.now)
		change(row)
		wantError(t, words, k.Write(l.ctx, at, k.shape, row), ErrBadRow, words)
	}
	wantError(t, "a key of another type", k.Delete(l.ctx, at, []schema.Value{schema.StringValue("1")}), ErrBadRow, "has the type long")

	_, err := k.Shape(l.ctx, []schema.Field{field("id", schema.Long), field("name", schema.Int), kafkaRow})
	wantError(t, "a changed type", err, ErrBadRow, `"name" has the type string, and the record has int`)
	k.put(2, "c").save()
	assert.Equal(t, "rows", l.items(), "1=a 2=c")
}

func TestPartitionsByTime(t *testing.T) {
	for period, want := range map[Period]string{Day: "[-1 0 1 null]", Hour: "[-1 0 23 24 null]"} {
		l := newLake(t)
		o := l.options(byID)
		o.PartitionBy, o.Period = schema.Path{"at"}, period
		k := l.start(o)

		// The last row moves the key 0 to another partition.
		for i, micros := range []int64{0, -1, 86400e6 - 1, 86400e6, 0} {
			at := k.origin()
			assert.NoError(t, k.Write(l.ctx, at, k.shape, itemRow(at, int64(i), "a", time.UnixMicro(micros))))
		}
		at := k.save().origin()
		row := itemRow(at, 0, "b", l.now)
		row[2] = schema.Value{}
		assert.NoError(t, k.Write(l.ctx, at, k.shape, row))
		k.save()

		values := map[string]bool{}
		for _, f := range l.start(o).contents.all() {
			value := "null"
			if f.partition.hasValue {
				value = fmt.Sprint(f.partition.value)
			}
			values[value] = true
		}
		assert.Equal(t, "partitions by "+string(period), fmt.Sprint(slices.Sorted(maps.Keys(values))), want)
		assert.Equal(t, "rows", l.items(), "0=b 1=a 2=a 3=a 4=a")
	}
}

func TestMixedPeriodsGetOneFileEach(t *testing.T) {
	l := newLake(t)
	o := l.options(nil)
	o.PartitionBy, o.Period, o.BufferBytes = schema.Path{"at"}, Hour, 16<<10
	k := l.start(o)

	const hours = 200
	for i := range 3 * hours {
		at, past := k.origin(), time.Duration(i%hours)*time.Hour
		assert.NoError(t, k.Write(l.ctx, at, k.shape, itemRow(at, int64(i), "a", l.now.Add(-past))))
	}
	assert.Equal(t, "the files", len(k.save().contents.all()), hours)
}

func TestOpenFilesStayWithinTheirMemoryAndLeaveNoSpool(t *testing.T) {
	l := newLake(t)
	o := l.options(nil)
	o.PartitionBy, o.Period = schema.Path{"at"}, Hour
	o.BufferBytes, o.FileBytes, o.SpoolDir = 32<<10, 100<<10, t.TempDir()
	k := l.start(o)

	const rows = 3000
	for i := range rows {
		at, hour := k.origin(), time.Duration(i%100*(i/2500))*time.Hour
		assert.NoError(t, k.Write(l.ctx, at, k.shape, itemRow(at, int64(i), strings.Repeat("x", 100), l.now.Add(hour))))
		if b := k.batch; b.buffered > o.BufferBytes {
			t.Fatalf("row %d: %d bytes are in memory, want at most %d", i, b.buffered, o.BufferBytes)
		}
	}

	k.save().put(1, "dropped").Close()
	assert.Equal(t, "rows", strings.Count(l.items(), "="), rows)
	assert.Equal(t, "spooled files", len(assert.Must(os.ReadDir(o.SpoolDir))), 0)
	for _, f := range k.contents.all() {
		if f.size > o.FileBytes*11/10 {
			t.Errorf("a file has %d bytes, want about %d at most", f.size, o.FileBytes)
		}
	}
}

// budget is a Memory.
type budget struct{ used, limit int }

func (b *budget) Release(n int) { b.used -= n }

func (b *budget) Reserve(n int) bool {
	if b.used+n > b.limit {
		return false
	}
	b.used += n
	return true
}

func TestAnIndexBeyondItsMemoryStopsTheWriter(t *testing.T) {
	l, memory := newLake(t), &budget{limit: 100 << 10}
	o := l.options(byID)
	o.Memory = memory
	k := l.start(o)

	var err error
	for id := int64(0); err == nil; id++ {
		at := k.origin()
		err = k.Write(l.ctx, at, k.shape, itemRow(at, id, "a", l.now))
	}
	wantError(t, "writing on", err, ErrIndexFull, "rows need up to")
	assert.Equal(t, "rows in the table", int64(strings.Count(l.items(), "=")), k.Committed()[0])
	if rows := k.Committed()[0]; rows < 2000 {
		t.Errorf("%d rows have fit into 100 KiB, want 2000", rows)
	}

	k.Close()
	assert.Equal(t, "memory after Close", memory.used, 0)
	memory.limit /= 2
	_, err = Open(l.ctx, o)
	wantError(t, "opening with less", err, ErrIndexFull, "rows need up to")
	assert.Equal(t, "memory after a failed Open", memory.used, 0)
}

func TestDeletedRowsAreCounted(t *testing.T) {
	l, memory := newLake(t), &budget{limit: 10 << 20}
	o := l.options(byID)
	o.Memory = memory
	k := l.start(o)
	const rows, sets = 200 * 64, 200 * datafile.PositionBytes
	besidesIndex := func() int { return memory.used - k.Stats().IndexBytes }

	for id := range int64(rows) {
		k.put(id, "a")
	}
	for id := int64(0); id < rows; id += 64 {
		k.remove(id)
	}
	if got := besidesIndex(); got < sets {
		t.Errorf("%d bytes are reserved for the batch's deleted rows, want at least %d", got, sets)
	}
	assert.Equal(t, "delete files for rows of the same batch", k.save().Stats().DeleteFiles, 0)

	for id := int64(1); id < rows; id += 32 {
		k.remove(id)
	}
	k.save()
	if got := besidesIndex(); got < 2*sets*63/64 {
		t.Errorf("%d bytes are reserved for the table's deleted rows and their copy, want at least %d", got, 2*sets*63/64)
	}

	k.Close()
	assert.Equal(t, "memory after Close", memory.used, 0)
	memory.limit = sets
	_, err := Open(l.ctx, o)
	wantError(t, "opening with less", err, ErrIndexFull, "its deleted rows need more")
	assert.Equal(t, "memory after a failed Open", memory.used, 0)
}

func TestAMergeBorrowsTheBatchsBuffer(t *testing.T) {
	for _, limit := range []int{0, 100 << 20} {
		l, memory := newLake(t), &budget{limit: limit}
		o := l.options(nil)
		o.Memory = memory
		k := l.start(o)
		for id := range int64(mergeAt) {
			k.put(id, "a").save()
		}
		k.put(mergeAt, "a")

		held := 0
		l.store.SetFaults(func(op objstore.Operation, key string) objstore.Fault {
			if op == objstore.OpPut && strings.HasSuffix(key, ".parquet") {
				held = max(held, memory.used+k.batch.buffered)
			}
			return objstore.Fault{}
		})
		k.tidy()
		assert.Equal(t, "memory beside the buffer during the merge", held, min(limit, k.options.BufferBytes/2))
		assert.Equal(t, "memory after it", memory.used, 0)
		assert.Equal(t, "files", k.save().Stats().DataFiles, 2)
		assert.Equal(t, "rows", strings.Count(l.items(), "="), mergeAt+1)
	}
}

func TestALostAnswerIsNoFailure(t *testing.T) {
	l := newLake(t)
	k := l.start(l.options(nil)).put(1, "a")
	l.store.SetFaults(func(op objstore.Operation, key string) objstore.Fault {
		if op == objstore.OpPut && strings.HasSuffix(key, ".json") {
			return objstore.Fault{Err: errors.New("timeout"), Applied: true}
		}
		return objstore.Fault{}
	})

	k.save()
	hint := assert.Must(objstore.ReadAll(l.ctx, l.store, "kafka/orders/metadata/version-hint.text", 9))
	assert.Equal(t, "hint", string(hint), "2")
	assert.Equal(t, "rows", l.items(), "1=a")
}

// rewrite publishes a version of the table that another program has edited.
func (l *lake) rewrite(edit func(m *metadata.Metadata)) {
	t := l.load()
	m := assert.Must(metadata.Parse(assert.Must(t.Metadata.Encode())))
	edit(m)

	var number int
	assert.Must(fmt.Sscanf(t.MetadataLocation, "memory:///kafka/orders/metadata/v%d.", &number))
	l.store.Change(fmt.Sprintf("kafka/orders/metadata/v%d.metadata.json", number+1), func([]byte) []byte { return assert.Must(m.Encode()) })
}

func setHead(m *metadata.Metadata, id int64) {
	m.CurrentSnapshotID, m.Refs[metadata.MainBranch] = id, metadata.Ref{SnapshotID: id, Type: "branch"}
}

func TestTablesThatCannotBeWrittenAreRefused(t *testing.T) {
	for _, c := range []struct {
		edit  func(*metadata.Metadata)
		want  error
		words string
	}{
		{func(m *metadata.Metadata) { m.FormatVersion = 3 }, ErrUnsupported, `format version "3"`},
		{func(m *metadata.Metadata) { m.Location += "-old" }, ErrUnsupported, "cannot be moved"},
		{func(m *metadata.Metadata) { m.Properties[topicProperty] = "users" }, ErrOtherTopic, `records of "users"`},
		{func(m *metadata.Metadata) { m.Properties[topicIDProperty] = "id-0" }, ErrOtherTopic, "created again"},
		{func(m *metadata.Metadata) { m.Properties[keyProperty] = "[]" }, ErrUnsupported, "restore the mode"},
		{func(m *metadata.Metadata) { m.Properties[offsetsProperty] = "x" }, ErrUnsupported, "cannot be read"},
		{func(m *metadata.Metadata) { m.Properties = nil }, ErrUnsupported, "written again"},
		{func(m *metadata.Metadata) { setHead(m, m.Snapshots[0].ID) }, ErrRolledBack, "behind the snapshot"},
		{func(m *metadata.Metadata) {
			m.Specs[0].Fields = []metadata.PartitionField{{SourceID: 1, ID: 1000, Name: "b", Transform: "bucket[4]"}}
		}, ErrUnsupported, `partitioned by "bucket[4]"`},
	} {
		l := newLake(t)
		k := l.start(l.options(byID)).put(1, "a").save().put(2, "b").save().put(3, "c")
		intact := assert.Must(l.load().Metadata.Encode())
		l.rewrite(c.edit)

		_, err := Open(l.ctx, l.options(byID))
		wantError(t, "Open", err, c.want, c.words)
		wantError(t, "Commit", k.Commit(l.ctx), c.want, c.words)
		wantError(t, "a later call", k.Skip(l.ctx, k.origin()), c.want, c.words)

		// The errors advise restoring the property or the current snapshot.
		if c.words == `format version "3"` || c.words == "cannot be moved" { // Such a table cannot even be loaded.
			continue
		}
		l.rewrite(func(m *metadata.Metadata) { *m = *assert.Must(metadata.Parse(intact)) })
		l.start(l.options(byID)).put(3, "c").save()
		assert.Equal(t, "rows after the repair of: "+c.words, l.items(), "1=a 2=b 3=c")
	}
}

func TestATableWithTwoRowsOfAKeyIsRefused(t *testing.T) {
	l := newLake(t)
	l.start(l.options(nil)).put(1, "a").put(1, "b").save()
	l.rewrite(func(m *metadata.Metadata) { delete(m.Properties, keyProperty) })

	_, err := Open(l.ctx, l.options(byID))
	wantError(t, "Open", err, ErrDuplicateKey, "row 1 has the key of row 0")
}

func TestADroppedTableStopsTheWriter(t *testing.T) {
	l := newLake(t)
	k := l.start(l.options(nil)).put(1, "a")
	for _, key := range l.store.Keys() {
		assert.NoError(t, l.store.Delete(l.ctx, key))
	}

	wantError(t, "Commit", k.Commit(l.ctx), ErrReplaced, "restart the task")
	_, err := l.catalog.Load(l.ctx, orders)
	wantError(t, "Load", err, catalog.ErrNoTable, "kafka.orders")
}

func TestCheckLog(t *testing.T) {
	day := 24 * time.Hour
	for name, c := range map[string]struct {
		away time.Duration
		read []int64
		log  Log
		want string
	}{
		"all is there":                  {log: Log{Start: 2, End: 9}},
		"the start has passed":          {log: Log{Start: 3, End: 9}, want: "needs offset 2"},
		"the consumer has jumped":       {read: []int64{5, 6}, log: Log{Start: 5, End: 9}, want: "needs offset 2"},
		"removed after it was read":     {read: []int64{2, 3}, log: Log{Start: 4, End: 9}},
		"the log is shorter":            {log: Log{End: 1}, want: "ends at 1"},
		"behind for too long":           {away: 2 * day, log: Log{End: 9, Compacted: true, DeleteRetention: day}, want: "behind on orders-0 for 48h"},
		"away, and nothing was written": {away: 2 * day, log: Log{End: 2, Compacted: true, DeleteRetention: day}},
		"away from an ordinary topic":   {away: 2 * day, log: Log{End: 9, DeleteRetention: day}},
	} {
		l := newLake(t)
		l.start(l.options(byID)).put(1, "a").put(2, "b").save()
		l.pass(c.away)
		k := l.start(l.options(byID))
		for _, offset := range c.read {
			assert.NoError(t, k.Skip(l.ctx, Origin{0, offset}))
		}

		err := k.CheckLog(0, c.log)
		if c.want != "" {
			wantError(t, name, err, ErrGap, c.want)
		} else if err != nil {
			t.Errorf("%s: got %v, want no error", name, err)
		}
	}
}

func TestAnIdleWriterStoresThatItIsCaughtUp(t *testing.T) {
	l := newLake(t)
	k := l.start(l.options(byID)).put(1, "a").save()
	l.pass(48 * time.Hour)
	k.CaughtUp(0, l.now)
	assert.Equal(t, "pending before", k.Pending().Any, true)
	assert.Equal(t, "pending after", k.save().Pending().Any, false)
	assert.NoError(t, l.start(l.options(byID)).CheckLog(0, Log{End: 9, Compacted: true, DeleteRetention: time.Hour}))
}

func TestALaterLayoutIsRefused(t *testing.T) {
	l := newLake(t)
	o := l.options(nil)
	o.Version = LatestVersion + 1
	_, err := assert.Must(Open(l.ctx, o)).Shape(l.ctx, itemFields)
	wantError(t, "a later layout", err, ErrUnsupported, "upgrade this worker")
}

func TestDamagedSpooledRowsAreReadAgain(t *testing.T) {
	l := newLake(t)
	k := l.start(l.options(nil)).put(1, "a")
	assert.NoError(t, k.batch.shrink(0))
	k.batch.spool.memory.Bytes()[2]++
	wantError(t, "the commit", k.Commit(l.ctx), ErrMoved, "checksum")
	assert.Equal(t, "rows", l.items(), "")
}

func TestOverflowIsCountedForALimitedNumberOfFields(t *testing.T) {
	l := newLake(t)
	for commit := range 2 {
		k := l.start(l.options(nil)).put(1, "a")
		k.CountOverflow("price")
		for i := range maxOverflowFields {
			k.CountOverflow(fmt.Sprint(commit, "-", i))
		}
		k.save()
	}

	counts := l.start(l.options(nil)).Overflow().Fields
	total := int64(0)
	for _, n := range counts {
		total += n
	}
	assert.Equal(t, "names, price, total", []int64{int64(len(counts)), counts["price"], total}, []int64{maxOverflowFields + 1, 2, 202})
}
