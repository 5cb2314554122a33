// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"math"

	"gregor/internal/base/span"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/missing"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
)

// logConfig converts a topic's settings to those of package storage.
func logConfig(t config.Topic, b *config.Broker) storage.LogConfig {
	c := storage.LogConfig{
		SegmentBytes: int64(t.SegmentBytes), SegmentAge: span.Millis(t.SegmentMs),
		SegmentJitter: span.Millis(min(t.SegmentJitterMs, t.SegmentMs)),
		IndexBytes:    int(t.SegmentIndexBytes), IndexInterval: int(t.IndexIntervalBytes),
		Delete: t.Delete, Compact: t.Compact, Retention: span.Millis(t.RetentionMs), RetentionBytes: t.RetentionBytes,
		FileDeleteDelay: span.Millis(t.FileDeleteDelayMs),
		Durable:         t.Durable, FlushMessages: t.FlushMessages, FlushEvery: span.Millis(t.FlushMs),
		AllButOne:       t.AllButOne,
		ProducerExpiry:  b.ProducerIDExpiration,
		DeleteRetention: span.Millis(t.DeleteRetentionMs), MinCompactionLag: span.Millis(t.MinCompactionLagMs),
		MaxCompactionLag: span.Millis(t.MaxCompactionLagMs), MinDirtyRatio: t.MinCleanableDirtyRatio,
		MaxBatchBytes: int(t.MaxMessageBytes),
	}
	// Only closed segments are compacted, so max.compaction.lag.ms also limits the age of the active
	// segment (KIP-354), unless compaction is on hold.
	if t.Compact && t.MinCompactionLagMs <= t.MaxCompactionLagMs {
		c.CompactionAge = c.MaxCompactionLag
		c.SegmentJitter = min(c.SegmentJitter, c.CompactionAge)
	}
	if c.MaxCompactionLag == span.Forever {
		c.MaxCompactionLag = -1 // so that the cleaner need not search for old records
	}
	return c
}

// setLocalRetention makes c the configuration of a tiered log. Local retention applies whatever the cleanup policy is.
func setLocalRetention(c *storage.LogConfig, r config.RemoteTopic) {
	c.Tiered, c.Delete = true, true
	c.Retention, c.RetentionBytes = span.Millis(r.LocalRetentionMs), r.LocalRetentionBytes
}

// holdRetention removes the limits by which a topic loses records. Local copies of uploaded segments still expire.
func holdRetention(t *config.Topic) {
	t.RetentionMs, t.RetentionBytes = -1, -1
	t.GroupRetention.FinishedMs = -1
	t.MinCompactionLagMs = math.MaxInt64
	if t.Remote.CopyDisabled {
		t.Remote.LocalRetentionMs, t.Remote.LocalRetentionBytes = -1, -1
	}
}

// SchemaCheck returns the check of a topic's batches, or nil if it has none.
type SchemaCheck func(topic string, checks config.SchemaChecks) func(batch.View) error

// ReplicaConfig returns the settings of a topic's replicas.
func ReplicaConfig(b *config.Broker, img *meta.Image, name string, schemaCheck SchemaCheck) *replica.TopicConfig {
	t := b.Topic(name, img.Settings(meta.TopicResource, name).Map())
	if b.RetentionHeld && !config.IsInternal(name) {
		holdRetention(&t)
	}
	c := &replica.TopicConfig{
		Log: logConfig(t, b), MaxMessageBytes: int(t.MaxMessageBytes), MinISR: t.MinInsyncReplicas,
		Rules: batch.Rules{
			LogAppendTime: t.TimestampLogAppend, BeforeMax: t.TimestampBeforeMaxMs, AfterMax: t.TimestampAfterMaxMs,
			Compacted: t.Compact, Level: t.CompressionLevel, InflateAll: b.ValidateAll,
			MaxRecord: t.MaxDecompressedBytes,
		},
	}
	if img.EverAllButOne(name) {
		c.Log.EverAllButOne, c.Log.Durable = true, true // The brokers' default does not apply, also after the end of the setting.
	}
	c.ReadOnly, c.Import = t.ReadOnly, img.ImportOf(name)
	if c.Import.Active() {
		c.Log.Retention, c.Log.RetentionBytes = -1, -1 // The log start follows that of the source.
	}
	c.Protected = t.Protected && !config.IsInternal(name) // Clients cannot trim those, and share coordinators must.
	c.Remote, c.RetentionMs, c.RetentionBytes = t.Remote, t.RetentionMs, t.RetentionBytes
	if !t.Delete || c.Import.Active() {
		c.RetentionMs, c.RetentionBytes = -1, -1
	}
	c.GroupRetention = t.GroupRetention
	if t.GroupRetention.Waits() {
		c.Log.Retention = -1 // No replica deletes by age on its own, not even on a full disk. Package finished moves the start.
	}
	if !t.Delete {
		c.GroupRetention.FinishedMs = -1
	}
	c.Log.RollsAtStart = c.GroupRetention.DeletesFinished()
	if t.Remote.Tiered {
		setLocalRetention(&c.Log, t.Remote)
	}
	c.Keys = t.Keys
	if topic := img.Topic(name); topic != nil && t.Keys.Conditional() {
		c.Partitions = int32(topic.Len())
	}
	c.AcceptedLosses = acceptedLosses(t.AcceptedLosses)
	c.CanAcceptLosses = !(c.Import.Copies() && c.Import.Link != "")
	c.SkippedByRestore = skippedByRestore(img, name)
	c.CheckSchemas = schemaCheck(name, t.SchemaChecks)
	if codec, ok := codecs[t.CompressionType]; ok {
		c.Rules.Recompress, c.Rules.Codec = true, codec
	}
	return c
}

// skippedByRestore returns the offsets that the latest restore has left out of a topic by partition, or nil.
func skippedByRestore(img *meta.Image, name string) (sets map[int32]missing.Set) {
	topic := img.Topic(name)
	if topic == nil || !img.Restore().SkipDamaged {
		return nil
	}

	for index, p := range topic.Partitions() {
		// The gaps have only the topic's name. A later topic of that name lacks the high leader epochs of a restored one.
		if p.LeaderEpoch < plan.RestoredEpochs {
			continue
		}
		var skipped []missing.Range
		for _, gap := range img.RestoreGapsOf(name, index) {
			if gap.Cause != meta.GapUnverified {
				skipped = append(skipped, missing.Between(gap.First, gap.Next))
			}
		}
		if sets == nil {
			sets = map[int32]missing.Set{}
		}
		sets[index] = missing.NewSet(skipped)
	}
	return sets
}

// acceptedLosses returns the offsets of a value of gregor.accepted.losses by partition, or nil.
func acceptedLosses(value string) map[int32]missing.Set {
	losses, _ := config.ParseAcceptedLosses(value) // The controller has validated the value.
	if len(losses) == 0 {
		return nil
	}

	sets := map[int32]missing.Set{}
	for _, loss := range losses {
		sets[loss.Partition] = append(sets[loss.Partition], missing.Between(loss.First, loss.Last+1))
	}
	for partition, unsorted := range sets {
		sets[partition] = missing.NewSet(unsorted)
	}
	return sets
}

// codecs are the values of compression.type, except producer.
var codecs = map[string]batch.Codec{
	"uncompressed": batch.None, "gzip": batch.Gzip, "snappy": batch.Snappy, "lz4": batch.LZ4, "zstd": batch.Zstd,
}
