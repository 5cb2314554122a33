// SPDX-License-Identifier: Apache-2.0

package connect

import "context"

// Planner divides a connector's work into tasks. Every [Source] and every [Sink] is a Planner.
type Planner interface {
	// Plan splits the work into at most maxTasks tasks and returns the configuration of each.
	Plan(ctx context.Context, c Config, maxTasks int) ([]Config, error)
}

// Source is a connector that brings data into Kafka.
type Source interface {
	Planner
	// Open starts one task with a configuration that [Planner.Plan] has returned. ctx lasts until
	// the task is closed.
	Open(ctx context.Context, c Config, t Task) (SourceTask, error)
}

// SourceTask reads one task's share of the data in an external system.
type SourceTask interface {
	// Read waits until there are records or ctx ends, and returns the next records. The result may
	// be empty. ctx ends when the task is paused or stopped, and after a pause Read is called
	// again.
	//
	// Records that are returned together with an error are sent before the error is handled. A
	// record without a Topic is not sent, and only its Position is stored. The next Read may reuse
	// the slice, but nothing that the records refer to.
	Read(ctx context.Context) ([]Record, error)
	// Close releases the task's resources.
	Close() error
}

// Acknowledger is an optional interface of a [SourceTask] that must confirm delivered records to
// the external system, as the consumer of a queue must.
type Acknowledger interface {
	// Acked receives records, in the order of Read, as soon as the records and their positions are
	// durable in Kafka. Records that were filtered out or skipped as errors are included. Acked
	// runs concurrently with Read, but never with Close or another call of Acked.
	Acked(ctx context.Context, records []Record) error
}

// EphemeralSource marks a [SourceTask] whose input cannot be read a second time, such as data from
// a socket. The worker restarts such a task even after a bad record, because the task will not read
// that record again. Other tasks stay failed after a bad record.
type EphemeralSource interface {
	// Ephemeral marks the task as an [EphemeralSource]. The method is never called.
	Ephemeral()
}

// Watcher is an optional interface of a [Source] or [Sink] whose division into tasks can become
// outdated.
type Watcher interface {
	// Watch blocks until [Planner.Plan] should be called again, and then returns nil. The worker
	// calls Watch and Plan on the same connector value.
	Watch(ctx context.Context, c Config) error
}

// ExactlyOnceSource is an optional interface of a [Source] that supports exactly-once delivery. The
// method ExactlyOnce reports whether tasks with the given configuration resume precisely from their
// stored positions.
type ExactlyOnceSource interface{ ExactlyOnce(c Config) bool }

// TransactionSource is an optional interface of a [Source] that supports
// transaction.boundary=connector. The method DefinesTransactions reports whether the given
// configuration has that support. The source's tasks implement [TransactionDefiner].
type TransactionSource interface{ DefinesTransactions(c Config) bool }

// TransactionDefiner is an optional interface of a [SourceTask] that chooses where transactions
// end, with transaction.boundary=connector.
type TransactionDefiner interface {
	// Boundary decides whether the open transaction continues, commits or aborts. The worker calls
	// Boundary after each Read, and the decision applies to all records since the last transaction
	// ended.
	Boundary() Boundary
}

// Boundary is the decision of a [TransactionDefiner] about its task's open transaction.
type Boundary uint8

// The answers of a [TransactionDefiner].
const (
	// ContinueTransaction keeps the transaction open for the records of the next Read.
	ContinueTransaction Boundary = iota
	// CommitTransaction commits all records that were read since the last transaction ended.
	CommitTransaction
	// AbortTransaction aborts all records that were read since the last transaction ended.
	AbortTransaction
)

// OffsetValidator is an optional interface of a [Source] or [Sink] that checks offsets before the
// REST API alters or resets them.
type OffsetValidator interface {
	// ValidateOffsets returns an error to refuse the requested change of the connector's offsets.
	ValidateOffsets(c Config, positions []Position) error
}
