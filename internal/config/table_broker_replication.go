// SPDX-License-Identifier: Apache-2.0

package config

// replicationRows are those of followers and of moving replicas, in the order of their names.
var replicationRows = []Property{
	{
		Name: "alter.log.dirs.replication.quota.window.num", Type: Int, Default: "11", Importance: Low, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Samples kept for the throttle on moves between log directories.",
	},
	{
		Name: "alter.log.dirs.replication.quota.window.size.seconds", Type: Int, Default: "1", Importance: Low, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Length of one such sample.",
	},
	{
		Name: "follower.replication.throttled.rate", Type: Long,
		Default: "9223372036854775807", Importance: Medium, Mode: ClusterWide, Listing: OnlyWhenSet,
		Valid: atLeast(0),
		Doc:   "Bytes a second this broker takes in for throttled replicas. Differs from Kafka, which ignores a value in the properties file.",
	},
	{
		Name: "leader.replication.throttled.rate", Type: Long,
		Default: "9223372036854775807", Importance: Medium, Mode: ClusterWide, Listing: OnlyWhenSet,
		Valid: atLeast(0),
		Doc:   "Bytes a second this broker sends for throttled replicas. Differs from Kafka, which ignores a value in the properties file.",
	},
	{
		Name: "num.replica.alter.log.dirs.threads", Type: Int, Null: true, Importance: High,
		Doc: "Logs that are moved between this broker's directories at the same time. Not set: as many as there are directories.",
	},
	{
		Name: "num.replica.fetchers", Type: Int, Default: "1", Importance: High, Mode: ClusterWide,
		Valid: atLeast(1),
		Doc:   "Connections used to follow one leader. After a change, the partitions are spread over them again.",
	},
	{
		Name: "replica.alter.log.dirs.io.max.bytes.per.second", Type: Long, Default: "9223372036854775807", Importance: Medium, Mode: ClusterWide, Listing: OnlyWhenSet,
		Valid: atLeast(0),
		Doc:   "Bytes a second moved between this broker's log directories. Differs from Kafka, which ignores a value in the properties file.",
	},
	{
		Name: "replica.fetch.backoff.ms", Type: Int, Default: "1000", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Pause of a follower after a failed fetch.",
	},
	{
		Name: "replica.fetch.max.bytes", Type: Int, Default: "1048576", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Bytes a follower asks for from each partition.",
	},
	{
		Name: "replica.fetch.min.bytes", Type: Int, Default: "1", Importance: High,
		Doc: "Bytes a follower's fetch waits for.",
	},
	{
		Name: "replica.fetch.response.max.bytes", Type: Int, Default: "10485760", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Bytes a follower asks for in one fetch.",
	},
	{
		Name: "replica.fetch.wait.max.ms", Type: Int, Default: "500", Importance: High,
		Doc: "How long a follower's fetch waits for data.",
	},
	{
		Name: "replica.high.watermark.checkpoint.interval.ms", Type: Long, Default: "5000", Importance: High, Standing: NoEffect,
		Doc: "How often high watermarks are written down; `log.flush.offset.checkpoint.interval.ms` decides for all checkpoints.",
	},
	{
		Name: "replica.lag.time.max.ms", Type: Long, Default: "30000", Importance: High,
		Doc: "A follower that did not catch up for this long leaves the in-sync set.",
	},
	{
		Name: "replica.selector.class", Type: String, Null: true, Importance: Medium,
		Valid: oneOf(RackAwareSelector, "org.apache.kafka.common.replica.LeaderSelector"),
		Doc:   "Who chooses the replica that a consumer reads from, by the name of Kafka's class: RackAwareReplicaSelector sends a consumer with client.rack to the in-sync replica of its rack that is furthest; LeaderSelector, and no value, to the leader.",
	},
	{
		Name: "replica.socket.receive.buffer.bytes", Type: Int, Default: "65536", Importance: High, Standing: NoEffect,
		Doc: "Socket buffer of followers' connections.",
	},
	{
		Name: "replica.socket.timeout.ms", Type: Int, Default: "30000", Importance: High,
		Doc: "Socket timeout of followers' connections.",
	},
	{
		Name: "replication.quota.window.num", Type: Int, Default: "11", Importance: Low, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Samples kept for replication throttles.",
	},
	{
		Name: "replication.quota.window.size.seconds", Type: Int, Default: "1", Importance: Low, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Length of one such sample.",
	},
}
