// SPDX-License-Identifier: Apache-2.0

package connect

import "context"

// Sink is a connector that takes data out of Kafka.
type Sink interface {
	Planner
	// Open starts one task with a configuration that [Planner.Plan] has returned. ctx lasts until
	// the task is closed.
	Open(ctx context.Context, c Config, t Task) (SinkTask, error)
}

// SinkTask writes the records of its assigned partitions to an external system, the target. The
// worker never calls a task's methods concurrently.
type SinkTask interface {
	// Assigned tells the task about new partitions, before the first Write of their records. The
	// map holds each partition's committed offset, or -1 if there is none. A sink that stores
	// offsets at its target returns the offsets to start from. Other sinks return nil.
	Assigned(ctx context.Context, committed map[TopicPartition]int64) (map[TopicPartition]int64, error)
	// Write writes or buffers records, which are in order within each partition. The task may keep
	// the records, but not the slice. After a [Retriable] error, Write gets the same records again.
	// After a tolerated [*RecordError], Write gets the records that follow the bad record.
	Write(ctx context.Context, records []Record) error
	// Flush writes out the buffers that are due, or all buffers if force is set. The worker calls
	// Flush about once a second, and with force before a pause, a revocation or a stop.
	//
	// For each partition, Flush returns the offset below which every record is durable at the
	// target, and the worker commits that offset. Partitions that are left out keep their committed
	// offsets. A nil map means that every record passed to Write is durable.
	Flush(ctx context.Context, force bool) (map[TopicPartition]int64, error)
	// Revoked tells the task to discard its remaining buffers and state for partitions that are no
	// longer assigned. The worker first calls Flush with force, unless the partitions were already
	// lost.
	Revoked(partitions []TopicPartition)
	// Close releases the task's resources, and need not flush buffered records.
	Close() error
}

// ProgressReporter is an optional interface of a [SinkTask] that can report its progress after a
// failure, so that a restart does not write the same records again.
type ProgressReporter interface {
	// Durable returns, for each partition, the offset below which every record is durable at the
	// target or was rejected. The worker calls Durable after a Write or a Flush has failed or was
	// abandoned, and commits these offsets. Durable must do no I/O.
	Durable() map[TopicPartition]int64
}
