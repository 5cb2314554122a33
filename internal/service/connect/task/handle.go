// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/tablesink"
)

// The states of a connector or task, as in Kafka.
const (
	Unassigned = "UNASSIGNED"
	Running    = "RUNNING"
	Paused     = "PAUSED"
	Failed     = "FAILED"
	Restarting = "RESTARTING"
)

// Status is what a connector or task is doing.
type Status struct {
	State, Trace string
	Waiting      string    // why it makes no progress, if known
	Stall        Stall     // It is zero unless the task runs.
	Need         string    // why it needs an administrator, if it does
	PositionTime time.Time // when it last committed progress
	Restarts     int
	Records      int64 // written, to Kafka or to the sink
	PlainText    int64 // records in which an expression has looked for fields, and has found plain text
	Skipped      int64 // bad records that errors.tolerance has skipped
	MemoryUsed   int64
	Final        bool // it has failed, and gregor.restart=never forbids a restart
	Done         bool // a source has nothing more to read
	// Backlog is zero unless the task keeps tables.
	Backlog tablesink.Backlog
	// Overflow is nil unless the task keeps tables. It must not be changed.
	Overflow *tablesink.Overflows `json:"-"`
	// SourceReport is empty unless the task is a source of exact copies.
	SourceReport tablesink.SourceReport `json:"-"`
}

// Handle controls a running connector or task.
type Handle struct {
	rt      *Runtime
	spec    Spec
	raw     connect.Config
	log     *slog.Logger
	stats   stats
	topics  sync.Map // the names that OnTopic was given
	current atomic.Pointer[attempt]

	stopping context.Context
	stop     context.CancelCauseFunc
	stopped  chan struct{}

	letters letterHistory

	reportMu    sync.Mutex // keeps calls of OnStatus in order; taken before mu
	reported    Status     // the argument of the last report
	lastFailure string

	mu         sync.Mutex
	status     Status
	paused     bool
	unchanged  context.Context // ends when paused changes
	markChange context.CancelFunc
}

var (
	errStopped = errors.New("the task was stopped")
	errKilled  = errors.New("the task was killed")
)

func (rt *Runtime) newHandle(spec Spec, log *slog.Logger) *Handle {
	h := &Handle{
		rt: rt, spec: spec, log: log, raw: connect.Config{}, paused: spec.Paused, stopped: make(chan struct{}),
		status: Status{State: Unassigned},
	}
	maps.Copy(h.raw, spec.ConnectorConfig)
	maps.Copy(h.raw, spec.Config)
	h.raw["name"] = spec.Connector
	h.stopping, h.stop = context.WithCancelCause(context.Background())
	h.unchanged, h.markChange = context.WithCancel(context.Background())
	return h
}

// SetPaused asks for a pause, or ends one. A task commits before it reports that it is paused.
func (h *Handle) SetPaused(paused bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.paused != paused {
		h.paused = paused
		h.markChange()
		h.unchanged, h.markChange = context.WithCancel(context.Background())
	}
}

func (h *Handle) pauseState() (paused bool, unchanged context.Context) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.paused, h.unchanged
}

// Stop lets the task flush and commit for up to task.shutdown.graceful.timeout.ms, and closes it.
func (h *Handle) Stop() { h.end(errStopped) }

// Kill ends the task as a crash would: nothing more is flushed, committed or acknowledged.
func (h *Handle) Kill() {
	if a := h.current.Load(); a != nil {
		a.fail(errKilled)
	}
	h.end(errKilled)
}

func (h *Handle) end(cause error) {
	h.stop(cause)
	<-h.stopped
	h.reportMu.Lock() // This waits for a report under way.
	defer h.reportMu.Unlock()
	h.rt.forget(h)
}

// Status returns the current status.
func (h *Handle) Status() Status {
	h.mu.Lock()
	s := h.status
	h.mu.Unlock()
	s.Records = h.stats.get(recordsWritten)
	s.PlainText = h.stats.get(plainTextRecords)
	s.Skipped = h.stats.get(recordsSkipped)
	s.Backlog = h.stats.backlog()
	s.Overflow = h.stats.overflow.Load()
	if report := h.stats.sourceReport.Load(); report != nil {
		s.SourceReport = *report
	}
	s.Restarts = int(h.stats.get(restarts))
	if ms := h.stats.get(lastCommitMillis); ms > 0 {
		s.PositionTime = time.UnixMilli(ms)
	}
	if a := h.current.Load(); a != nil && a.ctx.Err() == nil {
		s.MemoryUsed = a.memory.used()
		s.Need = a.secrets.Hide(a.waits.currentNeed())
		if s.State != Paused {
			s.Waiting = a.secrets.Hide(a.waits.reason(time.Now()))
		}
		if s.State == Running {
			s.Stall = a.waits.stall(time.Now())
			s.Stall.Obstacle = a.secrets.Hide(s.Stall.Obstacle)
			s = withMemoryWait(s, a.memoryWaitSince(), time.Now())
		}
	}
	return s
}

// report changes the status, unless ctx has ended: an abandoned attempt has no say.
func (h *Handle) report(ctx context.Context, s Status) {
	h.reportMu.Lock()
	defer h.reportMu.Unlock()
	if ctx.Err() != nil || h.stopping.Err() != nil {
		return
	}
	h.publish(s)
}

// publish must be called with reportMu held.
func (h *Handle) publish(s Status) {
	h.reported = s
	s = h.shown(s)
	h.mu.Lock()
	changed := h.status != s
	h.status = s
	h.mu.Unlock()
	if changed && h.spec.OnStatus != nil {
		h.spec.OnStatus(h.Status())
	}
}

// ResetTopics makes the task report each topic again when it next uses it.
func (h *Handle) ResetTopics() { h.topics.Clear() }

func (h *Handle) useTopic(topic string) {
	if _, known := h.topics.Load(topic); !known && h.spec.OnTopic != nil {
		h.topics.Store(topic, nil)
		h.spec.OnTopic(topic)
	}
}
