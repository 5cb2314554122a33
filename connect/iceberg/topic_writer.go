// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"gregor/connect"
	"gregor/connect/iceberg/internal/rows"
	"gregor/connect/iceberg/internal/schema"
	"gregor/connect/iceberg/internal/table"
	"gregor/internal/service/connect/tablesink"
)

const (
	// The buffers of rows take up to a quarter of a task's memory, and leave the rest to the indexes.
	largestBuffer, smallestBuffer = 8 << 20, 128 << 10
	// expectedTopics is how many topics a task with topics.regex plans for at least.
	expectedTopics = 8
	// maxShapeFields bounds the cache of shapes, each of which has an entry for each field of the table.
	maxShapeFields = 32_000
	// idleUpkeep is the pause after upkeep has found nothing to do, or has failed.
	idleUpkeep = time.Minute
)

// topicWriter writes a task's partitions of one topic to its table. The task's calls own it.
type topicWriter struct {
	task    *task
	topic   string
	upserts bool
	// name is that of the table, with its namespace.
	name string
	// completeMark is the value of tablesink.WholeTableHeader that vouches for this very topic.
	completeMark string

	table *table.Writer
	keys  *keyRecorder
	// mapper is nil before the first record. mapsForTable is set if the table existed when it was made.
	mapper       *rows.Mapper
	mapsForTable bool
	shapes       map[*rows.Layout]*table.Shape
	// bufferBytes are reserved in the task's budget.
	bufferBytes int

	partitions map[int32]*position
	// lastCommit is zero at first, so that a new table appears without delay.
	lastCommit time.Time
	upkeepDue  time.Time
	catchUp    catchUp
	// hasWarnedOfTime is set after the first row that lacks the field for partitions.
	hasWarnedOfTime bool
}

// position has the offsets of an assigned partition. Each is that of a next record.
type position struct {
	// given follows the last record that the table's writer has got. A repeated Write skips those before it.
	given int64
	// consumed also includes what the runtime has not passed on, such as transaction markers.
	consumed int64
}

func (t *task) openTopic(ctx context.Context, topic string, newTopics int) (_ *topicWriter, err error) {
	c := t.config
	w := &topicWriter{
		task: t, topic: topic, upserts: c.String(modeSetting) == modeUpsert, keys: &keyRecorder{Catalog: t.lake.catalog},
		shapes: map[*rows.Layout]*table.Shape{}, partitions: map[int32]*position{}, name: tableName(c, topic).String(),
		completeMark: tablesink.TableComplete + t.TopicID(topic),
	}
	w.bufferBytes, err = t.reserveBuffer(newTopics)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			w.close()
		}
	}()

	o := table.Options{
		Catalog: t.lake.catalog, Name: tableName(c, topic), Topic: topic, TopicID: t.TopicID(topic),
		Codec: c.String("parquet.codec"), FileBytes: c.Int64(fileBytesSetting), BufferBytes: w.bufferBytes, Memory: t.Task,
		NoUpkeep: !c.Bool("upkeep"), SnapshotAge: c.Millis("snapshot.max.age.ms"),
		OnRefusedDataPath: func(folder string, reason error) {
			t.Log().Warn("the table's write.data.path cannot be used, so new files go to the table's folder data",
				"topic", topic, "path", folder, "error", reason)
		},
	}
	if w.upserts {
		o.Catalog, o.Key = w.keys, []schema.Path{rows.KeyColumn}
	}
	if t.runtime != nil {
		o.CountPartitions = func(ctx context.Context) (int, error) { return t.runtime.CountPartitions(ctx, topic) }
		o.AcceptsNewPartitions = c.String(partitionsSetting) == "accept"
		o.RestoredEnds = t.restoredEnds(topic)
	}
	if period := c.String(periodSetting); period != "none" {
		o.Period, o.PartitionBy = table.Period(period), rows.TimeColumn
	}
	setLayout(&o, c)
	if c.Has(timeFieldSetting) {
		o.PartitionBy = schema.Path{c.String(timeFieldSetting)}
	}
	o.SpoolDir, err = t.SpoolDir()
	if err != nil {
		return nil, err
	}

	w.table, err = table.Open(ctx, o)
	return w, err
}

func (t *task) reserveBuffer(newTopics int) (int, error) {
	topics := max(len(t.topics)+1, newTopics, len(t.config.List("topics")))
	if t.config.Has("topics.regex") {
		topics = max(topics, expectedTopics)
	}

	for n := min(max(t.Budget()/4/topics, smallestBuffer), largestBuffer); n >= smallestBuffer; n /= 2 {
		if t.Reserve(n) {
			return n, nil
		}
	}
	return 0, connect.Permanent(fmt.Errorf("the task's memory has no room for another table after %d; raise gregor.task.memory (now %d) "+
		"or tasks.max", len(t.topics), t.Budget()))
}

func (w *topicWriter) close() {
	if w.table != nil {
		w.table.Close()
	}
	w.task.Release(w.bufferBytes)
}

func (w *topicWriter) origin(partition int32) connect.TopicPartition {
	return connect.TopicPartition{Topic: w.topic, Partition: partition}
}

func (w *topicWriter) write(ctx context.Context, records []connect.Record) error {
	for i := range records {
		r := &records[i]
		p := w.partitions[r.Origin.Partition]
		if r.Offset < p.given {
			continue
		}
		if r.Topic != w.topic {
			return connect.Permanent(fmt.Errorf("a transform has changed the topic %s to %.250q, but a table belongs to the topic that is "+
				"read; remove that transform, and use %s", w.topic, r.Topic, nameSetting))
		}

		err := w.apply(ctx, records[i:])
		if errors.Is(err, table.ErrBadRow) {
			// Another writer may have made or changed the table since the mapper has looked at it.
			w.renewMapper()
			err = w.apply(ctx, records[i:])
		}
		if bad, ok := errors.AsType[badRecord](err); ok {
			err = w.reject(ctx, r, bad.error)
		}
		if err != nil {
			return err
		}
		p.given = r.Offset + 1
	}
	return nil
}

// badRecord is the fault of a record, of which nothing has been written.
type badRecord struct{ error }

func (b badRecord) Unwrap() error { return b.error }

// apply writes the first of the records.
func (w *topicWriter) apply(ctx context.Context, records []connect.Record) error {
	at := table.Origin{Partition: records[0].Origin.Partition, Offset: records[0].Offset}
	if w.mapper == nil || (!w.mapsForTable && w.table.Columns() != nil) {
		w.renewMapper()
	}
	change, err := w.mapper.Map(records, w.table.DraftColumns)
	if err != nil {
		return misfit(change, err)
	}
	if change.Op == rows.Write && change.IsUntypedEvent && w.task.config.String(schemalessSetting) != "accept" {
		return w.refuseUntyped(at)
	}
	w.lookForSnapshot(&records[0], change)
	if change.Op == rows.Truncate {
		return w.truncate(ctx, at)
	}
	if w.upserts {
		if lostBytes(change.Key.Text(), tablesink.RawKey(&records[0])) {
			return badRecord{errBinaryKey}
		}
		if err := w.checkKey(&records[0], change); err != nil {
			return badRecord{err}
		}
	}

	if change.Op == rows.Delete {
		err = w.delete(ctx, at, change)
	} else {
		err = w.put(ctx, at, change)
	}
	if errors.Is(err, table.ErrBadRow) {
		return misfit(change, err)
	}
	return err
}

// refuseUntyped makes no bad record, because all rows of the topic are alike, and errors.tolerance would skip them all.
func (w *topicWriter) refuseUntyped(at table.Origin) error {
	return connect.Permanent(fmt.Errorf("offset %d of %s-%d is a change event without a schema, so its dates and times cannot be told "+
		"from numbers, nor its decimals from text; fill a new topic with a converter that has schemas, such as AvroConverter, or set "+
		"%s=accept to store the values as they are", at.Offset, w.topic, at.Partition, schemalessSetting))
}

var errBinaryKey = errors.New("the key is not UTF-8, and its converter has replaced some of its bytes, so different keys would share " +
	"a row; fill a new table (" + nameSetting + ") with key.converter=ByteArrayConverter")

// lostBytes tells whether a converter has put replacement characters in the place of a key's bytes.
func lostBytes(converted string, raw []byte) bool {
	const replacement = string(utf8.RuneError)
	replacements := strings.Count(converted, replacement)
	return replacements > 0 && !utf8.Valid(raw) && replacements > bytes.Count(raw, []byte(replacement))
}

func (w *topicWriter) put(ctx context.Context, at table.Origin, change rows.Change) error {
	shape, err := w.shape(ctx, change.Layout)
	if err != nil {
		return err
	}
	if err := w.table.Write(ctx, at, shape, change.Row); err != nil {
		return err
	}
	w.keys.isFixed = true

	for _, field := range change.Overflowed {
		w.table.CountOverflow(field)
	}
	if change.LacksTime {
		w.noteMissingTime(at)
	}
	return nil
}

// noteMissingTime reveals a misspelled or nested field, with which all rows would share one partition.
func (w *topicWriter) noteMissingTime(at table.Origin) {
	w.task.Count("rows_without_time", 1)
	if !w.hasWarnedOfTime {
		w.hasWarnedOfTime = true
		w.task.Log().Warn("a record lacks the top-level field that "+timeFieldSetting+" names; such rows go to the partition for null",
			"field", w.task.config.String(timeFieldSetting), "topic", w.topic, "partition", at.Partition, "offset", at.Offset)
	}
}

// delete checks the key's types as a row's, because a key of another type would silently match no row.
func (w *topicWriter) delete(ctx context.Context, at table.Origin, change rows.Change) error {
	if change.Layout != nil && w.table.Columns() != nil {
		if _, err := w.shape(ctx, change.Layout); err != nil {
			return err
		}
	}
	return w.table.Delete(ctx, at, []schema.Value{change.Key})
}

func (w *topicWriter) shape(ctx context.Context, layout *rows.Layout) (*table.Shape, error) {
	if known := w.shapes[layout]; known != nil {
		return known, nil
	}

	shape, err := w.table.Shape(ctx, layout.Fields)
	if errors.Is(err, table.ErrBadRow) {
		w.mapper.Forget()
	}
	if err != nil {
		return nil, err
	}

	if len(w.shapes)*schema.Count(w.table.DraftColumns()) >= maxShapeFields {
		clear(w.shapes)
	}
	w.shapes[layout] = shape
	return shape, nil
}

func (w *topicWriter) reject(ctx context.Context, r *connect.Record, cause error) error {
	if err := w.task.Reject(*r, cause); err != nil {
		return rejection{err}
	}

	w.noteSkipped(1)
	return w.table.Skip(ctx, table.Origin{Partition: r.Origin.Partition, Offset: r.Offset})
}

func (w *topicWriter) noteSkipped(records int64) {
	if w.upserts {
		w.task.Count("stale_rows", records) // The table keeps each key's earlier row, if it has one.
	}
	w.table.NoteSkipped()
}

// truncate is no bad record, whatever errors.tolerance says: to skip it would leave every row in the table.
func (w *topicWriter) truncate(ctx context.Context, at table.Origin) error {
	if w.task.config.String(truncateSetting) == "skip" {
		w.task.Count("skipped_truncates", 1)
		w.task.Log().Warn("the source's table was truncated, and this one keeps its rows", "topic", w.topic, "offset", at.Offset)
		w.table.NoteGap()
		return w.table.Skip(ctx, at)
	}

	described, err := w.describe(ctx)
	if err != nil {
		return err
	}
	if n := max(len(described.Partitions), len(w.partitions)); n > 1 {
		return connect.Permanent(fmt.Errorf("offset %d of %s-%d is a TRUNCATE, and it is unknown which records of the topic's %d "+
			"partitions precede it; fill a new table from a new snapshot in a topic with one partition, or set %s=skip to keep the rows",
			at.Offset, w.topic, at.Partition, n, truncateSetting))
	}
	return w.table.Truncate(ctx, at)
}

// flush commits if that is forced or due. drainedAt is that of the task's silence.
func (w *topicWriter) flush(ctx context.Context, force bool, drainedAt time.Time) error {
	if err := w.noteProgress(ctx, drainedAt); err != nil {
		return err
	}

	isBehind := w.isBehind()
	if isBehind {
		w.catchUp.begin(time.Now())
	}

	c, pending := w.task.config, w.table.Pending()
	isDue := time.Since(w.lastCommit) >= c.Millis(intervalSetting) || pending.Bytes >= c.Int64(fileBytesSetting)
	if pending.Any && !force && !isDue {
		return nil
	}
	if err := w.commit(ctx); err != nil {
		return err
	}

	if !isBehind {
		w.catchUp = catchUp{}
	}
	return nil
}

// isBehind tells whether the topic is known to have records that the task has not read.
func (w *topicWriter) isBehind() bool {
	for partition := range w.partitions {
		if w.task.monitor.hasUnread(w.origin(partition)) {
			return true
		}
	}
	return false
}

func (w *topicWriter) commit(ctx context.Context) error {
	if w.table.Pending().Any {
		if err := w.table.Commit(ctx); err != nil {
			return err
		}
		w.task.Count("table_commits", 1)
		w.lastCommit = time.Now()
		w.upkeepDue = time.Time{}
		w.catchUp.commits++
	}

	for partition, p := range w.partitions {
		w.task.monitor.committed(w.origin(partition), p.given)
	}
	return nil
}

// upkeep is the job of the task that has partition 0. Its failure does not hold up the records.
func (w *topicWriter) upkeep(ctx context.Context, until time.Time) error {
	if w.partitions[0] == nil || w.catchUp.postponesUpkeep(time.Now()) {
		return nil
	}

	for now := time.Now(); now.Before(until) && !now.Before(w.upkeepDue); now = time.Now() {
		worked, err := w.table.Upkeep(ctx)
		if needsPerson(err) || errors.Is(err, table.ErrMoved) || ctx.Err() != nil {
			return err
		}
		if err != nil {
			w.task.Count("upkeep_failures", 1)
			w.task.Log().Warn("the maintenance of a table has failed, and will be repeated", "topic", w.topic, "error", err)
		}
		if err != nil || !worked {
			w.upkeepDue = time.Now().Add(idleUpkeep)
			w.catchUp = catchUp{}
		}
	}
	return nil
}
