// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"maps"
	"time"

	"gregor/streams/internal/engine"
)

// Option adjusts an operator, whose comment lists the options it takes. Any
// other is a mistake that [Topology.Err] reports. The zero Option does nothing.
type Option struct{ engine engine.Option }

func option(name string, value any) Option { return Option{engine.Option{Name: name, Value: value}} }

func functionOption(name string, f, adapted any) Option {
	return Option{engine.Option{Name: name, Value: f, Adapted: adapted}}
}

func engineOptions(options []Option) (all []engine.Option) {
	for _, o := range options {
		all = append(all, o.engine)
	}
	return all
}

// Key sets the serde of keys. Later operators inherit it until one makes new keys.
func Key[K any](s Serde[K]) Option { return option("Key", s) }

// Value sets the serde of values. Later operators inherit it until one makes new values.
func Value[V any](s Serde[V]) Option { return option("Value", s) }

// TimeOf takes the time of a source's records from their values. A tombstone keeps its timestamp.
func TimeOf[V any](f func(V) time.Time) Option {
	return functionOption("TimeOf", f, engine.EventTime(func(v ref) time.Time { return f(*v.(*V)) }))
}

// StartAtLatest makes a source without a committed offset begin at the end of
// its topic. The default is the beginning.
func StartAtLatest() Option { return option("StartAtLatest", true) }

// StartAt makes a source without a committed offset begin at the first record
// with a timestamp of t or later.
func StartAt(t time.Time) Option { return option("StartAt", t) }

// PartitionBy chooses the partition of each record, from 0 to partitions-1. It
// gets the zero value for a null. The default is the hash of Java's producer.
func PartitionBy[K, V any](f func(key K, value V, partitions int) int) Option {
	return functionOption("PartitionBy", f, engine.Partitioner(func(k, v ref, n int) int { return f(*k.(*K), *v.(*V), n) }))
}

// Partitions sets the partition count of a repartition topic.
func Partitions(n int) Option { return option("Partitions", n) }

// As gives a derived table a store, so that it can be queried.
func As(store string) Option { return option("As", store) }

// InMemory keeps a store in memory instead of on disk. It still has a changelog, unless it has [NoChangelog].
func InMemory() Option { return option("InMemory", true) }

// Changelog gives the changelog of a store topic settings, such as max.message.bytes.
// They apply when the topic is created. It is accepted wherever [InMemory] is, except for a global table.
// With retention.ms or min.compaction.lag.ms, the changelog expires by the clock instead of stream time.
func Changelog(settings map[string]string) Option { return option("Changelog", maps.Clone(settings)) }

// NoChangelog keeps a store only in the state directory. Its entries do not follow the task to
// another instance, and a crash may lose the latest. It is accepted wherever [Changelog] is.
func NoChangelog() Option { return option("NoChangelog", true) }

// Keep sets how long, in stream time, a window stays in its store, or an entry
// in a [KeyValueStore] after it was last set.
func Keep(d time.Duration) Option { return option("Keep", d) }

// History makes a table versioned: it keeps the values of each key for d of
// stream time, a stream that is joined with it meets the value of its own time,
// and an out-of-order update does not replace a newer one.
func History(d time.Duration) Option { return option("History", d) }

// LateTo sends records that come after the grace period to a topic, with the
// header [LateHeader], instead of dropping them.
func LateTo(topic string) Option { return option("LateTo", topic) }

// MergeSessions combines the aggregates of two sessions that a record has
// connected. into is the earlier one.
func MergeSessions[A any](f func(into *A, from A) error) Option {
	return functionOption("MergeSessions", f, folder(f))
}

// JoinGrace holds a stream back for d of stream time before it is joined with
// a versioned table, so that late updates of the table count. name names the buffer.
func JoinGrace(name string, d time.Duration) Option {
	return option("JoinGrace", engine.JoinGrace{Name: name, Period: d})
}
