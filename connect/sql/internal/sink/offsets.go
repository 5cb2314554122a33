// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"gregor/connect"
	"gregor/connect/sql/internal/database"
)

// offsetTable holds the next offset of each partition (docs/formats/sql-offsets.md). A transaction locks the row
// and leaves out the records below it. That covers restarts, commits whose answer was lost, and replaced tasks
// that still run. The key has the topic's id, so a recreated topic gets new rows.
type offsetTable struct {
	database.Shape
	task connect.Task
}

func openOffsetTable(ctx context.Context, conn database.Conn, name database.Table, task connect.Task) (*offsetTable, error) {
	keys := []string{"connector", "kafka_topic", "kafka_topic_id", "kafka_partition"}
	o := &offsetTable{database.Shape{Table: name, Values: []string{"next_offset"}, Keys: keys}, task}
	// Looking first lets a user work who may not create tables.
	if columns, err := database.Describe(ctx, conn, name); err != nil || columns != nil {
		return o, err
	}
	createErr := conn.Exec(ctx, database.Statement{SQL: conn.Dialect().CreateTable(name, []database.Column{
		{Name: keys[0]}, {Name: keys[1]}, {Name: keys[2]}, {Name: keys[3], Type: database.Int32},
		{Name: o.Values[0], Type: database.Int64, NotNull: true},
	}, keys)})
	// The creation also fails if another task was first, so the table decides.
	columns, err := database.Describe(ctx, conn, name)
	if columns == nil && createErr != nil {
		return nil, createErr
	}
	return o, err
}

func (o *offsetTable) args(next int64, p connect.TopicPartition) []any {
	return []any{next, o.task.Connector(), p.Topic, o.task.TopicID(p.Topic), int64(p.Partition)}
}

// lock returns the next offset of a partition, -1 if nothing was written yet. It creates the row if needed.
func (o *offsetTable) lock(ctx context.Context, conn database.Conn, p connect.TopicPartition) (int64, error) {
	d, args := conn.Dialect(), o.args(-1, p)
	create := d.Insert(o.Shape, 1) + d.OnConflict(database.Shape{Keys: o.Keys})
	if err := conn.Exec(ctx, database.Statement{SQL: create, Args: args}); err != nil {
		return 0, fmt.Errorf("gregor.offsets.table: %w", err)
	}
	text, err := database.Value(ctx, conn, d.SelectForUpdate(o.Shape), args[1:]...)
	if err != nil {
		return 0, fmt.Errorf("gregor.offsets.table: %w", err)
	}
	return strconv.ParseInt(text, 10, 64)
}

// advance moves the offsets past the changes, in the open transaction, and returns the changes that are new.
func (o *offsetTable) advance(ctx context.Context, conn database.Conn, changes []change) (_ []change, err error) {
	stored, next := map[connect.TopicPartition]int64{}, map[connect.TopicPartition]int64{}
	for i := range changes {
		next[changes[i].origin] = changes[i].offset + 1
	}
	var updates []database.Statement
	for p, offset := range next {
		if stored[p], err = o.lock(ctx, conn, p); err != nil {
			return nil, err
		}
		updates = append(updates, database.Statement{SQL: conn.Dialect().Update(o.Shape), Args: o.args(max(offset, stored[p]), p)})
	}
	return slices.DeleteFunc(changes, func(c change) bool { return c.offset < stored[c.origin] }), conn.Exec(ctx, updates...)
}
