// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"context"
	"errors"
	"maps"
	"net/http"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/run"
	"gregor/streams/internal/status"
)

// App is a running instance of an application, as returned by [Start]. An App is safe for
// concurrent use.
type App struct {
	topology *Topology
	instance instance
}

// instance is a *run.Instance. The interface spares each program the compiling of the generic types in Pebble and franz-go.
type instance interface {
	engine.Instance
	Ready(context.Context) error
	Wait() error
	Close(context.Context) error
	SetPaused(bool)
	Status() status.Instance
	Handler() *http.ServeMux
}

// Run runs the topology until ctx ends or the instance fails, and returns nil after an orderly
// stop. To query or control the running instance, use [Start] instead.
func Run(ctx context.Context, t *Topology, c Config) error {
	app, err := Start(ctx, t, c)
	if err != nil {
		return err
	}
	return app.Wait()
}

// Start checks the topology against the brokers' topics, and starts an instance that runs the
// topology in the background. When ctx ends, the instance stops as with [App.Close].
func Start(ctx context.Context, t *Topology, c Config) (*App, error) {
	program, err := t.compile()
	if err := errors.Join(err, c.check()); err != nil {
		return nil, err
	}
	config, err := c.withDefaults(t.engine.App())
	if err != nil {
		return nil, err
	}
	program.Defaults = plan.TopicDefaults{Settings: maps.Clone(c.TopicSettings), Replicas: int16(c.ReplicationFactor)}
	for _, warning := range t.engine.Warnings() {
		config.Log.Warn(warning)
	}
	instance, err := run.Start(ctx, program, config)
	if err != nil {
		return nil, err
	}
	t.engine.ServeLookups(instance)
	return &App{t, instance}, nil
}

// Ready waits until the instance has joined its group and restored the state of the tasks that were
// assigned so far. Ready returns an error if the instance stops or ctx ends first.
func (a *App) Ready(ctx context.Context) error { return a.instance.Ready(ctx) }

// Wait waits until the instance has stopped. The result is nil after an orderly stop, and otherwise
// the error that stopped the instance.
func (a *App) Wait() error { return a.instance.Wait() }

// Close stops the instance, which commits its work and leaves its group. Close returns the same
// result as [App.Wait]. The commit is abandoned when ctx ends or after 30 seconds, but Close still
// waits for your functions to return.
func (a *App) Close(ctx context.Context) error { return a.instance.Close(ctx) }

// Pause suspends the processing of records and timers until [App.Resume] is called. Records and
// timers in progress are finished first. A paused instance keeps its tasks, commits finished work,
// restores state and answers queries.
//
// Differs from Kafka, which also pauses restores and standbys. Here the standbys stay ready to take
// over.
func (a *App) Pause() { a.instance.SetPaused(true) }

// Resume continues the processing of records and timers after [App.Pause].
func (a *App) Resume() { a.instance.SetPaused(false) }

// Status returns the state and the counters of the instance and its tasks. The tasks update their
// figures four times a second.
func (a *App) Status() Status { return a.instance.Status() }

// Handler returns an HTTP handler that serves /metrics for Prometheus, /status as JSON, and
// /topology as text.
func (a *App) Handler() http.Handler { return a.instance.Handler() }

// Status describes an instance, as returned by [App.Status]:
//
//	struct {
//		App                string
//		State              string // joining, restoring, running or stopped
//		Commits, Rollbacks int64
//		Tasks              []TaskStatus
//		Paused             bool
//		CommitLatency      Latency
//	}
type Status = status.Instance

// TaskStatus describes one task in a [Status]. The counters start at zero when the instance opens
// the task.
//
//	struct {
//		ID    string // subtopology_partition, or "global" for the global tables
//		State string // restoring, running or standby
//		Lag   int64  // offsets left: in the sources if running, otherwise in the changelogs
//
//		Processed, Sent, Restored, DeadLetters, Retries int64
//
//		At         time.Time        // of this report
//		Received   map[string]int64 // records, by operator
//		CacheBytes int64
//		StoreBytes map[string]int64 // estimates, up to 30 s old
//		Dropped    []struct{ Node, Reason string; Records int64 }
//
//		ProcessSeconds float64 // spent on the Processed records
//		RecordLatency  Latency // from the time of a record until the task takes it
//
//		Late           int64    // records that came after their windows had closed
//		WaitsFor       []string // up to ten upstream tasks that have held the task up for 2 s or more
//		WaitSeconds    float64  // how long the task has waited for them
//		UnsafeToGoBack bool     // after the last commit, Java would process records twice
//	}
type TaskStatus = status.Task

// Latency summarises measured durations in a [Status] or a [TaskStatus]:
//
//	struct {
//		Count      int64
//		Seconds    float64 // the sum
//		MaxSeconds float64 // of the last 30 to 60 s
//	}
type Latency = status.Latency
