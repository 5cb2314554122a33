// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/drawn"
	"gregor/internal/testing/sim/logmodel"
)

// World is what a seed draws before its run: the shape of the cluster, the sizes, and the operations that take part.
type World struct {
	Seed uint64
	// Simulated is false for real processes, which have no power cuts and no bounds on the time that a change takes.
	Simulated bool

	// The first Controllers of the Brokers are also controllers.
	Brokers, Controllers, Replicas int
	// BootIDs is set if a simulated node can tell a kill from a power cut.
	BootIDs bool
	// Busy is set if logs get enough bytes in a second to have tails.
	Busy bool
	// Dirs is the number of log directories of each broker.
	Dirs int
	// Properties are those of every node, as key=value.
	Properties []string
	// FetchMaxBytes is the value of the property fetch.max.bytes.
	FetchMaxBytes int
	// fixed has the settings that package drawn must leave alone.
	fixed []string
	// PauseOneIn is the share of a read's file operations that are paused, for up to MaxPause. With 0 none is.
	PauseOneIn int
	MaxPause   time.Duration

	Topics, Partitions, Readers, Steps int
	// BatchBytes is the size of the largest batches, and BurstBatches the most that a partition gets in a step.
	BatchBytes, BurstBatches int
	BatchRecords, Keys       int
	// TimeSpread is how many milliseconds a record's timestamp may be behind the clock.
	TimeSpread int
	Codecs     []batch.Codec

	// Each of these is left out of some worlds, so that the others get further.
	Durable, Transactions, Tombstones, Compaction, Retention, Tiering, ClientLibrary bool
	Operations                                                                       []string

	// ReadsByKey is set if topics have an index of their keys most of the time. In a simulated node, its hashes
	// have KeyHashBits, and its runs KeyRunEntries.
	ReadsByKey                 bool
	KeyHashBits, KeyRunEntries int
}

// dice draws random values. One goroutine uses it.
type dice struct{ *rand.Rand }

func newDice(seed, stream uint64) dice { return dice{rand.New(rand.NewPCG(seed, stream))} }

// split returns dice for another goroutine.
func (d dice) split() dice { return newDice(d.Uint64(), d.Uint64()) }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// scale draws a number from low to high, so that each order of magnitude is equally likely.
func (d dice) scale(low, high int) int {
	n := float64(low) * math.Pow(float64(high+1)/float64(low), d.Float64())
	return max(min(int(n), high), low)
}

func (d dice) millis(low, high int) time.Duration {
	return time.Duration(d.scale(low, high)) * time.Millisecond
}

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

// Draw returns the world of a seed.
func Draw(seed uint64, simulated bool) World {
	d := newDice(seed, 0)
	w := World{
		Seed: seed, Simulated: simulated, Brokers: 1, Controllers: 1, Replicas: 1, Dirs: pick(d, 1, 1, 2),
		Topics: pick(d, 1, 1, 2), Partitions: d.scale(1, 5), Readers: d.scale(1, 4), Steps: 8 + d.IntN(16),
		BatchBytes: d.scale(100, 200_000), BatchRecords: d.scale(1, 50), Keys: d.scale(2, 5000), TimeSpread: d.scale(1, 20_000),
		Codecs:  []batch.Codec{batch.None},
		Durable: !d.oneIn(5), Transactions: !d.oneIn(3), Tombstones: !d.oneIn(4),
		Compaction: !d.oneIn(3), Retention: !d.oneIn(3), Tiering: d.oneIn(3), ClientLibrary: d.oneIn(3),
	}
	w.BurstBatches = d.scale(4, min(100, 1_500_000/w.BatchBytes))

	w.BootIDs, w.Busy = !d.oneIn(4), d.oneIn(8)
	if w.Busy {
		w.BootIDs, w.Durable = true, true
		w.BatchBytes = d.scale(60_000, 400_000)
		w.BurstBatches, w.Steps = 3_000_000/w.BatchBytes, w.Steps/2
		w.Topics, w.Partitions = 1, min(w.Partitions, 2)
	}

	if !simulated || !d.oneIn(3) {
		w.Brokers = 3
		w.Controllers, w.Replicas = pick(d, 1, 1, 3), pick(d, 2, 2, 3)
	}
	if simulated && !d.oneIn(3) {
		w.PauseOneIn, w.MaxPause = d.scale(3, 100), d.millis(50, 2000)
	}
	for _, codec := range []batch.Codec{batch.Gzip, batch.Snappy, batch.LZ4, batch.Zstd} {
		if d.oneIn(5) && !w.Busy {
			w.Codecs = append(w.Codecs, codec)
		}
	}

	if !simulated { // Real processes run few seeds, so these are short and leave out no operation.
		w.ClientLibrary, w.Steps = true, 12
	}
	for _, op := range operations() {
		if op.possible(&w) && (!simulated || !d.oneIn(3)) {
			w.Operations = append(w.Operations, op.name)
		}
	}
	own := w.drawProperties(d)
	w.fixed = w.fixedSettings(own)
	w.Properties = slices.Concat(own, w.newSource(seed).Properties())
	w.ReadsByKey = !simulated || seed%2 == 1
	w.KeyHashBits, w.KeyRunEntries = pick(d, 2, 8, 64), d.scale(4, 500)
	return w
}

// drawProperties draws the properties that must fit the sizes and times of the world.
func (w *World) drawProperties(d dice) []string {
	all := []string{
		// The workload writes the markers itself, so that the model knows their offsets.
		"transaction.partition.verification.enable=false",
		"auto.create.topics.enable=false", "auto.leader.rebalance.enable=false", "gregor.balance.enable=false",
		"broker.heartbeat.interval.ms=500", "broker.session.timeout.ms=3000", "replica.lag.time.max.ms=4000",
		"log.initial.task.delay.ms=0", "remote.fetch.max.wait.ms=200",
	}
	set := func(name string, value int) { all = append(all, fmt.Sprintf("%s=%d", name, value)) }

	set("log.retention.check.interval.ms", d.scale(100, 1000))
	set("log.cleaner.backoff.ms", d.scale(100, 1000))
	set("log.segment.delete.delay.ms", d.scale(1, 1000)-1)
	set("log.flush.offset.checkpoint.interval.ms", d.scale(500, 60_000))
	set("replica.fetch.max.bytes", w.drawLimit(d))
	set("replica.fetch.response.max.bytes", w.drawLimit(d))
	w.FetchMaxBytes = pick(d, 55<<20, max(1024, w.drawLimit(d)))
	set("fetch.max.bytes", w.FetchMaxBytes)
	set("max.incremental.fetch.session.cache.slots", pick(d, 1000, 1000, 1000, 2))
	set("gregor.tail.bytes", d.scale(256<<10, 2<<20))
	set("gregor.zero.ahead.bytes", pick(d, 0, 4096, 32<<10))
	if d.oneIn(4) && !w.Busy {
		set("gregor.journal.bytes", 0)
	} else {
		set("gregor.journal.bytes", d.scale(1<<20, 8<<20))
	}
	if d.oneIn(3) { // The cleaner's maps then have room for a few dozen keys.
		set("log.cleaner.dedupe.buffer.size", 5<<20)
		all = append(all, loadFactorSetting+"=0.0002")
	}
	if w.Simulated && d.oneIn(8) {
		set("replica.fetch.min.bytes", w.drawLimit(d))
	}
	if !w.Simulated {
		set(config.MemoryProperty, MemoryLimit)
	}
	if w.Tiering {
		all = append(all, "remote.log.storage.system.enable=true")
		set("remote.log.manager.task.interval.ms", d.scale(200, 1000))
	}
	return all
}

// MemoryLimit is the memory limit of each real process.
const MemoryLimit = 256 << 20

// fixedSettings returns the names of the world's own properties, and of those that it cannot vary.
func (w *World) fixedSettings(own []string) []string {
	names := []string{
		config.MemoryProperty,     // Simulated nodes share the limit of their process.
		moveRateSetting,           // Each move draws its own rate.
		"gregor.validate.records", // The writers misstate timestamps, so brokers must not trust them.
	}
	for _, property := range own {
		name, _, _ := strings.Cut(property, "=")
		names = append(names, name)
	}
	return names
}

// newSource returns a source of all other settings. The model must know when records expire, so drawSettings decides that.
func (w *World) newSource(seed uint64) *drawn.Source {
	return drawn.New(seed, drawn.Options{Fixed: w.fixed, KeepExpiry: true})
}

// drawLimit draws the size of a fetch, from a part of a batch to many.
func (w *World) drawLimit(d dice) int { return d.scale(max(w.BatchBytes/30, 1), w.BatchBytes*30) }

// settings are those of a topic at one time.
type settings struct {
	logmodel.Policy
	segmentBytes int
	values       map[string]string
}

const (
	keysSetting       = "gregor.keys"
	loadFactorSetting = "log.cleaner.io.buffer.load.factor"
	moveRateSetting   = "replica.alter.log.dirs.io.max.bytes.per.second"
)

// minSegmentBytes leaves room for a batch with one small record.
const minSegmentBytes = 600

// drawSettings draws the settings that follow those before, which are zero for a new topic.
func (w *World) drawSettings(d dice, before settings) settings {
	s := settings{segmentBytes: minSegmentBytes + d.scale(w.BatchBytes/4, w.BatchBytes*20)}
	if w.Busy {
		s.segmentBytes = d.scale(w.BatchBytes*2, 8<<20)
	}
	if before.values != nil && d.oneIn(5) { // Most stored batches are then larger than a segment.
		s.segmentBytes = minSegmentBytes + d.scale(1, w.BatchBytes/4)
	}
	s.Compact = w.Compaction && d.oneIn(2)
	if w.Compaction && w.Tiering { // A tiered topic cannot be compacted, so compaction comes first.
		s.Compact = before.values == nil || (!before.Tiered && d.oneIn(4))
	}
	s.Delete = !s.Compact || d.oneIn(4)
	s.Tiered = w.Tiering && !s.Compact && !d.oneIn(4) && (!before.Compact || d.oneIn(2))
	s.RetentionBytes, s.RetentionMs = -1, pick[int64](d, -1, -1, math.MaxInt64, 1<<d.IntN(20)<<43)
	if w.Retention && d.oneIn(2) {
		s.RetentionBytes = int64(d.scale(1, 10)*s.segmentBytes - s.segmentBytes)
	}
	if w.Retention && d.oneIn(4) {
		s.RetentionMs = int64(d.scale(500, 30_000))
	}

	policy, localBytes := "delete", int64(-2)
	switch {
	case s.Compact && s.Delete:
		policy = "compact,delete"
	case s.Compact:
		policy = "compact"
	case s.Tiered && s.RetentionBytes != 0:
		localBytes = pick[int64](d, 1, 1, int64(s.segmentBytes), -2)
	}

	compression := "producer"
	if codec := pick(d, w.Codecs...); codec != batch.None && d.oneIn(3) {
		compression = pick(d, codec.String(), "uncompressed")
	}
	s.values = map[string]string{
		"cleanup.policy": policy, "compression.type": compression, "gregor.durable": strconv.FormatBool(w.Durable),
		"min.insync.replicas": "1", "internal.segment.bytes": strconv.Itoa(s.segmentBytes),
		"segment.ms":            strconv.Itoa(pick(d, 1<<30, 1<<30, d.scale(200, 10_000))),
		"segment.index.bytes":   strconv.Itoa(pick(d, 1<<20, d.scale(24, 4096))),
		"index.interval.bytes":  strconv.Itoa(d.scale(1, 100_000)),
		"preallocate":           strconv.FormatBool(d.oneIn(3)),
		"file.delete.delay.ms":  strconv.Itoa(d.scale(1, 5000) - 1),
		"delete.retention.ms":   strconv.Itoa(d.scale(1, 5000) - 1),
		"retention.bytes":       strconv.FormatInt(s.RetentionBytes, 10),
		"retention.ms":          strconv.FormatInt(s.RetentionMs, 10),
		"local.retention.bytes": strconv.FormatInt(localBytes, 10),
		"remote.storage.enable": strconv.FormatBool(s.Tiered), "remote.log.delete.on.disable": "true",
		"min.compaction.lag.ms":     pick(d, "0", "0", "0", "400"),
		"max.compaction.lag.ms":     strconv.Itoa(pick(d, 1<<30, d.scale(500, 10_000))),
		"min.cleanable.dirty.ratio": pick(d, "0.01", "0.01", "0.5"),
	}
	if d.oneIn(10) { // As in production, a segment is far larger than its records, and rolls by its age.
		s.values["internal.segment.bytes"], s.values["segment.ms"] = strconv.Itoa(128<<20), strconv.Itoa(d.scale(200, 3000))
	}
	if w.ReadsByKey {
		s.values[keysSetting] = pick(d, "indexed", "indexed", "indexed", "indexed", "none")
	}
	return s
}

// drawReplicas returns the brokers of a partition in a random order.
func (w *World) drawReplicas(d dice) []int32 {
	all := w.nodes()
	d.Shuffle(len(all), func(i, k int) { all[i], all[k] = all[k], all[i] })
	return slices.Clip(all[:w.Replicas])
}

func (w *World) nodes() []int32 { return []int32{1, 2, 3}[:w.Brokers] }

// dispensable tells whether the controllers can work without a node.
func (w *World) dispensable(node int32) bool { return w.Controllers > 1 || node > 1 }
