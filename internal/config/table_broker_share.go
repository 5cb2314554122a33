// SPDX-License-Identifier: Apache-2.0

package config

// shareRows are those of share groups, in the order of their names.
var shareRows = []Property{
	{
		Name: "errors.deadletterqueue.auto.create.topics.enable", Type: Boolean, Default: "false", Importance: Medium, Mode: ClusterWide,
		Doc: "Create the dead-letter topic of a share group when it does not exist.",
	},
	{
		Name: "errors.deadletterqueue.topic.name.prefix", Type: String, Default: "dlq.", Importance: Medium, Mode: ClusterWide,
		Doc: "What the names of dead-letter topics must begin with. Empty: any name.",
	},
	{
		Name: "group.share.assignment.interval.ms", Type: Int, Default: "1000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "Shortest time between two assignments of a share group.",
	},
	{
		Name: "group.share.assignor.offload.enable", Type: Boolean, Default: "true",
		Importance: Medium, Mode: ClusterWide, Standing: NoEffect, Listing: Undocumented,
		Doc: "Compute the assignments of share groups outside of the loop that answers requests.",
	},
	{
		Name: "group.share.assignors", Type: List, Default: "simple", Importance: Medium, Standing: NoEffect,
		Valid: anyList(false),
		Doc:   "Assignors of share groups.",
	},
	{
		Name: "group.share.delivery.count.limit", Type: Int, Default: "5", Importance: Medium,
		Valid: between(2, 10),
		Doc:   "How often a record is delivered to a share group before it is given up.",
	},
	{
		Name: "group.share.dlq.manager.class.name", Type: String,
		Default: "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager", Importance: Medium, Standing: NotBuilt,
		Listing: Undocumented,
		Doc:     "A Java class that writes to dead-letter topics.",
	},
	{
		Name: "group.share.heartbeat.interval.ms", Type: Int, Default: "5000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Heartbeat interval told to members of share groups.",
	},
	{
		Name: "group.share.initialize.retry.interval.ms", Type: Int, Default: "30000", Importance: Low, Listing: Undocumented,
		Valid: atLeast(1),
		Doc:   "Pause before the state of a share group is initialised again.",
	},
	{
		Name: "group.share.max.assignment.interval.ms", Type: Int, Default: "15000", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Upper bound for a group's `share.assignment.interval.ms`.",
	},
	{
		Name: "group.share.max.delivery.count.limit", Type: Int, Default: "10", Importance: Medium,
		Valid: between(5, 25),
		Doc:   "Upper bound for a group's `share.delivery.count.limit`.",
	},
	{
		Name: "group.share.max.heartbeat.interval.ms", Type: Int, Default: "15000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Upper bound for a group's `share.heartbeat.interval.ms`.",
	},
	{
		Name: "group.share.max.partition.max.record.locks", Type: Int, Default: "4000", Importance: Medium,
		Valid: between(2000, 10000),
		Doc:   "Upper bound for a group's `share.partition.max.record.locks`.",
	},
	{
		Name: "group.share.max.record.lock.duration.ms", Type: Int, Default: "60000", Importance: Medium,
		Valid: between(30000, 3600000),
		Doc:   "Upper bound for a group's `share.record.lock.duration.ms`.",
	},
	{
		Name: "group.share.max.session.timeout.ms", Type: Int, Default: "60000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Upper bound for a group's `share.session.timeout.ms`.",
	},
	{
		Name: "group.share.max.share.sessions", Type: Int, Default: "2000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Most share sessions of one broker.",
	},
	{
		Name: "group.share.max.size", Type: Int, Default: "200", Importance: Medium,
		Valid: between(1, 1000),
		Doc:   "Most members of one share group.",
	},
	{
		Name: "group.share.min.assignment.interval.ms", Type: Int, Default: "0", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Lower bound for a group's `share.assignment.interval.ms`.",
	},
	{
		Name: "group.share.min.delivery.count.limit", Type: Int, Default: "2", Importance: Medium,
		Valid: between(2, 5),
		Doc:   "Lower bound for a group's `share.delivery.count.limit`.",
	},
	{
		Name: "group.share.min.heartbeat.interval.ms", Type: Int, Default: "5000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Lower bound for a group's `share.heartbeat.interval.ms`.",
	},
	{
		Name: "group.share.min.partition.max.record.locks", Type: Int, Default: "100", Importance: Medium,
		Valid: between(100, 2000),
		Doc:   "Lower bound for a group's `share.partition.max.record.locks`.",
	},
	{
		Name: "group.share.min.record.lock.duration.ms", Type: Int, Default: "15000", Importance: Medium,
		Valid: between(1000, 30000),
		Doc:   "Lower bound for a group's `share.record.lock.duration.ms`.",
	},
	{
		Name: "group.share.min.session.timeout.ms", Type: Int, Default: "45000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Lower bound for a group's `share.session.timeout.ms`.",
	},
	{
		Name: "group.share.partition.max.record.locks", Type: Int, Default: "2000", Importance: Medium,
		Valid: between(100, 10000),
		Doc:   "Most records of one partition locked for one share group.",
	},
	{
		Name: "group.share.persister.class.name", Type: String,
		Default: "org.apache.kafka.server.share.persister.DefaultStatePersister", Importance: Medium, Standing: NotBuilt,
		Listing: Undocumented,
		Doc:     "A Java class that keeps the state of share groups.",
	},
	{
		Name: "group.share.record.lock.duration.ms", Type: Int, Default: "30000", Importance: Medium,
		Valid: between(1000, 3600000),
		Doc:   "How long a record is locked for the member that got it.",
	},
	{
		Name: "group.share.session.timeout.ms", Type: Int, Default: "45000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Session timeout of members of share groups.",
	},
	{
		Name: "share.coordinator.append.linger.ms", Type: Int, Default: "-1", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(-1),
		Doc:   "How long the share coordinator gathers writes.",
	},
	{
		Name: "share.coordinator.cached.buffer.max.bytes", Type: Int, Default: "1048588", Importance: Medium, Mode: ClusterWide, Standing: NoEffect,
		Valid: atLeast(524288),
		Doc:   "Largest write buffer that Kafka's share coordinator keeps for reuse.",
	},
	{
		Name: "share.coordinator.cold.partition.snapshot.interval.ms", Type: Int, Default: "300000", Importance: Low, Listing: Undocumented,
		Valid: atLeast(1),
		Doc:   "How often idle share partitions are written as snapshots.",
	},
	{
		Name: "share.coordinator.load.buffer.size", Type: Int, Default: "5242880", Importance: High,
		Valid: atLeast(1),
		Doc:   "Bytes read at a time when share state is loaded.",
	},
	{
		Name: "share.coordinator.snapshot.update.records.per.snapshot", Type: Int, Default: "500", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Updates between two snapshots of a share partition. Since 4.3 Kafka takes at most 500.",
	},
	{
		Name: "share.coordinator.state.topic.compression.codec", Type: Int, Default: "0", Importance: High,
		Valid: between(0, 4),
		Doc:   "Compression of `__share_group_state`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.",
	},
	{
		Name: "share.coordinator.state.topic.min.isr", Type: Short, Default: "2", Importance: High,
		Valid: atLeast(1),
		Doc:   "`min.insync.replicas` of `__share_group_state`.",
	},
	{
		Name: "share.coordinator.state.topic.num.partitions", Type: Int, Default: "50", Importance: High,
		Valid: atLeast(1),
		Doc:   "Partitions of `__share_group_state`.",
	},
	{
		Name: "share.coordinator.state.topic.prune.interval.ms", Type: Int, Default: "300000", Importance: Low, Listing: Undocumented,
		Valid: atLeast(1),
		Doc:   "How often old share state is deleted.",
	},
	{
		Name: "share.coordinator.state.topic.replication.factor", Type: Short, Default: "3", Importance: High,
		Valid: atLeast(1),
		Doc:   "Replicas of `__share_group_state`.",
	},
	{
		Name: "share.coordinator.state.topic.segment.bytes", Type: Int, Default: "104857600", Importance: High,
		Valid: atLeast(1),
		Doc:   "Segment size of `__share_group_state`.",
	},
	{
		Name: "share.coordinator.threads", Type: Int, Default: "1", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Threads of Kafka's share coordinator.",
	},
	{
		Name: "share.coordinator.write.timeout.ms", Type: Int, Default: "5000", Importance: High,
		Valid: atLeast(1),
		Doc:   "How long a write of share state may take.",
	},
	{
		Name: "share.fetch.purgatory.purge.interval.requests", Type: Int, Default: "1000", Importance: Medium, Standing: NoEffect,
		Doc: "Tuning of Kafka's purgatory for ShareFetch.",
	},
}
