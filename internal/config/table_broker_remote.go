// SPDX-License-Identifier: Apache-2.0

package config

// remoteRows are those of tiered storage, in the order of their names.
var remoteRows = []Property{
	{
		Name: "follower.fetch.last.tiered.offset.enable", Type: Boolean, Default: "false", Importance: Medium, Mode: ClusterWide,
		Doc: "Let an empty follower of a tiered topic begin at the last segment boundary that is uploaded, instead of copying the leader's whole local log.",
	},
	{
		Name: "log.local.retention.bytes", Type: Long, Default: "-2", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(-2),
		Doc:   "Bytes kept on local disk of tiered topics; -2 means all of `retention.bytes`.",
	},
	{
		Name: "log.local.retention.ms", Type: Long, Default: "-2", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(-2),
		Doc:   "Time records of tiered topics stay on local disk; -2 means all of `retention.ms`.",
	},
	{
		Name: "log.remote.copy.lag.bytes", Type: Long, Default: "-1", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(-1),
		Doc:   "Bytes of newer records after which a closed segment of a tiered topic is copied to the remote tier. 0: at once; -1: as `log.local.retention.bytes`.",
	},
	{
		Name: "log.remote.copy.lag.ms", Type: Long, Default: "0", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(-1),
		Doc:   "Age at which a closed segment of a tiered topic is copied to the remote tier. 0: at once; -1: as `log.local.retention.ms`.",
	},
	{
		Name: "remote.fetch.max.wait.ms", Type: Int, Default: "500", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "How long a fetch waits for a remote tier.",
	},
	{
		Name: "remote.list.offsets.request.timeout.ms", Type: Long, Default: "30000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "How long ListOffsets waits for a remote tier.",
	},
	{
		Name: "remote.log.index.file.cache.total.size.bytes", Type: Long, Default: "1073741824", Importance: Low, Mode: ClusterWide, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Space for indexes fetched from a remote tier.",
	},
	{
		Name: "remote.log.index.file.cache.ttl.ms", Type: Long, Default: "900000",
		Importance: Low, Standing: NoEffect, Listing: Undocumented,
		Valid: atLeast(-1),
		Doc:   "How long an index that was fetched from a remote tier is kept after its last use. -1: until the space is needed.",
	},
	{
		Name: "remote.log.manager.copier.thread.pool.size", Type: Int, Default: "10", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "How many uploads run at a time. Unless it is set, there are fewer if their parts would take more than 5 % of the memory limit (`gregor.memory.bytes`), but at least 2.",
	},
	{
		Name: "remote.log.manager.copy.max.bytes.per.second", Type: Long, Default: "9223372036854775807", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "How fast a broker uploads.",
	},
	{
		Name: "remote.log.manager.copy.quota.window.num", Type: Int, Default: "11", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Samples kept for that throttle.",
	},
	{
		Name: "remote.log.manager.copy.quota.window.size.seconds", Type: Int, Default: "1", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Length of one such sample.",
	},
	{
		Name: "remote.log.manager.expiration.thread.pool.size", Type: Int, Default: "10", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "How many deletions in the store run at a time.",
	},
	{
		Name: "remote.log.manager.fetch.max.bytes.per.second", Type: Long, Default: "9223372036854775807", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "How fast a broker downloads.",
	},
	{
		Name: "remote.log.manager.fetch.quota.window.num", Type: Int, Default: "11", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Samples kept for that throttle.",
	},
	{
		Name: "remote.log.manager.fetch.quota.window.size.seconds", Type: Int, Default: "1", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Length of one such sample.",
	},
	{
		Name: "remote.log.manager.follower.thread.pool.size", Type: Int, Default: "2", Importance: Medium, Mode: ClusterWide, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Threads for follower's work with a remote tier.",
	},
	{
		Name: "remote.log.manager.task.interval.ms", Type: Long, Default: "30000", Importance: Low,
		Valid: atLeast(1),
		Doc:   "How often a broker checks the store, uploads segments, and applies the retention of tiered topics.",
	},
	{
		Name: "remote.log.manager.task.retry.backoff.max.ms", Type: Long, Default: "30000", Importance: Low, Standing: NoEffect, Listing: Undocumented,
		Valid: atLeast(1),
		Doc:   "Longest pause before failed work with a remote tier is tried again.",
	},
	{
		Name: "remote.log.manager.task.retry.backoff.ms", Type: Long, Default: "500", Importance: Low, Standing: NoEffect, Listing: Undocumented,
		Valid: atLeast(1),
		Doc:   "First pause before failed work with a remote tier is tried again.",
	},
	{
		Name: "remote.log.manager.task.retry.jitter", Type: Double, Default: "0.2",
		Importance: Low, Standing: NoEffect, Listing: Undocumented,
		Valid: between(0, 0.5),
		Doc:   "Random share of that pause.",
	},
	{
		Name: "remote.log.manager.thread.pool.size", Type: Int, Default: "2", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Threads for work with a remote tier, where no finer number is set.",
	},
	{
		Name: "remote.log.metadata.custom.metadata.max.bytes", Type: Int, Default: "128", Importance: Low, Standing: NoEffect,
		Valid: atLeast(0),
		Doc:   "Largest custom metadata of a remote segment.",
	},
	{
		Name: "remote.log.metadata.manager.class.name", Type: String, Default: "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager", Importance: Medium, Standing: NoEffect,
		Valid: nonEmpty(),
		Doc:   "A Java class that keeps the metadata of a remote tier. Gregor has them in its metadata log.",
	},
	{
		Name: "remote.log.metadata.manager.class.path", Type: String, Null: true, Importance: Medium, Standing: NoEffect,
		Doc: "Where that class is found.",
	},
	{
		Name: "remote.log.metadata.manager.impl.prefix", Type: String, Default: "rlmm.config.", Importance: Medium,
		Valid: nonEmpty(),
		Doc:   "Prefix of that class's own settings.",
	},
	{
		Name: "remote.log.metadata.manager.listener.name", Type: String, Null: true, Importance: Medium, Standing: NoEffect,
		Valid: nonEmpty(),
		Doc:   "The listener that class connects to.",
	},
	{
		Name: "remote.log.reader.max.pending.tasks", Type: Int, Default: "100", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "How many reads may wait for a download. Further ones get no records until their next fetch.",
	},
	{
		Name: "remote.log.reader.threads", Type: Int, Default: "10", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "How many downloads run at a time.",
	},
	{
		Name: "remote.log.storage.manager.class.name", Type: String, Null: true, Importance: Medium,
		Valid: nonEmpty(),
		Doc:   "Not needed with `gregor.tier.url`. The settings of Kafka's `LocalTieredStorage` and of Aiven's plugin are translated; other classes are refused.",
	},
	{
		Name: "remote.log.storage.manager.class.path", Type: String, Null: true, Importance: Medium, Standing: NoEffect,
		Doc: "Where that class is found.",
	},
	{
		Name: "remote.log.storage.manager.impl.prefix", Type: String, Default: "rsm.config.", Importance: Medium,
		Valid: nonEmpty(),
		Doc:   "Prefix of that class's own settings.",
	},
	{
		Name: "remote.log.storage.system.enable", Type: Boolean, Default: "false", Importance: Medium,
		Doc: "Lets topics be tiered. Set it on all brokers and controllers. Brokers also need `gregor.tier.url`.",
	},
}
