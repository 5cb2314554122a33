// SPDX-License-Identifier: Apache-2.0

// Package observe collects the facts of a cluster for package diagnose: once for a command, or continually while somebody
// looks at the console. Gregor's brokers report what has changed (package activity); other brokers are asked with Kafka's
// requests, at a limited rate.
//
// Concurrency: while snapshots are in use, one goroutine collects them and one examines groups. Snapshots
// are immutable.
package observe

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	interval  = 2 * time.Second
	idleAfter = 30 * time.Second
)

// DefaultTolerance is how long records may wait before that is a cause, as in gregor group show.
const DefaultTolerance = 30 * time.Second

// Source holds no connection and no goroutine until it is used.
//
// At most one collector runs, and one does whenever current is not nil and the source is open. Only that collector
// replaces current. It closes Replaced of each snapshot at most once, when it publishes the next.
type Source struct {
	options   []kgo.Opt
	local     Local
	tolerance time.Duration
	wake      chan struct{} // capacity 1: collect now
	life      context.Context
	end       context.CancelFunc
	running   sync.WaitGroup
	lags      lagHistory // outlasts the collectors

	mu      sync.Mutex // guards the following
	current *Snapshot  // nil: nothing runs
	used    time.Time
	paused  bool // the last snapshot was not used, so none is collected until the next use
}

// New returns a source that connects with the options. local may be nil.
func New(options []kgo.Opt, local Local, tolerance time.Duration) *Source {
	s := &Source{options: options, local: local, tolerance: tolerance, wake: make(chan struct{}, 1)}
	s.life, s.end = context.WithCancel(context.Background())
	return s
}

// Close stops collecting.
func (s *Source) Close() {
	s.mu.Lock()
	s.end()
	s.mu.Unlock()
	s.running.Wait()
}

// Snapshot returns the newest snapshot. It waits only for the first one and for the first after a pause, and
// fails if the cluster has never responded.
func (s *Source) Snapshot(ctx context.Context) (*Snapshot, error) { return s.after(ctx, time.Time{}) }

// Prepare starts collecting, for a page that is still loading.
func (s *Source) Prepare() { _, _ = s.use() } // Snapshot will return the error.

// Membership changes when a broker stops or returns. It does not start collecting.
func (s *Source) Membership() (states string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil {
		for _, b := range s.current.Brokers {
			states += fmt.Sprintln(b.ID, b.Fenced, b.Silent)
		}
	}
	return states
}

// Refresh returns a snapshot that was begun after the call.
func (s *Source) Refresh(ctx context.Context) (*Snapshot, error) {
	now := time.Now()
	s.collectNow()
	return s.after(ctx, now.Add(-1))
}

func (s *Source) after(ctx context.Context, t time.Time) (*Snapshot, error) {
	for {
		snapshot, err := s.use()
		switch {
		case err != nil:
			return nil, err
		case snapshot.tried.After(t) && snapshot.At.IsZero():
			return nil, snapshot.Err
		case snapshot.tried.After(t):
			return snapshot, nil
		}
		select {
		case <-snapshot.Replaced:
		case <-s.life.Done():
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (s *Source) use() (*Snapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paused {
		s.paused = false
		s.collectNow()
	}
	s.used = time.Now()
	if s.current != nil || s.life.Err() != nil {
		return s.current, s.life.Err()
	}
	cl, err := kgo.NewClient(s.options...)
	if err != nil {
		return nil, err
	}
	// A broker answers in order, so on a shared connection a coordinator that waits would make its broker look silent.
	forGroups, err := kgo.NewClient(s.options...)
	if err != nil {
		cl.Close()
		return nil, err
	}

	s.current = emptySnapshot()
	s.running.Go(func() { s.run(cl, forGroups) })
	return s.current, nil
}

// emptySnapshot makes callers wait for the next one.
func emptySnapshot() *Snapshot { return &Snapshot{Replaced: make(chan struct{})} }

func (s *Source) collectNow() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *Source) run(cl, forGroups *kgo.Client) {
	defer cl.Close()
	defer forGroups.Close()
	ctx, cancel := context.WithCancel(s.life)
	defer cancel()
	c := newCollector(cl, s.tolerance)
	c.examiner.cl = forGroups
	c.local = s.local
	c.lags = &s.lags
	s.running.Go(func() { c.examiner.run(ctx) })
	for ctx.Err() == nil {
		published := s.publish(c.collect(ctx))
		c.background = false
		if !s.sleep(c.last.Interval) {
			continue
		}
		used, paused := s.pauseIfUnusedSince(published)
		if !paused {
			c.background = c.last.Err == nil
			continue
		}
		c.examiner.pause()
		if s.sleep(idleAfter-time.Since(used)) && s.endIfPaused() {
			return
		}
	}
}

// sleep returns false if a snapshot is wanted earlier, or the source is closed.
func (s *Source) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-s.wake:
	case <-s.life.Done():
	}
	return false
}

func (s *Source) publish(next *Snapshot) (at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.current.Replaced)
	s.current = next
	return time.Now()
}

// pauseIfUnusedSince withdraws the snapshot, so that the next caller does not get an old one. The collector
// keeps its reports, so that it can go on with what has changed.
func (s *Source) pauseIfUnusedSince(t time.Time) (used time.Time, paused bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused = s.used.Before(t)
	if s.paused {
		s.current = emptySnapshot()
	}
	return s.used, s.paused
}

func (s *Source) endIfPaused() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paused {
		s.current, s.paused = nil, false
	}
	return s.current == nil
}
