// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"crypto/rand"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
)

// interval is how long equal rejections are counted before they are written, and the time between
// two attempts to write to a destination that fails.
const interval = time.Second

// Config configures a Log.
type Config struct {
	Node int32
	Now  func() time.Time
	// File and Topic write records durably; nil: there is no such destination.
	File, Topic Writer
	// Changed is called when a destination begins to fail, and with nil when it works again.
	Changed func(destination string, err error)
}

// Writer writes records to a destination. After an error it gets them again.
type Writer func(ctx context.Context, records [][]byte) error

// Log is the audit log of a node.
//
// Concurrency: safe for concurrent use. One goroutine ends the intervals, and one writes to each
// destination.
type Log struct {
	cfg      Config
	run      string // makes ids unique among nodes and their restarts
	sequence atomic.Int64
	dropped  atomic.Int64 // rejections
	queues   []*queue
	file     *queue // one of queues, or nil

	mu       sync.Mutex // a leaf: guards rejected
	rejected rejections

	stop    context.CancelFunc
	running sync.WaitGroup
}

// Start starts a Log, which Close ends.
func Start(cfg Config) *Log {
	ctx, stop := context.WithCancel(context.Background())
	l := &Log{cfg: cfg, run: rand.Text()[:12], stop: stop}
	if cfg.File != nil {
		l.file = l.startQueue(ctx, "file", cfg.File)
	}
	if cfg.Topic != nil {
		l.startQueue(ctx, "topic", cfg.Topic)
	}
	l.running.Go(func() {
		for wait.Sleep(ctx, interval) == nil {
			l.endInterval()
		}
	})
	return l
}

func (l *Log) startQueue(ctx context.Context, name string, write Writer) *queue {
	q := newQueue(write, func(err error) { l.cfg.Changed(name, err) }, func(lost int) []byte {
		return l.encode(counted{Event{Action: Action{Outcome: Dropped}}, l.cfg.Now(), lost})
	})
	l.queues = append(l.queues, q)
	l.running.Go(func() { q.run(ctx) })
	return q
}

// fileWait bounds how long a request waits for a file whose disk does not respond.
const fileWait = 5 * time.Second

// Record records the actions of a request. If one may have changed something, it returns when they
// are in the file, or when that fails. Rejections do not block.
func (l *Log) Record(who Client, actions ...Action) {
	now, changed := l.cfg.Now(), false
	for _, a := range actions {
		e := Event{who, a}.bounded()
		if !a.Outcome.rejected() {
			changed = true
			l.enqueue(counted{e, now, 1}, maxQueued)
			continue
		}
		l.mu.Lock()
		kept := l.rejected.add(e, now)
		l.mu.Unlock()
		if !kept {
			l.dropped.Add(1)
		}
	}
	if changed && l.file != nil {
		ctx, cancel := context.WithTimeout(context.Background(), fileWait)
		defer cancel()
		l.file.wait(ctx)
	}
}

func (l *Log) endInterval() {
	l.mu.Lock()
	ended := l.rejected.list
	l.rejected = rejections{}
	l.mu.Unlock()
	for _, c := range ended {
		l.enqueue(c, maxQueued/2) // the rest is kept for changes
	}
}

func (l *Log) enqueue(c counted, limit int) {
	record := l.encode(c)
	for _, q := range l.queues {
		q.add(record, limit)
	}
}

func (l *Log) encode(c counted) []byte {
	r := Record{
		Time: c.first.UTC().Format("2006-01-02T15:04:05.000Z"), ID: l.run + "-" + strconv.FormatInt(l.sequence.Add(1), 10),
		Node: l.cfg.Node, Event: c.Event, Count: c.count,
	}
	return r.encode()
}

// Flush waits until each destination has all that was recorded or fails, or until ctx ends.
func (l *Log) Flush(ctx context.Context) {
	l.endInterval()
	for _, q := range l.queues {
		q.wait(ctx)
	}
}

// Close ends the Log without writing anything more.
func (l *Log) Close() {
	l.stop()
	l.running.Wait()
}

// Backlog returns how many records wait for a destination, and how many were dropped. A record counts
// once for each destination that lacks it.
func (l *Log) Backlog() (waiting, dropped int64) {
	dropped = l.dropped.Load()
	for _, q := range l.queues {
		w, d := q.backlog()
		waiting, dropped = waiting+w, dropped+d
	}
	return waiting, dropped
}
