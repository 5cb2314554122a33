// SPDX-License-Identifier: Apache-2.0

package config

// groupRows are those of classic and consumer groups, and of committed offsets, in the order of their names.
var groupRows = []Property{
	{
		Name: "group.consumer.assignment.interval.ms", Type: Int, Default: "1000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "Shortest time between two assignments of a consumer group.",
	},
	{
		Name: "group.consumer.assignor.offload.enable", Type: Boolean, Default: "true",
		Importance: Medium, Mode: ClusterWide, Standing: NoEffect, Listing: Undocumented,
		Doc: "Whether Kafka's coordinator computes the assignments of consumer groups on a thread of their own.",
	},
	{
		Name: "group.consumer.assignors", Type: List, Default: "uniform,range", Importance: Medium,
		Valid: builtinAssignors("uniform", "range"),
		Doc:   "Assignors of the new consumer protocol, the default first. The class names of Kafka's two assignors are accepted too; other assignors in Java cannot be used.",
	},
	{
		Name: "group.consumer.heartbeat.interval.ms", Type: Int, Default: "5000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Heartbeat interval told to members of the new consumer protocol.",
	},
	{
		Name: "group.consumer.max.assignment.interval.ms", Type: Int, Default: "15000", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Upper bound for a group's `consumer.assignment.interval.ms`.",
	},
	{
		Name: "group.consumer.max.heartbeat.interval.ms", Type: Int, Default: "15000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Upper bound for a group's `consumer.heartbeat.interval.ms`.",
	},
	{
		Name: "group.consumer.max.session.timeout.ms", Type: Int, Default: "60000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Upper bound for a group's `consumer.session.timeout.ms`.",
	},
	{
		Name: "group.consumer.max.size", Type: Int, Default: "2147483647", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Most members of one group of the new consumer protocol.",
	},
	{
		Name: "group.consumer.migration.policy", Type: String, Default: "bidirectional", Importance: Medium,
		Valid: oneOfFold("DISABLED", "DOWNGRADE", "UPGRADE", "BIDIRECTIONAL"),
		Doc:   "Which way groups may move between the classic and the new consumer protocol.",
	},
	{
		Name: "group.consumer.min.assignment.interval.ms", Type: Int, Default: "0", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Lower bound for a group's `consumer.assignment.interval.ms`.",
	},
	{
		Name: "group.consumer.min.heartbeat.interval.ms", Type: Int, Default: "5000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Lower bound for a group's `consumer.heartbeat.interval.ms`.",
	},
	{
		Name: "group.consumer.min.session.timeout.ms", Type: Int, Default: "45000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Lower bound for a group's `consumer.session.timeout.ms`.",
	},
	{
		Name: "group.consumer.regex.refresh.interval.ms", Type: Int, Default: "600000", Importance: Medium, Listing: Undocumented,
		Valid: atLeast(10000),
		Doc:   "How often subscriptions by pattern are matched against the topics again.",
	},
	{
		Name: "group.consumer.session.timeout.ms", Type: Int, Default: "45000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Session timeout of members of the new consumer protocol.",
	},
	{
		Name: "group.coordinator.append.linger.ms", Type: Int, Default: "-1", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(-1),
		Doc:   "How long Kafka's coordinator gathers writes; Gregor's group commit gathers what waits.",
	},
	{
		Name: "group.coordinator.background.threads", Type: Int, Default: "2", Importance: High, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Threads of Kafka's group coordinator for assignments and regular expressions.",
	},
	{
		Name: "group.coordinator.cached.buffer.max.bytes", Type: Int, Default: "1048588", Importance: Medium, Mode: ClusterWide, Standing: NoEffect,
		Valid: atLeast(524288),
		Doc:   "Largest write buffer that Kafka's group coordinator keeps for reuse.",
	},
	{
		Name: "group.coordinator.rebalance.protocols", Type: List, Default: "classic,consumer,streams", Importance: Medium,
		Valid: listOf(false, "consumer", "classic", "share", "streams"),
		Doc:   "Protocols that new groups may use. `classic` must be among them. Existing groups and share groups are not affected.",
	},
	{
		Name: "group.coordinator.threads", Type: Int, Default: "4", Importance: High, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Threads of Kafka's group coordinator; Gregor runs one loop for each partition of `__consumer_offsets`.",
	},
	{
		Name: "group.initial.rebalance.delay.ms", Type: Int, Default: "3000", Importance: Medium,
		Doc: "How long the first rebalance of an empty group waits for more members.",
	},
	{
		Name: "group.max.session.timeout.ms", Type: Int, Default: "1800000", Importance: Medium,
		Doc: "Longest session timeout a member of a classic group may ask for.",
	},
	{
		Name: "group.max.size", Type: Int, Default: "2147483647", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Most members of one classic group.",
	},
	{
		Name: "group.min.session.timeout.ms", Type: Int, Default: "6000", Importance: Medium,
		Doc: "Shortest session timeout a member of a classic group may ask for.",
	},
	{
		Name: "offset.metadata.max.bytes", Type: Int, Default: "4096", Importance: High,
		Doc: "Longest note that may be stored with a committed offset.",
	},
	{
		Name: "offsets.commit.timeout.ms", Type: Int, Default: "5000", Importance: High,
		Valid: atLeast(1),
		Doc:   "How long an offset commit waits to be durable on all replicas.",
	},
	{
		Name: "offsets.load.buffer.size", Type: Int, Default: "5242880", Importance: High,
		Valid: atLeast(1),
		Doc:   "Bytes read at a time when groups and offsets are loaded.",
	},
	{
		Name: "offsets.retention.check.interval.ms", Type: Long, Default: "600000", Importance: High,
		Valid: atLeast(1),
		Doc:   "How often expired offsets are looked for.",
	},
	{
		Name: "offsets.retention.minutes", Type: Int, Default: "10080", Importance: High,
		Valid: atLeast(1),
		Doc:   "How long the offsets of an empty group are kept.",
	},
	{
		Name: "offsets.topic.compression.codec", Type: Int, Default: "0", Importance: High,
		Valid: between(0, 4),
		Doc:   "Compression of `__consumer_offsets`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd. With compression, a group's metadata may exceed the topic's `max.message.bytes`.",
	},
	{
		Name: "offsets.topic.num.partitions", Type: Int, Default: "50", Importance: High,
		Valid: atLeast(1),
		Doc:   "Partitions of `__consumer_offsets`; not to be changed once the topic exists.",
	},
	{
		Name: "offsets.topic.replication.factor", Type: Short, Default: "3", Importance: High,
		Valid: atLeast(1),
		Doc:   "Replicas of `__consumer_offsets`. Until as many brokers are there the topic is not created.",
	},
	{
		Name: "offsets.topic.segment.bytes", Type: Int, Default: "104857600", Importance: High,
		Valid: atLeast(1),
		Doc:   "Segment size of `__consumer_offsets`.",
	},
}
