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

// App is a running instance of an application. It is safe for concurrent use.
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

// Run is [Start] followed by [App.Wait].
func Run(ctx context.Context, t *Topology, c Config) error {
	app, err := Start(ctx, t, c)
	if err != nil {
		return err
	}
	return app.Wait()
}

// Start checks the topology against the brokers' topics, and runs it in the
// background. When ctx ends, the instance stops as with [App.Close].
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

// Ready waits until the instance has joined its group and restored the tasks
// that it has been given so far. It fails if the instance stops first.
func (a *App) Ready(ctx context.Context) error { return a.instance.Ready(ctx) }

// Wait waits until the instance has stopped. It returns nil after an orderly stop.
func (a *App) Wait() error { return a.instance.Wait() }

// Close commits, leaves the group and returns the result of [App.Wait]. It gives
// up the commit when ctx ends or after 30 s, but waits for your functions to return.
func (a *App) Close(ctx context.Context) error { return a.instance.Close(ctx) }

// Pause stops the processing of records and timers after those in progress. The instance
// keeps its tasks, commits what it has done, restores state and answers queries.
//
// Differs from Kafka, which also pauses restores and standbys. Here they stay ready to take over.
func (a *App) Pause() { a.instance.SetPaused(true) }

// Resume ends a pause.
func (a *App) Resume() { a.instance.SetPaused(false) }

// Status describes the instance. Tasks report four times a second.
func (a *App) Status() Status { return a.instance.Status() }

// Handler serves /metrics for Prometheus, /status as JSON, and /topology as text.
func (a *App) Handler() http.Handler { return a.instance.Handler() }

// Status describes an instance:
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

// TaskStatus describes a task. Its counters start when the instance opens it.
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
//		WaitSeconds    float64  // how long they have
//		UnsafeToGoBack bool     // after the last commit, release 0.5 or Java would process records twice
//	}
type TaskStatus = status.Task

// Latency sums up durations:
//
//	struct {
//		Count      int64
//		Seconds    float64 // the sum
//		MaxSeconds float64 // of the last 30 to 60 s
//	}
type Latency = status.Latency
