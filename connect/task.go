// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"context"
	"log/slog"
)

// Task gives a running task access to the worker's facilities, such as logging, stored offsets and
// a memory budget. A connector gets a Task in Open. The methods are safe for concurrent use.
type Task interface {
	// ID returns the connector's name with the task's number, such as "logs-0".
	ID() string
	// Connector returns the name of the task's connector.
	Connector() string
	// Log returns a logger that names the task and hides its secrets.
	Log() *slog.Logger

	// Offset returns the stored offset of a source partition, or nil if none is stored. In the
	// result, whole numbers are int64, and other numbers are float64.
	Offset(ctx context.Context, partition map[string]any) (map[string]any, error)
	// Offsets returns all stored positions of the connector.
	Offsets(ctx context.Context) ([]Position, error)
	// TopicID returns the id of a topic that is assigned to a sink task, or "" for any other topic.
	// The id does not change while the task is open.
	//
	// A topic that is deleted and created again gets a new id, and reuses offsets. So a sink that
	// stores offsets at its target must store the id with the offsets. Brokers before Kafka 2.8
	// give all topics the same id.
	TopicID(topic string) string

	// Budget returns the task's memory budget in bytes (gregor.task.memory).
	Budget() int
	// Reserve counts n bytes of buffers against the task's memory budget, and reports whether there
	// was room. If there was no room, flush your buffers, call Release, and try again. Reserve
	// always succeeds while nothing is reserved, so one large record cannot block a task.
	Reserve(n int) bool
	// Release returns n bytes that [Task.Reserve] has granted to the task's memory budget.
	Release(n int)
	// SpoolDir returns the task's private directory for temporary files. The directory starts
	// empty, and is removed after the task is closed.
	SpoolDir() (string, error)

	// Go runs f in a new goroutine. An error or a panic of f fails only this task. The context of f
	// ends just before the task's Close is called.
	Go(name string, f func(ctx context.Context) error)
	// Reject reports a bad record. If the connector tolerates errors, the record goes to the dead
	// letter queue, if there is one, and Reject returns nil. Otherwise Reject returns an error,
	// which the caller must return to the worker.
	Reject(r Record, cause error) error
	// Count adds n to a custom counter in the connector's metrics. Write the counter's name in
	// snake_case.
	Count(metric string, n int64)
	// Waiting records what the task is waiting for, which the status command shows. An empty reason
	// means that the task no longer waits.
	Waiting(reason string)
}

// Blocked tells the worker that a running task cannot do its work, for example because the task may
// not read a file. If the task stays blocked, the connector is reported as stalled. A nil cause
// means that the task works again. A task that returns a [Retriable] error need not call Blocked.
func Blocked(t Task, cause error) {
	if runtime, ok := t.(interface{ Blocked(error) }); ok {
		runtime.Blocked(cause)
	}
}

// NeedsAdministrator tells the worker about a fault that lasts until a person acts, although the task
// keeps running. The console, gregor doctor and the metrics report the problem, whose text should say
// what to do. An empty problem means that the fault is gone.
func NeedsAdministrator(t Task, problem string) {
	if runtime, ok := t.(interface{ NeedsAdministrator(string) }); ok {
		runtime.NeedsAdministrator(problem)
	}
}
