// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"context"
	"log/slog"
)

// Task is what the runtime offers a running task. Its methods are safe for concurrent use.
type Task interface {
	// ID is the connector's name and the task's number, such as "logs-0".
	ID() string
	// Connector is the connector's name.
	Connector() string
	// Log returns a logger that names the task and hides its secrets.
	Log() *slog.Logger

	// Offset returns the stored offset of a source partition, or nil. Whole numbers are int64, others float64.
	Offset(ctx context.Context, partition map[string]any) (map[string]any, error)
	// Offsets returns all stored positions of the connector.
	Offsets(ctx context.Context) ([]Position, error)
	// TopicID returns the id of a topic that is assigned to a sink, or "". A topic that is deleted and created again has
	// another id and reuses its offsets, so a sink that keeps offsets at its target must keep the id with them.
	// It does not change while the task is open. Brokers before Kafka 2.8 give all topics the same id.
	TopicID(topic string) string

	// Budget is the task's memory budget in bytes (gregor.task.memory).
	Budget() int
	// Reserve counts n bytes of buffers against the budget. False means there is no room: flush, Release and ask again.
	// It succeeds whenever nothing is reserved, so one large record cannot block a task.
	Reserve(n int) bool
	// Release returns bytes that Reserve granted.
	Release(n int)
	// SpoolDir returns a private directory for temporary files. It starts empty and is removed after Close.
	SpoolDir() (string, error)

	// Go runs f in a goroutine. An error or a panic fails this task only. ctx ends just before Close is called.
	Go(name string, f func(ctx context.Context) error)
	// Reject reports a bad record. If errors are tolerated it goes to the dead letter queue, if any, and Reject
	// returns nil. Otherwise Reject returns the error that the caller must return.
	Reject(r Record, cause error) error
	// Count adds n to a counter of the connector's own, named in snake_case.
	Count(metric string, n int64)
	// Waiting says, for the status command, what the task waits for. An empty reason clears it.
	Waiting(reason string)
}

// Blocked tells the runtime that a task which goes on running cannot do its work, as when it may not read a file. If that
// lasts, the connector is reported as stalled. A nil cause ends it. The runtime needs no such call for retriable errors.
func Blocked(t Task, cause error) {
	if runtime, ok := t.(interface{ Blocked(error) }); ok {
		runtime.Blocked(cause)
	}
}
