// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"errors"
	"time"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
)

// Writer writes some partitions of a topic to one table. Its methods must not be called concurrently.
type Writer struct{}

// Shape describes rows. It stays valid as long as its Writer.
type Shape struct{}

// Open loads the table, if it exists, and checks that it may be written.
func Open(ctx context.Context, o Options) (*Writer, error) { return nil, errors.ErrUnsupported }

// Assign reloads the table, and returns the offset from which to read each partition. Partitions that the table has no
// offset for are left out.
func (w *Writer) Assign(ctx context.Context, partitions []int32) (map[int32]int64, error) {
	return nil, errors.ErrUnsupported
}

// Columns returns the table's columns, or nil while it does not exist.
func (w *Writer) Columns() []schema.Field { return nil }

// Shape prepares for rows with these fields. It creates the table, or adds and widens columns, as they need.
func (w *Writer) Shape(ctx context.Context, fields []schema.Field) (*Shape, error) {
	return nil, errors.ErrUnsupported
}

// Write adds a row, which has a value for each field of the shape. It keeps nothing of the row.
func (w *Writer) Write(ctx context.Context, at Origin, s *Shape, row []schema.Value) error {
	return errors.ErrUnsupported
}

// Delete removes the row with a key, if there is one. key has a value for each of Options.Key.
func (w *Writer) Delete(ctx context.Context, at Origin, key []schema.Value) error {
	return errors.ErrUnsupported
}

// Truncate removes all rows.
func (w *Writer) Truncate(ctx context.Context, at Origin) error { return errors.ErrUnsupported }

// Skip moves the partition's offset past a record that changes no row.
func (w *Writer) Skip(ctx context.Context, at Origin) error { return errors.ErrUnsupported }

// CaughtUp says that the Writer has got every record that the partition had at a time.
func (w *Writer) CaughtUp(partition int32, at time.Time) {}

// Log is what the brokers say about a partition.
type Log struct {
	Start, End int64
	// Compacted is set if cleanup.policy includes compact.
	Compacted       bool
	DeleteRetention time.Duration
}

// CheckLog returns ErrGap if records or tombstones that the table lacks may have been removed from a partition.
func (w *Writer) CheckLog(partition int32, l Log) error { return errors.ErrUnsupported }

// Pending describes what the next commit would store.
type Pending struct {
	// Any is set if a commit would change the table.
	Any bool
	// Records counts the calls of Write, Delete, Truncate and Skip.
	Records int64
	// Bytes is about the size of the files.
	Bytes int64
	// Since is when the first of the changes was made.
	Since time.Time
}

// Pending describes what is not committed.
func (w *Writer) Pending() Pending { return Pending{} }

// Commit stores the rows and the offsets in one snapshot. It does nothing if nothing is pending.
func (w *Writer) Commit(ctx context.Context) error { return errors.ErrUnsupported }

// Committed returns the next offset of each partition, as the table had it when it was last read.
func (w *Writer) Committed() map[int32]int64 { return nil }

// Discard drops what is not committed. Assign must follow before the next record.
func (w *Writer) Discard() {}

// Upkeep does one step of merging, expiry or removal, and tells whether it found one to do.
func (w *Writer) Upkeep(ctx context.Context) (worked bool, err error) {
	return false, errors.ErrUnsupported
}

// Stats describes the table as it was last read.
type Stats struct {
	Location                                     string
	DataFiles, DeleteFiles, Manifests, Snapshots int
	// Rows does not count deleted rows.
	Rows, Bytes int64
	IndexBytes  int
	// LastCommit is the time of the current snapshot.
	LastCommit time.Time
}

// Stats does no I/O.
func (w *Writer) Stats() Stats { return Stats{} }

// Close drops what is not committed, and releases the memory.
func (w *Writer) Close() {}

// Progress is what a table's properties say about its topic.
type Progress struct {
	Topic, TopicID string
	// Offsets has the next offset of each partition.
	Offsets map[int32]int64
}

// ProgressOf reads a table's properties. Topic is empty if no Writer has written to the table.
func ProgressOf(m *metadata.Metadata) (Progress, error) { return Progress{}, errors.ErrUnsupported }

// Scan calls visit with each row of the table's current snapshot, and returns the columns. A row is valid during the call.
// It is for tests and checks.
func Scan(ctx context.Context, t *catalog.Table, visit func(row []schema.Value) error) error {
	return errors.ErrUnsupported
}
