// SPDX-License-Identifier: Apache-2.0

package config

// logRows are those of logs and what they hold, in the order of their names.
var logRows = []Property{
	{
		Name: "compression.gzip.level", Type: Int, Default: "-1", Importance: Medium, Mode: ClusterWide,
		Valid: betweenOr(1, 9, -1),
		Doc:   "Level used when the broker compresses with gzip.",
	},
	{
		Name: "compression.lz4.level", Type: Int, Default: "9", Importance: Medium, Mode: ClusterWide,
		Valid: between(1, 17),
		Doc:   "Level used when the broker compresses with lz4.",
	},
	{
		Name: "compression.type", Type: String, Default: "producer", Importance: High, Mode: ClusterWide,
		Valid: oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"),
		Doc:   "Codec for topics without their own: `producer` keeps what the producer chose, `uncompressed` stores plain, any other is applied by the broker.",
	},
	{
		Name: "compression.zstd.level", Type: Int, Default: "3", Importance: Medium, Mode: ClusterWide,
		Valid: between(-131072, 22),
		Doc:   "Level used when the broker compresses with zstd.",
	},
	{
		Name: "cordoned.log.dirs", Type: List, Default: "", Importance: Medium, Mode: PerBroker,
		Valid: anyList(true),
		Doc:   "Log directories, as in `log.dirs`, that take no new replicas; `*` is all of them, and then new replicas go to other brokers. A move into such a directory is refused. A request that is sent to a controller can only remove entries. A property of Kafka 4.3 (KIP-1066). Differs from Kafka: it also works while `metadata.version` is 4.2.",
	},
	{
		Name: "log.cleaner.backoff.ms", Type: Long, Default: "15000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How long the log cleaner rests when there was nothing to compact.",
	},
	{
		Name: "log.cleaner.dedupe.buffer.size", Type: Long, Default: "134217728", Importance: Medium, Mode: ClusterWide,
		Doc: "Memory for the maps of keys of all cleaner threads together. Differs from Kafka: unless it is set, it is 6 % of the memory limit (`gregor.memory.bytes`). A map takes only what its keys need.",
	},
	{
		Name: "log.cleaner.delete.retention.ms", Type: Long, Default: "86400000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How long tombstones stay after compaction, for topics without their own `delete.retention.ms`.",
	},
	{
		Name: "log.cleaner.enable", Type: Boolean, Default: "true", Importance: Medium,
		Doc: "Run the log cleaner. Off, compacted topics, `__consumer_offsets` among them, grow without end.",
	},
	{
		Name: "log.cleaner.io.buffer.load.factor", Type: Double, Default: "0.9", Importance: Medium, Mode: ClusterWide,
		Doc: "How full the map of keys may get, as a share of its size.",
	},
	{
		Name: "log.cleaner.io.buffer.size", Type: Int, Default: "524288", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "Memory for the cleaner's read and write buffers, all threads together.",
	},
	{
		Name: "log.cleaner.io.max.bytes.per.second", Type: Double, Default: "1.7976931348623157E308", Importance: Medium, Mode: ClusterWide,
		Doc: "Throttle on the cleaner's reads and writes together.",
	},
	{
		Name: "log.cleaner.max.compaction.lag.ms", Type: Long, Default: "9223372036854775807", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "A record is compacted at the latest after this time, for topics without their own `max.compaction.lag.ms`.",
	},
	{
		Name: "log.cleaner.min.cleanable.ratio", Type: Double, Default: "0.5", Importance: Medium, Mode: ClusterWide,
		Valid: between(0, 1),
		Doc:   "Share of uncompacted bytes at which a log is worth cleaning, for topics without their own.",
	},
	{
		Name: "log.cleaner.min.compaction.lag.ms", Type: Long, Default: "0", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "A record stays uncompacted at least this long, for topics without their own `min.compaction.lag.ms`.",
	},
	{
		Name: "log.cleaner.threads", Type: Int, Default: "1", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "Logs that are compacted at the same time.",
	},
	{
		Name: "log.cleanup.policy", Type: List, Default: "delete", Importance: Medium, Mode: ClusterWide,
		Valid: listOf(true, "compact", "delete"),
		Doc:   "What happens to old segments of topics without their own policy: `delete`, `compact`, both, or (empty) nothing.",
	},
	{
		Name: "log.dir", Type: List, Default: "/tmp/kafka-logs", Importance: High, Path: PathData,
		Valid: anyList(false),
		Doc:   "Directory of the logs when `log.dirs` is not set.",
	},
	{
		Name: "log.dir.failure.timeout.ms", Type: Long, Default: "30000", Importance: Low,
		Valid: atLeast(1),
		Doc:   "A broker that could not report a failed log directory to the controller for this long stops.",
	},
	{
		Name: "log.dirs", Type: List, Null: true, Importance: High, Path: PathData,
		Valid: anyList(false),
		Doc:   "Directories of the logs, separated by commas. New partitions go to the one that holds the fewest.",
	},
	{
		Name: "log.flush.interval.messages", Type: Long, Default: "9223372036854775807", Importance: High, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "Force a log to disk after this many records, for topics that are not durable.",
	},
	{
		Name: "log.flush.interval.ms", Type: Long, Null: true, Importance: High, Mode: ClusterWide,
		Doc: "Force a log to disk after this time, for topics that are not durable. Not set, `log.flush.scheduler.interval.ms` applies.",
	},
	{
		Name: "log.flush.offset.checkpoint.interval.ms", Type: Int, Default: "60000", Importance: High,
		Valid: atLeast(0),
		Doc:   "How often the point up to which logs are safely on disk is written down.",
	},
	{
		Name: "log.flush.scheduler.interval.ms", Type: Long, Default: "9223372036854775807", Importance: High,
		Doc: "Stands in for `log.flush.interval.ms` where that is not set.",
	},
	{
		Name: "log.flush.start.offset.checkpoint.interval.ms", Type: Int, Default: "60000", Importance: High, Standing: NoEffect,
		Valid: atLeast(0),
		Doc:   "How often the first offsets of the logs are written down; `log.flush.offset.checkpoint.interval.ms` decides for all checkpoints.",
	},
	{
		Name: "log.index.interval.bytes", Type: Int, Default: "4096", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "Bytes of records between two entries of the offset index, for topics without their own.",
	},
	{
		Name: "log.index.size.max.bytes", Type: Int, Default: "10485760", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(4),
		Doc:   "Largest size of an index file; a segment whose index is full is rolled.",
	},
	{
		Name: "log.initial.task.delay.ms", Type: Long, Default: "30000", Importance: Low, Listing: Undocumented, Standing: NoEffect,
		Valid: atLeast(0),
		Doc:   "How long after the start retention, flushing and checkpoints begin.",
	},
	{
		Name: "log.message.timestamp.after.max.ms", Type: Long, Default: "3600000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How far a record's timestamp may be ahead of the broker's clock.",
	},
	{
		Name: "log.message.timestamp.before.max.ms", Type: Long, Default: "9223372036854775807", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How far a record's timestamp may be behind the broker's clock.",
	},
	{
		Name: "log.message.timestamp.type", Type: String, Default: "CreateTime", Importance: Medium, Mode: ClusterWide,
		Valid: oneOf("CreateTime", "LogAppendTime"),
		Doc:   "Whether a record's time is the producer's (`CreateTime`) or the broker's (`LogAppendTime`).",
	},
	{
		Name: "log.preallocate", Type: Boolean, Default: "false", Importance: Medium, Mode: ClusterWide, Standing: NoEffect,
		Doc: "Kafka creates each segment as a sparse file of its full size. Gregor's segment files grow with their records.",
	},
	{
		Name: "log.retention.bytes", Type: Long, Default: "-1", Importance: High, Mode: ClusterWide,
		Doc: "Size a partition may reach before its oldest segments are deleted. -1: no limit.",
	},
	{
		Name: "log.retention.check.interval.ms", Type: Long, Default: "300000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "How often old segments are looked for.",
	},
	{
		Name: "log.retention.hours", Type: Int, Default: "168", Importance: High,
		Doc: "Hours records are kept when neither `log.retention.ms` nor `log.retention.minutes` is set.",
	},
	{
		Name: "log.retention.minutes", Type: Int, Null: true, Importance: High,
		Doc: "Minutes records are kept when `log.retention.ms` is not set.",
	},
	{
		Name: "log.retention.ms", Type: Long, Null: true, Importance: High, Mode: ClusterWide,
		Doc: "Milliseconds records are kept. -1: for ever.",
	},
	{
		Name: "log.roll.hours", Type: Int, Default: "168", Importance: High,
		Valid: atLeast(1),
		Doc:   "Hours after which a segment is rolled though it is not full, when `log.roll.ms` is not set.",
	},
	{
		Name: "log.roll.jitter.hours", Type: Int, Default: "0", Importance: High,
		Valid: atLeast(0),
		Doc:   "Random part, in hours, taken off the roll time so that segments do not all roll at once, when `log.roll.jitter.ms` is not set.",
	},
	{
		Name: "log.roll.jitter.ms", Type: Long, Null: true, Importance: High, Mode: ClusterWide,
		Doc: "Random part, in milliseconds, taken off the roll time.",
	},
	{
		Name: "log.roll.ms", Type: Long, Null: true, Importance: High, Mode: ClusterWide,
		Doc: "Milliseconds after which a segment is rolled though it is not full.",
	},
	{
		Name: "log.segment.bytes", Type: Int, Default: "1073741824", Importance: High, Mode: ClusterWide,
		Valid: atLeast(1048576),
		Doc:   "Size at which a segment is rolled.",
	},
	{
		Name: "log.segment.delete.delay.ms", Type: Long, Default: "60000", Importance: High, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How long a deleted segment's files stay on disk.",
	},
	{
		Name: "max.decompressed.message.bytes", Type: Int, Default: "2147483639", Importance: Medium, Mode: ClusterWide,
		Valid: between(1, 2147483639),
		Doc:   "Largest record, after decompression, that a compressed batch may hold, for topics without their own. Where it is below the default, the broker opens every compressed batch.",
	},
	{
		Name: "message.max.bytes", Type: Int, Default: "1048588", Importance: High, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "Largest batch of records accepted, after compression, for topics without their own `max.message.bytes`.",
	},
	{
		Name: "min.insync.replicas", Type: Int, Default: "1", Importance: High, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "In-sync replicas below which a write with acks=all is refused, for topics without their own.",
	},
	{
		Name: "num.recovery.threads.per.data.dir", Type: Int, Default: "2", Importance: High, Mode: ClusterWide, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Logs of one directory that are recovered at the same time. Gregor opens logs when they are first used, so a start does not wait for them.",
	},
	{
		Name: "unclean.leader.election.enable", Type: Boolean, Default: "false", Importance: High, Mode: ClusterWide,
		Doc: "Permit a replica that is not in sync to become leader, at the price of lost records, for topics without their own.",
	},
	{
		Name: "unclean.leader.election.interval.ms", Type: Long, Default: "300000",
		Importance: Medium, Standing: NoEffect, Listing: Undocumented,
		Valid: atLeast(1),
		Doc:   "How often Kafka looks for partitions in need of an unclean election; Gregor does when a broker or the setting changes.",
	},
}
