// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/streams/internal/engine"
	"gregor/streams/internal/run"
)

// Config says how an instance runs. Only Brokers is required.
type Config struct {
	// Brokers are bootstrap servers, as host, host:port or NAME://host:port.
	Brokers []string
	// Dir holds local state, in a subdirectory named after the application. Each
	// instance needs its own. The default is gregor-streams in [os.UserCacheDir].
	Dir string
	// ExactlyOnce commits results, state and offsets in one transaction.
	// Without it, records may be processed again after a failure.
	ExactlyOnce bool
	// Workers is the number of goroutines that run tasks, at most 1,024. The default is GOMAXPROCS.
	Workers int
	// CommitEvery is the pause between commits: by default 1 s, or 100 ms with ExactlyOnce.
	CommitEvery time.Duration
	// CacheBytes limits caches and uncommitted state, by default to 64 MiB. Caches
	// merge the updates of a key until a commit; with -1, every update is sent.
	CacheBytes int64
	// DeadLetter is the topic for records that fail.
	DeadLetter string
	// OnError decides about a record that failed. Workers call it concurrently. The
	// default returns [DeadLetter] if there is such a topic, and otherwise [Fail].
	OnError func(Failure) Verdict
	// Listen is the host:port that serves the queries of other instances, and
	// [App.Handler]. Whoever can connect to it can read all state: see TLS.
	Listen string
	// Advertise is the host:port that other instances connect to, if it is not Listen.
	Advertise string
	// TLS is used both to serve Listen and to connect to other instances.
	TLS *tls.Config
	// Classic uses the group and transaction protocols of Kafka 3, even if the brokers have newer ones.
	Classic bool
	// Standbys is the number of extra copies of each task's state in a classic
	// group. A streams group has the setting streams.num.standby.replicas instead.
	Standbys int
	// Timeout is how long the brokers may fail before the instance gives up. The default is 5 minutes.
	Timeout time.Duration
	// Kafka holds options for connecting and producing, such as TLS, SASL and compression.
	Kafka []kgo.Opt
	// Log is [slog.Default] if nil.
	Log *slog.Logger

	// MaxTimeAhead is how far the time of an input record may be ahead of the clock. A record
	// beyond it is a [Failure], and does not move stream time. A committed stream time beyond it
	// begins anew. The default is no bound.
	MaxTimeAhead time.Duration
	// MaxTaskIdle is how long a task with several inputs waits for one that has run out of records,
	// to keep the order of time (Java's max.task.idle.ms). By default it waits only for records that
	// the brokers have already; with -1, not even for those.
	//
	// The tasks that write to a repartition topic count as inputs of its readers, which merge them by
	// time wherever the order affects the results. With -1, such a topic is read in offset order.
	MaxTaskIdle time.Duration
	// InstanceID makes the instance a static member (Java's group.instance.id): when it stops, its
	// tasks wait for its return until the session timeout. Each instance needs its own.
	InstanceID string
	// TopicSettings are settings of all internal topics, such as min.insync.replicas. They apply
	// when a topic is created, and the option [Changelog] overrides them.
	TopicSettings map[string]string
	// ReplicationFactor is that of new internal topics. The default is that of the brokers.
	ReplicationFactor int

	// LateTopic receives the records that are too late for a window, a join or a versioned table, unless the
	// operator has the option [LateTo]. They are copied as the task has read them, with the header [LateHeader].
	LateTopic string
	// CloseIdleAfter lets the clock close the last windows of an input that has had no records for this long.
	// The stream time of windows, joins and Suppress then follows the clock at this distance, so a record that is
	// delayed by more than this plus the grace period can be late. The clock closes nothing that a backlog of the
	// task, or of a task upstream, may still change. By default only records close windows.
	CloseIdleAfter time.Duration
}

const maxWorkers = 1024

func (c Config) check() error {
	var errs []error
	require := func(ok bool, problem string) {
		if !ok {
			errs = append(errs, fmt.Errorf("invalid Config: %s", problem))
		}
	}
	require(len(c.Brokers) > 0, "Brokers is empty: name at least one as host:port")
	require(c.Workers >= 0 && c.Workers <= maxWorkers, fmt.Sprintf("Workers must be between 0 and %d", maxWorkers))
	require(c.CommitEvery == 0 || c.CommitEvery >= time.Millisecond, "CommitEvery must be at least time.Millisecond")
	require(c.Timeout == 0 || c.Timeout >= time.Millisecond, "Timeout must be at least time.Millisecond")
	require(c.MaxTimeAhead == 0 || c.MaxTimeAhead >= time.Millisecond, "MaxTimeAhead must be at least time.Millisecond")
	require(c.MaxTaskIdle <= 0 || c.MaxTaskIdle >= time.Millisecond, "MaxTaskIdle must be -1, 0 or at least time.Millisecond")
	require(c.InstanceID == "" || engine.ValidName("instance", c.InstanceID) == nil,
		"InstanceID must have up to 249 ASCII letters, digits, '.', '_' or '-'")
	require(c.ReplicationFactor >= 0 && c.ReplicationFactor <= math.MaxInt16, "ReplicationFactor must be between 0 and 32767")
	require(c.TopicSettings["cleanup.policy"] == "",
		"TopicSettings has cleanup.policy, but changelogs and repartition topics need different ones: use the option Changelog")
	require(c.TopicSettings["retention.ms"] == "" || c.TopicSettings["retention.ms"] == "-1",
		"TopicSettings has retention.ms, which would delete unprocessed records of repartition topics: use the option Changelog")
	require(c.LateTopic == "" || engine.ValidName("topic", c.LateTopic) == nil,
		"LateTopic must have up to 249 ASCII letters, digits, '.', '_' or '-'")
	require(c.CloseIdleAfter == 0 || c.CloseIdleAfter >= time.Millisecond, "CloseIdleAfter must be at least time.Millisecond")
	require(c.Standbys >= 0, "Standbys is negative")
	require(c.Advertise == "" || c.Listen != "", "Advertise needs Listen")
	require(c.TLS == nil || c.Listen == "" || len(c.TLS.Certificates) > 0 || c.TLS.GetCertificate != nil || c.TLS.GetConfigForClient != nil,
		"TLS has no certificate for Listen; for TLS to the brokers, put kgo.DialTLSConfig in Kafka")
	return errors.Join(errs...)
}

func (c Config) withDefaults(app string) (run.Config, error) {
	if c.Dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return run.Config{}, fmt.Errorf("there is no default directory for state: set Config.Dir: %w", err)
		}
		c.Dir = filepath.Join(cache, "gregor-streams")
	}
	if c.ExactlyOnce {
		c.CommitEvery = cmp.Or(c.CommitEvery, 100*time.Millisecond)
	}
	c.CommitEvery = cmp.Or(c.CommitEvery, time.Second)
	c.Workers = cmp.Or(c.Workers, runtime.GOMAXPROCS(0))
	c.CacheBytes = cmp.Or(c.CacheBytes, run.DefaultCacheBytes)
	c.Timeout = cmp.Or(c.Timeout, 5*time.Minute)
	c.Log = cmp.Or(c.Log, slog.Default()).With("app", app)
	return run.Config(c), nil
}
