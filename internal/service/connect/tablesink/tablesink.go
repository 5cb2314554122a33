// SPDX-License-Identifier: Apache-2.0

// Package tablesink is how a sink that keeps a table equal to each of its topics works with the runtime. Such a sink stores its
// offsets in its tables, and must know of every record that it has not been given.
package tablesink

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
)

// Sink is a connect.Sink with a table for each topic.
type Sink interface {
	// Reads reports whether the task with this configuration reads a topic that topics.regex matches.
	Reads(c connect.Config, topic string) bool
	// ServedName returns the name of a topic's table in the worker's catalog, or false if another catalog has the table.
	ServedName(c connect.Config, topic string) (Name, bool)
	// LoadTable returns the newest metadata of a table that the worker serves, or ErrNoTable. It changes nothing.
	LoadTable(ctx context.Context, c connect.Config, topic string) (Metadata, error)
}

// WholeTableHeader is on a change event whose source sends every row of its table to this very topic, and would do so again if the
// topic were deleted and created again.
const WholeTableHeader = "__gregor.whole.table"

// The values of WholeTableHeader describe the topic up to and including their record.
const (
	// TableFilling means that a snapshot has more rows to send, or that the source has another reason
	// not to call the topic complete.
	TableFilling = "filling"
	// TableUnchanged means that the previous record's value still holds.
	TableUnchanged = "unchanged"
	// TableComplete precedes the id of the topic that has got all rows, if the source knows it. A record can reach a later topic of
	// that name before the source notices.
	TableComplete = "complete:"
)

// ErrNoTable means that a topic has no table yet.
var ErrNoTable = errors.New("the topic has no table")

// ErrReadAgain says that a task has dropped uncommitted rows in the course of its ordinary work. The
// runtime opens the task again at once, and reports no failure.
var ErrReadAgain = errors.New("the task starts again at its tables' offsets")

// TableError is a permanent or retriable error of one table. The runtime may revoke the partitions of
// that table's topic, and repeat the call for the other tables.
type TableError struct {
	Topic string
	Err   error
}

func (e *TableError) Error() string { return e.Err.Error() }
func (e *TableError) Unwrap() error { return e.Err }

// ErrNotRestored means that a topic does not come from a backup, or that retention has deleted the end of the restored records.
var ErrNotRestored = errors.New("the topic was not restored from a backup")

// Name is that of a table in a catalog.
type Name struct{ Namespace, Table string }

// Metadata is a metadata file of Iceberg.
type Metadata struct {
	Location string
	Content  json.RawMessage
}

// Task is the connect.SinkTask of a [Sink]. Its consumer fails at an offset that is out of range, instead of moving to another.
type Task interface {
	// Gap precedes the Write of a poll in which a partition lacks offsets, as after compaction or an aborted transaction.
	// An error fails the task.
	Gap(tp connect.TopicPartition) error
	// MayHaveLost precedes the Write of a poll that passes the end of a restore, or of a link's copy after a failover. The original
	// partition may have had more records, although no offset is missing.
	MayHaveLost(tp connect.TopicPartition)
	// Skipped counts bad records that were tolerated before they reached the task, as when a converter has rejected them.
	Skipped(topic string, records int64)
	// Consumed precedes each Flush. Every record below next was written, skipped or filtered out, or is a transaction marker.
	Consumed(tp connect.TopicPartition, next int64)
}

// Runtime is the connect.Task that a worker gives to a [Sink]. Its methods are safe for concurrent use.
type Runtime interface {
	// DescribeTopic asks the brokers. It may be called from the first call of Assigned on.
	DescribeTopic(ctx context.Context, topic string) (Topic, error)
	// RestoredEnds returns the offset at which each partition ended when the topic was restored from a backup, or ErrNotRestored.
	RestoredEnds(ctx context.Context, topic string) (map[int32]int64, error)
	// CountPartitions is as DescribeTopic, but its answer never comes from a cache.
	CountPartitions(ctx context.Context, topic string) (int, error)
	// SetBacklog replaces what the status and the metrics show.
	SetBacklog(Backlog)
	// SetOverflow does the same for the values that have no column. The caller must not change the list afterwards.
	SetOverflow(Overflows)
}

// RawKey returns a record's key as it was before its converter, or nil outside a worker.
func RawKey(r *connect.Record) []byte {
	if original, ok := r.Receipt.(*kgo.Record); ok {
		return original.Key
	}
	return nil
}

// RawValue is RawKey for the value.
func RawValue(r *connect.Record) []byte {
	if original, ok := r.Receipt.(*kgo.Record); ok {
		return original.Value
	}
	return nil
}

// Topic is the state of a topic's logs.
type Topic struct {
	Partitions map[int32]Log
	// Cleanup is nil if the connector may not read the topic's settings.
	Cleanup *Cleanup
	// Source is the verdict of the connectors of this cluster that write the topic.
	Source Verdict
}

// Log has the offsets of one partition. Stable is the end for a consumer that reads only committed records.
type Log struct{ Start, Stable, End int64 }

// Cleanup says when a topic loses records.
type Cleanup struct {
	// Retention is 0 if records do not expire by their age.
	Retention time.Duration
	Compacts  bool
	// DeleteRetention is for how long compaction keeps a tombstone at least.
	DeleteRetention time.Duration
}

// Backlog describes the records that a task's tables lack.
type Backlog struct {
	// HasGap is set if a table may differ from its source permanently. State covers only the records that the topics still have.
	HasGap bool
	Names  TableNames
	// HasSkipped is set if a table lacks bad records that errors.tolerance has skipped.
	HasSkipped bool
	State      State
	// Oldest is the time of the oldest such record. It is zero unless State is Pending or later.
	Oldest time.Time
}

// TableNames names the tables that need attention. Each member is a short text for people, or empty.
type TableNames struct {
	WithGap string `json:"gap_tables,omitempty"`
	// WithoutSnapshot are tables of change events for which it is unknown whether their topics have all rows of the source.
	WithoutSnapshot string `json:"no_snapshot_tables,omitempty"`
	// GapReason and DoubtReason explain one table of WithGap and of WithoutSnapshot.
	GapReason   string `json:"gap_reason,omitempty"`
	DoubtReason string `json:"doubt_reason,omitempty"`
	// IsUnconfirmed is set for change events whose source makes no statement, such as a source in
	// another cluster. The table can then be compared only with its topic.
	IsUnconfirmed bool `json:"source_unconfirmed,omitempty"`
}

// GapNote describes a gap.
func (n TableNames) GapNote() string {
	note := "a table has a gap and may differ from its source"
	if n.GapReason != "" {
		note += ", because " + n.GapReason
	}
	if n.WithGap == "" {
		return note
	}
	return note + " (" + n.WithGap + ")"
}

// NoSnapshotReason is the mildest reason for a doubt, so any other reason takes its place.
const NoSnapshotReason = "its topic shows no finished snapshot"

// UnconfirmedNote follows the statement that tables have all records, if IsUnconfirmed is set.
const UnconfirmedNote = "no connector of this cluster confirms that the source is being followed"

// UncomparedNote follows each statement that tables have all records, after a semicolon.
const UncomparedNote = "the sink has applied the records that reached it, and has not compared any rows with the source"

// SnapshotNote describes WithoutSnapshot.
func (n TableNames) SnapshotNote() string {
	return "it is unknown whether a table has all rows of its source, for example because " + cmp.Or(n.DoubtReason, NoSnapshotReason) +
		" (" + n.WithoutSnapshot + ")"
}

// Age returns that of the oldest record, or 0 if there is none.
func (b Backlog) Age(now time.Time) (_ time.Duration, known bool) {
	if b.State < Pending {
		return 0, b.State == Complete
	}
	return max(now.Sub(b.Oldest), time.Millisecond), true
}

// State says how far tables are behind their topics. A later state is worse.
type State int64

// The zero value is the state of a task without tables.
const (
	Unknown State = iota + 1
	Complete
	// Pending records will be in their table within a few commits.
	Pending
	// Late records have waited for longer than that.
	Late
	// Expiring records are late, and near the end of their topic's retention.
	Expiring
)
