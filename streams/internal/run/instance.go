// SPDX-License-Identifier: Apache-2.0

// Package run runs one instance of an application.
//
// An instance lives through sessions. A session is one membership in the group,
// with workers that each fetch, restore, process and commit their own tasks.
// There is one way to recover from a lost membership or transaction: the session
// ends, all that is not committed is discarded, and a new session begins.
package run

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/streams/internal/kafka"
	"gregor/streams/internal/query"
	"gregor/streams/internal/state"
	"gregor/streams/internal/status"
	"gregor/streams/internal/task"
)

// DefaultCacheBytes also limits uncommitted state when caching is off.
const DefaultCacheBytes = 64 << 20

const (
	stopTimeout = 30 * time.Second
	pollEvery   = 20 * time.Millisecond
)

var errStopped = errors.New("the application has stopped")

// Config is streams.Config with its defaults filled in.
type Config struct {
	Brokers     []string
	Dir         string
	ExactlyOnce bool
	Workers     int
	CommitEvery time.Duration
	CacheBytes  int64
	DeadLetter  string
	OnError     func(task.Failure) task.Verdict
	Listen      string
	Advertise   string
	TLS         *tls.Config
	Classic     bool
	Standbys    int
	Timeout     time.Duration
	Kafka       []kgo.Opt
	Log         *slog.Logger

	MaxTimeAhead      time.Duration
	MaxTaskIdle       time.Duration
	InstanceID        string
	TopicSettings     map[string]string
	ReplicationFactor int

	LateTopic      string
	CloseIdleAfter time.Duration

	OpenQueries bool
}

// Instance is safe for concurrent use. Its goroutine runs one session at a time, and begins the next
// only when all workers of the last have ended. It releases the state directory before Wait returns.
type Instance struct {
	config  Config
	program *task.Program // Its patterns are not resolved.
	cluster kafka.Cluster
	client  *kafka.Client
	db      *state.DB
	limits  kafka.ChangelogLimits
	local   query.Local
	remote  *query.Remote
	closers []func()

	stopping context.Context // ends when the instance is to commit and stop
	stop     context.CancelFunc
	abort    context.CancelCauseFunc // stops it without a commit
	done     chan struct{}
	err      error // set before done is closed

	current            atomic.Pointer[session]
	commits, rollbacks atomic.Int64
	paused             atomic.Bool
	metadataRefused    atomic.Bool // The brokers have no room for what merging adds to the offset metadata.

	// keysChecked says for each subtopology that its tasks no longer wait for the stores that they feed.
	keysChecked []atomic.Bool

	summaryRefused atomic.Bool // The brokers have no room for summaries in the offset metadata.

	meterMu       sync.Mutex
	commitLatency status.Meter
}

// Start checks the topics, and runs the program until ctx ends.
func Start(ctx context.Context, p *task.Program, c Config) (*Instance, error) {
	db, err := state.Open(filepath.Join(c.Dir, p.App), c.Log)
	if err != nil {
		return nil, err
	}
	warnOfUnmerged(p, c)
	in := &Instance{config: c, program: p, db: db, remote: query.NewRemote(p.App, c.TLS), done: make(chan struct{})}
	in.keysChecked = make([]atomic.Bool, len(p.Subtopologies))
	in.cluster = kafka.Cluster{App: p.App, Brokers: c.Brokers, Options: c.Kafka, Timeout: c.Timeout, Log: c.Log}
	in.stopping, in.stop = context.WithCancel(ctx)
	in.closers = []func(){in.stop, in.remote.Close}
	if err := in.connect(ctx); err != nil {
		return nil, cmp.Or(err, in.release())
	}
	ctx, in.abort = context.WithCancelCause(context.WithoutCancel(ctx))
	context.AfterFunc(db.Health(), func() { in.abort(context.Cause(db.Health())) })
	context.AfterFunc(in.stopping, func() {
		if kafka.Sleep(ctx, stopTimeout) == nil {
			in.abandon(context.DeadlineExceeded)
		}
	})
	go func() {
		defer close(in.done)
		defer in.abort(errStopped)
		in.err = cmp.Or(in.supervise(ctx), in.release())
		in.current.Load().logGoingBack()
		if in.err != nil {
			c.Log.Error("application failed", "error", in.err)
		} else {
			c.Log.Info("application stopped")
		}
	}()
	return in, nil
}

func (in *Instance) connect(ctx context.Context) (err error) {
	if _, err := uuid.Parse(in.db.ID(processID)); err != nil {
		if err := in.db.SetID(processID, uuid.New().String()); err != nil {
			return err
		}
	}
	if err := in.cluster.Probe(ctx); err != nil {
		return err
	}
	if in.config.Classic {
		in.cluster.StreamsGroups, in.cluster.TransactionsV2 = false, false
	}
	if in.program.HasPatterns() {
		in.cluster.StreamsGroups = false // A streams group cannot have patterns, and its topics are fixed while it has members.
	}
	if in.client, err = in.cluster.Client(); err != nil {
		return err
	}
	in.closers = append(in.closers, in.client.Close)

	if in.cluster.StreamsGroups {
		refused, err := in.client.RefusesStreamsGroup(ctx)
		if err != nil {
			return err
		}
		in.cluster.StreamsGroups = !refused
	}
	if in.cluster.StreamsGroups && in.config.Standbys > 0 {
		in.config.Log.Warn("Config.Standbys has no effect in a streams group: set streams.num.standby.replicas on the group")
	}

	if err := in.newSession(ctx); err != nil {
		return err
	}
	if err := in.current.Load().checkSettings(ctx); err != nil {
		return err
	}
	return in.listen(ctx)
}

func (in *Instance) release() error {
	for _, c := range in.closers {
		c()
	}
	return in.db.Close()
}

// supervise runs sessions until one ends for good, or they have kept failing for Config.Timeout.
func (in *Instance) supervise(ctx context.Context) error {
	var failingSince time.Time
	for attempt := 1; ; attempt++ {
		s, began := in.current.Load(), time.Now()
		err := in.tolerateSmallMetadata(s.run(ctx))
		if errors.Is(err, errMoreInput) {
			in.config.Log.Info("committed, and joining again", "reason", err)
			if err := in.newSession(in.stopping); err != nil {
				return in.unlessStopping(err)
			}
			attempt = 0
			continue
		}
		if _, ok := errors.AsType[kafka.RollbackError](err); !ok {
			return err
		}
		if attempt == 1 || s.recovered.Load() || time.Since(began) > in.config.Timeout {
			attempt = 1
			failingSince = time.Now()
		}
		if time.Since(failingSince) > in.config.Timeout {
			return fmt.Errorf("no progress for %v: %w", in.config.Timeout, err)
		}
		in.rollbacks.Add(1)
		in.config.Log.Warn("returning to the last commit", "reason", err)
		if err = kafka.Sleep(in.stopping, task.Backoff(attempt)); err == nil {
			err = in.newSession(in.stopping)
		}
		if err != nil {
			return in.unlessStopping(err)
		}
	}
}

// unlessStopping hides the error of work that a stop has interrupted.
func (in *Instance) unlessStopping(err error) error {
	if in.stopping.Err() == nil {
		return err
	}
	return nil
}

func (in *Instance) abandon(cause error) {
	in.abort(fmt.Errorf("stopped without a final commit; processing resumes at the last one: %w", cause))
}

// Wait returns why the instance has stopped.
func (in *Instance) Wait() error {
	<-in.done
	return in.err
}

// Close commits and stops. When ctx ends it gives up the commit.
func (in *Instance) Close(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { in.abandon(context.Cause(ctx)) })()
	in.stop()
	return in.Wait()
}

// SetPaused stops or continues the processing of records and timers.
func (in *Instance) SetPaused(paused bool) {
	in.paused.Store(paused)
	for _, w := range in.current.Load().workers {
		w.wake.send()
	}
}

// Ready waits until the instance runs all its active tasks.
func (in *Instance) Ready(ctx context.Context) error {
	for in.Status().State != status.Running {
		if err := in.pause(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (in *Instance) pause(ctx context.Context) error {
	select {
	case <-in.done:
		return cmp.Or(in.err, errStopped)
	default:
		return kafka.Sleep(ctx, pollEvery)
	}
}
