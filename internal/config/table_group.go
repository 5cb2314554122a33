// SPDX-License-Identifier: Apache-2.0

package config

// groupTable holds the properties of groups, in the order of their names.
var groupTable = []Property{
	{
		Name: "consumer.assignment.interval.ms", Type: Int, Default: "1000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		From:  []Synonym{{"group.consumer.assignment.interval.ms", 1}},
		Doc:   "Shortest time between two assignments of the consumer group.",
	},
	{
		Name: "consumer.assignor.offload.enable", Type: Boolean, Default: "true",
		Importance: Medium, Mode: ClusterWide, Standing: NoEffect, Listing: Undocumented,
		From: []Synonym{{"group.consumer.assignor.offload.enable", 1}},
		Doc:  "Whether Kafka's coordinator computes the assignments of the consumer group on a thread of their own.",
	},
	{
		Name: "consumer.heartbeat.interval.ms", Type: Int, Default: "5000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		From:  []Synonym{{"group.consumer.heartbeat.interval.ms", 1}},
		Doc:   "Heartbeat interval told to members of the new consumer protocol.",
	},
	{
		Name: "consumer.session.timeout.ms", Type: Int, Default: "45000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		From:  []Synonym{{"group.consumer.session.timeout.ms", 1}},
		Doc:   "Session timeout of members of the new consumer protocol.",
	},
	{
		Name: "errors.deadletterqueue.copy.record.enable", Type: Boolean, Default: "false", Importance: Medium, Mode: ClusterWide,
		Doc: "Whether the dead-letter topic gets the records themselves, or only headers that say where they are.",
	},
	{
		Name: "errors.deadletterqueue.topic.name", Type: String, Default: "", Importance: Medium, Mode: ClusterWide,
		Doc: "Topic that gets the records that the share group could not process. Empty: none.",
	},
	{
		Name: ShareOrder, Type: String, Default: "none", Importance: Medium, Mode: ClusterWide,
		Valid: oneOf("none", "key"),
		Doc:   "With `key`, the share group gets a record only when all earlier records of its key in that partition are finished. The broker then decompresses the batches that it delivers.",
	},
	{
		Name: "gregor.share.retry.delay.max.ms", Type: Int, Default: "300000", Importance: Low, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "The delay up to which `gregor.share.retry.delay.ms` doubles.",
	},
	{
		Name: "gregor.share.retry.delay.ms", Type: Int, Default: "0", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How long a record waits after its first failed delivery to the share group. The delay doubles with each further one. 0: no delay.",
	},
	{
		Name: "gregor.share.schedule.enable", Type: Boolean, Default: "false", Importance: Medium, Mode: ClusterWide,
		Doc: "Deliver records to the share group according to their headers `gregor.not.before` and `gregor.expires.at`. The broker then decompresses the batches that it delivers.",
	},
	{
		Name: "share.assignment.interval.ms", Type: Int, Default: "1000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		From:  []Synonym{{"group.share.assignment.interval.ms", 1}},
		Doc:   "Shortest time between two assignments of the share group.",
	},
	{
		Name: "share.assignor.offload.enable", Type: Boolean, Default: "true",
		Importance: Medium, Mode: ClusterWide, Standing: NoEffect, Listing: Undocumented,
		From: []Synonym{{"group.share.assignor.offload.enable", 1}},
		Doc:  "Compute the assignments of the share group outside of the loop that answers requests.",
	},
	{
		Name: "share.auto.offset.reset", Type: String, Default: "latest", Importance: Medium, Mode: ClusterWide,
		Valid: offsetReset(),
		Doc:   "Where a share group starts: `latest`, `earliest` or `by_duration:` and an ISO 8601 duration. In a topic that names the group in `gregor.retention.groups`, the default is `earliest`.",
	},
	{
		Name: "share.delivery.count.limit", Type: Int, Default: "5", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(2),
		From:  []Synonym{{"group.share.delivery.count.limit", 1}},
		Doc:   "How often a record is delivered to the share group before it is given up.",
	},
	{
		Name: "share.heartbeat.interval.ms", Type: Int, Default: "5000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		From:  []Synonym{{"group.share.heartbeat.interval.ms", 1}},
		Doc:   "Heartbeat interval told to members of the share group.",
	},
	{
		Name: "share.isolation.level", Type: String, Default: "read_uncommitted", Importance: Medium, Mode: ClusterWide,
		Valid: oneOf("read_committed", "read_uncommitted"),
		Doc:   "Whether a share group sees records of open and aborted transactions.",
	},
	{
		Name: "share.partition.max.record.locks", Type: Int, Default: "2000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(100),
		From:  []Synonym{{"group.share.partition.max.record.locks", 1}},
		Doc:   "Most records of one partition locked for the share group.",
	},
	{
		Name: "share.record.lock.duration.ms", Type: Int, Default: "30000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1000),
		From:  []Synonym{{"group.share.record.lock.duration.ms", 1}},
		Doc:   "How long a record is locked for the member that got it.",
	},
	{
		Name: "share.renew.acknowledge.enable", Type: Boolean, Default: "true", Importance: Medium, Mode: ClusterWide,
		Doc: "Permit members of the share group to extend the lock of a record.",
	},
	{
		Name: "share.session.timeout.ms", Type: Int, Default: "45000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		From:  []Synonym{{"group.share.session.timeout.ms", 1}},
		Doc:   "Session timeout of members of the share group.",
	},
	{
		Name: "streams.acceptable.recovery.lag", Type: Long, Default: "10000", Importance: Medium, Mode: ClusterWide, Listing: Undocumented,
		Valid: atLeast(0),
		From:  []Synonym{{"group.streams.acceptable.recovery.lag", 1}},
		Doc:   "Lag, in offsets, up to which a copy of a task counts as caught up and may become active.",
	},
	{
		Name: "streams.assignment.interval.ms", Type: Int, Default: "1000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		From:  []Synonym{{"group.streams.assignment.interval.ms", 1}},
		Doc:   "Shortest time between two assignments of the streams group.",
	},
	{
		Name: "streams.assignor.name", Type: String, Null: true, Importance: Medium, Mode: ClusterWide, Standing: NoEffect,
		From: []Synonym{{"group.streams.assignors", 1}},
		Doc:  "Assignor of the streams group, one of the broker's; not set, the first of them.",
	},
	{
		Name: "streams.assignor.offload.enable", Type: Boolean, Default: "true",
		Importance: Medium, Mode: ClusterWide, Standing: NoEffect, Listing: Undocumented,
		From: []Synonym{{"group.streams.assignor.offload.enable", 1}},
		Doc:  "Compute the assignments of the streams group outside of the loop that answers requests.",
	},
	{
		Name: "streams.heartbeat.interval.ms", Type: Int, Default: "5000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		From:  []Synonym{{"group.streams.heartbeat.interval.ms", 1}},
		Doc:   "Heartbeat interval told to members of the streams group.",
	},
	{
		Name: "streams.initial.rebalance.delay.ms", Type: Int, Default: "3000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		From:  []Synonym{{"group.streams.initial.rebalance.delay.ms", 1}},
		Doc:   "How long the first assignment of the empty group waits for more members.",
	},
	{
		Name: "streams.num.standby.replicas", Type: Int, Default: "0", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		From:  []Synonym{{"group.streams.num.standby.replicas", 1}},
		Doc:   "Standby copies of each task.",
	},
	{
		Name: "streams.num.warmup.replicas", Type: Int, Default: "2", Importance: Medium, Mode: ClusterWide, Listing: Undocumented,
		Valid: atLeast(0),
		From:  []Synonym{{"group.streams.num.warmup.replicas", 1}},
		Doc:   "Most tasks that are copied to another member at a time before they move there.",
	},
	{
		Name: "streams.rack.aware.assignment.tags", Type: List, Default: "", Importance: Low, Mode: ClusterWide,
		Valid: distinctList(),
		From:  []Synonym{{"group.streams.rack.aware.assignment.tags", 1}},
		Doc:   "Client tags over whose values the standby copies of a task are spread.",
	},
	{
		Name: "streams.session.timeout.ms", Type: Int, Default: "45000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(1),
		From:  []Synonym{{"group.streams.session.timeout.ms", 1}},
		Doc:   "Session timeout of members of the streams group.",
	},
	{
		Name: "streams.task.offset.interval.ms", Type: Int, Default: "60000", Importance: Medium, Mode: ClusterWide, Listing: Undocumented,
		Valid: atLeast(1),
		From:  []Synonym{{"group.streams.task.offset.interval.ms", 1}},
		Doc:   "How often members report how far the copies of their tasks are.",
	},
}
