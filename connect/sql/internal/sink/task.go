// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"context"
	"fmt"

	"gregor/connect"
	"gregor/connect/internal/remote"
	"gregor/connect/sql/internal/database"
)

// task writes each batch in one transaction.
type task struct {
	remote.Sink
	encoder
	config  connect.Config
	mapping *mapping
	offsets *offsetTable // nil for at least once
	server  database.Server
	conn    database.Conn // nil after a failure
	columns map[database.Table][]database.Column
}

func (connector) Open(ctx context.Context, c connect.Config, runtime connect.Task) (connect.SinkTask, error) {
	server, conn, err := database.Connect(ctx, c)
	if err != nil {
		return nil, err
	}
	t := &task{
		Sink: remote.Sink{Task: runtime}, encoder: encoder{conn.Dialect(), server.Zone}, config: c, mapping: newMapping(c, conn.Dialect()),
		server: server, conn: conn, columns: map[database.Table][]database.Column{},
	}
	if names := database.ParseTables(c.String("gregor.offsets.table")); len(names) > 0 {
		if t.offsets, err = openOffsetTable(ctx, conn, names[0], runtime); err != nil {
			conn.Close()
			return nil, fmt.Errorf("gregor.offsets.table: %w", err)
		}
	}
	return t, nil
}

func (t *task) Assigned(ctx context.Context, committed map[connect.TopicPartition]int64) (map[connect.TopicPartition]int64, error) {
	if t.offsets == nil {
		return nil, nil
	}
	starts := map[connect.TopicPartition]int64{}
	return starts, t.connected(ctx, func() error {
		for p := range committed {
			next, err := t.offsets.lock(ctx, t.conn, p)
			if err != nil {
				return err
			}
			if next >= 0 {
				starts[p] = next
			}
		}
		return nil
	})
}

func (t *task) Write(ctx context.Context, records []connect.Record) error {
	return t.connected(ctx, func() error {
		return t.WriteBatches(records, max(1, t.config.Int("batch.size")), func(batch []connect.Record) error {
			return t.writeBatch(ctx, batch)
		})
	})
}

// connected runs f with a connection, and closes that if f fails.
func (t *task) connected(ctx context.Context, f func() error) (err error) {
	if t.conn == nil {
		if t.conn, err = t.server.Open(ctx); err != nil {
			return err
		}
	}
	if err = f(); err != nil {
		_ = t.Close()
	}
	return err
}

func (t *task) writeBatch(ctx context.Context, records []connect.Record) error {
	cached := len(t.columns) > 0
	err := t.tryBatch(ctx, records)
	if remote.IsBadData(err) && len(records) == 1 && cached { // The table may have been altered to suit the record.
		clear(t.columns)
		err = t.tryBatch(ctx, records)
	}
	return err
}

func (t *task) tryBatch(ctx context.Context, records []connect.Record) (err error) {
	changes := make([]change, len(records))
	for i := range records {
		if changes[i], err = t.mapping.change(&records[i]); err != nil {
			return remote.BadData(err)
		}
	}
	if err := t.prepareTables(ctx, changes); err != nil {
		return err
	}
	if err = t.transact(ctx, changes); remote.IsBadData(err) {
		if err := t.conn.Exec(ctx, database.Statement{SQL: "ROLLBACK"}); err != nil {
			return err
		}
	}
	return err
}

func (t *task) transact(ctx context.Context, changes []change) error {
	err := t.conn.Exec(ctx, database.Statement{SQL: "START TRANSACTION"})
	if err != nil {
		return err
	}
	if t.offsets != nil {
		if changes, err = t.offsets.advance(ctx, t.conn, changes); err != nil {
			return err
		}
	}
	b := statementBuilder{encoder: t.encoder}
	for i := range changes {
		if err := b.add(&changes[i], t.columns[changes[i].table]); err != nil {
			return remote.BadData(err)
		}
	}
	b.finish()
	return t.conn.Exec(ctx, append(b.statements, database.Statement{SQL: "COMMIT"})...)
}

func (t *task) Close() error {
	if t.conn != nil {
		t.conn.Close()
		t.conn = nil
	}
	clear(t.columns)
	return nil
}
