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

// Config holds the settings of an instance, for [Start] and [Run]. Only Brokers is required.
type Config struct {
	// Brokers are bootstrap servers, as host, host:port or NAME://host:port.
	Brokers []string
	// Dir is the directory for local state, which is kept in a subdirectory named after the
	// application. Each instance needs its own directory. The default is gregor-streams in
	// [os.UserCacheDir].
	Dir string
	// ExactlyOnce makes the instance commit results, state and offsets in one transaction. By
	// default, records may be processed again after a failure.
	ExactlyOnce bool
	// Workers is the number of goroutines that run tasks, at most 1,024. The default is GOMAXPROCS.
	Workers int
	// CommitEvery is the pause between commits: by default 1 s, or 100 ms with ExactlyOnce.
	CommitEvery time.Duration
	// CacheBytes limits the memory for caches and uncommitted state. The default is 64 MiB. Caches
	// merge the updates of a key until a commit. The value -1 turns caching off, so that every
	// update is sent.
	CacheBytes int64
	// DeadLetter names the topic that receives failed records. By default there is no such topic,
	// and a failed record stops the instance unless [Config.OnError] decides otherwise.
	DeadLetter string
	// OnError decides what happens to a record that failed, and must be safe for concurrent use. If
	// OnError is nil, the verdict is [DeadLetter] when [Config.DeadLetter] names a topic, and
	// otherwise [Fail].
	OnError func(Failure) Verdict
	// Listen is the host:port at which the instance serves [App.Handler] and the queries of other
	// instances. If the instance logs in to its brokers, by SASL or with a certificate, a query from
	// another machine needs a client certificate that [Config.TLS] verifies, or [Config.OpenQueries].
	Listen string
	// Advertise is the host:port at which other instances reach this instance, if that address
	// differs from [Config.Listen].
	Advertise string
	// TLS secures the listener at [Config.Listen] and the connections to other instances. For TLS
	// to the brokers, use [Config.Kafka].
	TLS *tls.Config
	// Classic makes the instance use the group and transaction protocols of Kafka 3, even if the
	// brokers support newer protocols.
	Classic bool
	// Standbys is the number of extra copies of each task's state in a classic
	// group. A streams group has the setting streams.num.standby.replicas instead.
	Standbys int
	// Timeout is how long requests to the brokers may keep failing before the instance stops with
	// an error. The default is 5 minutes.
	Timeout time.Duration
	// Kafka holds franz-go options for connecting to the brokers and producing, such as TLS, SASL
	// and compression.
	Kafka []kgo.Opt
	// Log receives the instance's log messages. The default is [slog.Default].
	Log *slog.Logger

	// MaxTimeAhead is how far the time of an input record may be ahead of the wall clock. A record
	// beyond this limit is a [Failure], and does not move stream time. A committed stream time
	// beyond the limit is reset. By default there is no limit.
	MaxTimeAhead time.Duration
	// MaxTaskIdle is how long a task with several inputs waits for an input that has run out of
	// records, in order to process records in time order (Java's max.task.idle.ms). By default, a
	// task waits only for records that the brokers already have. With -1, a task never waits.
	//
	// Each task that writes to a repartition topic counts as one input of the topic's readers. The
	// readers merge these inputs by time wherever the order affects the results. With -1, a
	// repartition topic is read in offset order.
	MaxTaskIdle time.Duration
	// InstanceID makes the instance a static member of its group (Java's group.instance.id). When a
	// static member stops, its tasks are not reassigned before the session timeout. Each instance
	// needs its own id.
	InstanceID string
	// TopicSettings are settings for all internal topics, such as min.insync.replicas. The settings
	// apply when a topic is created, and the option [Changelog] overrides them. [Start] refuses
	// cleanup.policy here, and any retention.ms other than -1.
	TopicSettings map[string]string
	// ReplicationFactor is the number of replicas of each new internal topic. By default, the
	// brokers choose that number.
	ReplicationFactor int

	// LateTopic names the topic for records that are too late for a window, a join or a versioned
	// table, unless the operator has the option [LateTo]. The topic receives each record as the
	// task has read it, with the added header [LateHeader].
	LateTopic string
	// CloseIdleAfter lets the wall clock close the last windows of an input that has had no records
	// for this long. By default, only later records close windows.
	//
	// While the input is idle, the stream time of windows, joins and [Table.Suppress] stays
	// CloseIdleAfter behind the wall clock. So a record can be late if its delay exceeds
	// CloseIdleAfter plus the grace period. The clock closes no window that a backlog of the task,
	// or of an upstream task, may still change.
	CloseIdleAfter time.Duration

	// OpenQueries lets anyone who can connect to [Config.Listen] read all state, even though the
	// instance logs in to its brokers. Set it only if the network restricts access.
	OpenQueries bool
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
