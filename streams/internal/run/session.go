// SPDX-License-Identifier: Apache-2.0

package run

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/streams/internal/kafka"
	"gregor/streams/internal/member"
	"gregor/streams/internal/merge"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
)

// session is one membership in the group.
type session struct {
	*Instance
	program   *task.Program // Its patterns are resolved.
	counts    map[string]int32
	process   string
	workers   []*worker
	globals   map[*plan.Store]store.Reader // complete before the first task is assigned
	heartbeat signal                       // asks for an early one
	recovered atomic.Bool                  // output was committed
	upstream  upstream

	stopping context.Context // ends when the workers are to commit and end, for good or for another session
	stop     context.CancelCauseFunc

	mu       sync.Mutex
	joined   bool
	view     member.View
	leaseEnd time.Time
	renewed  chan struct{} // closed when leaseEnd changes
	ledger   *member.Ledger
	reports  map[member.Task]report
	consumed map[kafka.Partition]int64 // committed offsets of repartition topics
	gaps     map[member.Task]bool      // after the last commit: whether a task has processed records above its offsets

	// These are guarded by mu too.
	lastCommits map[member.Task]map[string]task.Position // since changelogs were last expired
	unprotected map[*plan.Store]bool                     // The settings of their changelogs could not be adjusted.

	latestSurvey atomic.Pointer[task.Survey] // only with Config.CloseIdleAfter

	changelogs atomic.Int64 // partitions of the open replicas
}

// signal wakes one goroutine. Its capacity is 1.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (in *Instance) newSession(ctx context.Context) error {
	program, counts, err := in.checkTopics(ctx)
	if err != nil {
		return err
	}
	s := &session{
		Instance: in, program: program, counts: counts, process: in.db.ID(processID),
		globals: map[*plan.Store]store.Reader{}, heartbeat: make(signal, 1), renewed: make(chan struct{}),
		ledger: member.NewLedger(in.config.Workers), reports: map[member.Task]report{}, consumed: map[kafka.Partition]int64{},
		lastCommits: map[member.Task]map[string]task.Position{}, unprotected: map[*plan.Store]bool{},
		upstream: upstream{wanted: make(signal, 1), ends: map[merge.Partition]int64{}}, gaps: map[member.Task]bool{},
	}
	s.upstream.merging.Store(true)
	s.stopping, s.stop = context.WithCancelCause(in.stopping)
	for i := range min(in.config.Workers, len(s.tasks())) {
		s.workers = append(s.workers, &worker{
			session: s, index: i, wake: make(signal, 1), replicas: map[member.Task]*replica{}, sinks: map[string]int32{},
		})
	}
	in.current.Store(s)
	return in.checkSinks(ctx)
}

// tasks returns all tasks of the application.
func (s *session) tasks() map[member.Task]*plan.Subtopology {
	all := map[member.Task]*plan.Subtopology{}
	for _, sub := range s.program.Subtopologies {
		for p := range sub.Tasks(s.counts) {
			all[member.Task{Subtopology: sub.ID, Partition: p}] = sub
		}
	}
	return all
}

// run returns the first error of its goroutines, errMoreInput, or nil after a stop.
// It leaves the group only when no worker runs any more.
func (s *session) run(ctx context.Context) error {
	defer s.stop(errStopped)
	ctx, end := context.WithCancelCause(ctx)
	var workers, others sync.WaitGroup
	start := func(wg *sync.WaitGroup, f func(context.Context) error) {
		wg.Go(func() {
			if err := f(ctx); err != nil {
				end(err)
			}
		})
	}
	group, loaded := s.group(), make(signal, 1)
	start(&others, s.surveyForIdleClocks)
	start(&others, s.maintain)
	start(&others, s.watchTopics)
	start(&others, s.pollUpstream)
	start(&others, func(ctx context.Context) error { return s.followGlobals(ctx, loaded) })
	start(&others, func(ctx context.Context) error { return s.participate(ctx, group, loaded) })
	for _, w := range s.workers {
		start(&workers, w.run)
	}
	select {
	case <-ctx.Done():
	case <-s.stopping.Done():
	}
	workers.Wait()
	end(errStopped)
	others.Wait()
	s.leave(ctx, group)
	if err := context.Cause(ctx); !errors.Is(err, errStopped) {
		return err
	}
	return s.unlessStopping(context.Cause(s.stopping))
}
