// SPDX-License-Identifier: Apache-2.0

package config

// quorumRows are those of controllers and the metadata log, in the order of their names.
var quorumRows = []Property{
	{
		Name: "auto.leader.rebalance.enable", Type: Boolean, Default: "true", Importance: High,
		Doc: "Give leadership back to the preferred replicas from time to time.",
	},
	{
		Name: "broker.heartbeat.interval.ms", Type: Int, Default: "400", Importance: Medium,
		Doc: "Time between a broker's heartbeats to the controller. A broker sends them more often if that is needed for three in each session of the controller. Differs from Kafka, where it is 2000 ms by default.",
	},
	{
		Name: "broker.session.timeout.ms", Type: Int, Default: "2000", Importance: Medium,
		Doc: "A broker that sent no heartbeat for this long is fenced. The value of the active controller counts, so give all controllers the same one. Differs from Kafka, where it is 9000 ms by default: a silent broker is found within 3 s here. Unless it is set, it grows to five heartbeat intervals or two election timeouts, up to 9000 ms, and is at least three heartbeat intervals.",
	},
	{
		Name: "controller.listener.names", Type: List, Null: true, Importance: High,
		Valid: anyList(false),
		Doc:   "Names of the listeners that serve the controller. Not set, the controller answers on the broker's listeners.",
	},
	{
		Name: "controller.performance.always.log.threshold.ms", Type: Long, Default: "2000", Importance: Medium, Standing: NoEffect, Listing: Undocumented,
		Valid: atLeast(0),
		Doc:   "Controller events slower than this are always logged by Kafka.",
	},
	{
		Name: "controller.performance.sample.period.ms", Type: Long, Default: "60000", Importance: Medium, Standing: NoEffect, Listing: Undocumented,
		Valid: atLeast(100),
		Doc:   "Period of Kafka's controller performance report.",
	},
	{
		Name: "controller.quorum.append.linger.ms", Type: Int, Default: "25", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(0),
		Doc:   "How long Kafka's controller gathers writes before it flushes; Gregor flushes by group commit.",
	},
	{
		Name: "controller.quorum.auto.join.enable", Type: Boolean, Default: "false", Importance: Low,
		Doc: "Let a controller that is no voter yet add itself to the quorum.",
	},
	{
		Name: "controller.quorum.bootstrap.servers", Type: List, Default: "", Importance: High,
		Valid: anyList(true),
		Doc:   "Addresses by which the controllers of the cluster are found.",
	},
	{
		Name: "controller.quorum.election.backoff.max.ms", Type: Int, Default: "1000", Importance: High, Standing: NoEffect,
		Valid: atLeast(0),
		Doc:   "Longest random pause of Kafka's controllers before another election after a failed one; Gregor's election timeout is random itself.",
	},
	{
		Name: "controller.quorum.election.timeout.ms", Type: Int, Default: "1000", Importance: High,
		Valid: atLeast(0),
		Doc:   "How long a controller waits for votes, at most, before it starts another election. Gregor: also how long it does without a leader, at most; it campaigns after a random time between half of this and all of it. Unless it is set, it is at least half of `controller.quorum.fetch.timeout.ms`.",
	},
	{
		Name: "controller.quorum.fetch.max.bytes", Type: Int, Default: "1048576", Importance: Low, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Most bytes of the metadata log that one Fetch of a Kafka controller reads. Gregor's controllers send up to 1 MiB of entries at a time.",
	},
	{
		Name: "controller.quorum.fetch.snapshot.max.bytes", Type: Int, Default: "1048576", Importance: Low, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Most bytes of a metadata snapshot that one FetchSnapshot of a Kafka controller reads.",
	},
	{
		Name: "controller.quorum.fetch.timeout.ms", Type: Int, Default: "2000", Importance: High,
		Valid: atLeast(0),
		Doc:   "How long followers of the metadata quorum do without a leader before they campaign. Gregor: the shorter of this and controller.quorum.election.timeout.ms counts for both.",
	},
	{
		Name: "controller.quorum.request.timeout.ms", Type: Int, Default: "2000", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "How long a request between controllers may take.",
	},
	{
		Name: "controller.quorum.retry.backoff.ms", Type: Int, Default: "20", Importance: Low, Standing: NoEffect,
		Valid: atLeast(0),
		Doc:   "Pause of Kafka's controllers before a failed request is repeated; Gregor pauses from 50 ms on, doubled up to 1 s.",
	},
	{
		Name: "controller.quorum.voters", Type: List, Default: "", Importance: High,
		Valid: anyList(true),
		Doc:   "The fixed set of voters, as `id@host:port` entries. With the controller role this node must be among them.",
	},
	{
		Name: "controller.quota.window.num", Type: Int, Default: "11", Importance: Low,
		Valid: atLeast(1),
		Doc:   "Number of samples for the quota on created and deleted partitions: a client may use that of all at once.",
	},
	{
		Name: "controller.quota.window.size.seconds", Type: Int, Default: "1", Importance: Low,
		Valid: atLeast(1),
		Doc:   "Length of one such sample.",
	},
	{
		Name: "controller.socket.timeout.ms", Type: Int, Default: "30000", Importance: Medium, Standing: NoEffect,
		Doc: "Socket timeout of Kafka's former controller channel.",
	},
	{
		Name: "initial.broker.registration.timeout.ms", Type: Int, Default: "60000", Importance: Medium,
		Doc: "How long a starting broker waits for the controller without progress before it gives up. The recovery of logs does not count.",
	},
	{
		Name: "internal.metadata.delete.delay.millis", Type: Long, Default: "60000",
		Importance: Low, Standing: NoEffect, Listing: Undocumented,
		Doc: "Delay before old files of the metadata log are removed.",
	},
	{
		Name: "internal.metadata.log.segment.bytes", Type: Int, Null: true, Importance: Low, Standing: NoEffect, Listing: Undocumented,
		Doc: "Segment size of the metadata log in Kafka's tests.",
	},
	{
		Name: "internal.metadata.max.batch.size.in.bytes", Type: Int, Default: "8388608", Importance: Low, Standing: NoEffect, Listing: Undocumented,
		Doc: "Largest batch of the metadata log in Kafka's tests.",
	},
	{
		Name: "leader.imbalance.check.interval.seconds", Type: Long, Default: "300", Importance: High,
		Valid: atLeast(1),
		Doc:   "How often the balance of leaders is checked.",
	},
	{
		Name: "metadata.log.dir", Type: String, Null: true, Importance: High, Path: PathData,
		Doc: "Directory of the metadata log. Not set, the first of the log directories.",
	},
	{
		Name: "metadata.log.max.record.bytes.between.snapshots", Type: Long, Default: "20971520", Importance: High,
		Valid: atLeast(1),
		Doc:   "Bytes of new metadata records after which a snapshot is taken.",
	},
	{
		Name: "metadata.log.max.snapshot.interval.ms", Type: Long, Default: "3600000", Importance: High,
		Valid: atLeast(0),
		Doc:   "Time after which a snapshot is taken though little has changed. 0: never by time.",
	},
	{
		Name: "metadata.log.segment.bytes", Type: Int, Default: "1073741824", Importance: High,
		Valid: atLeast(8388608),
		Doc:   "Size at which a segment of the metadata log is rolled.",
	},
	{
		Name: "metadata.log.segment.ms", Type: Long, Default: "604800000", Importance: High,
		Doc: "Time after which a segment of the metadata log is rolled.",
	},
	{
		Name: "metadata.max.idle.interval.ms", Type: Int, Default: "500", Importance: Low, Standing: NoEffect,
		Valid: atLeast(0),
		Doc:   "How often Kafka's controller writes a record when nothing else happens.",
	},
	{
		Name: "metadata.max.retention.bytes", Type: Long, Default: "104857600", Importance: High, Standing: NoEffect,
		Doc: "Size of metadata log and snapshots beyond which Kafka deletes old ones; Gregor keeps what the newest snapshot does not cover.",
	},
	{
		Name: "metadata.max.retention.ms", Type: Long, Default: "604800000", Importance: High, Standing: NoEffect,
		Doc: "Age beyond which Kafka deletes old metadata; Gregor keeps what the newest snapshot does not cover.",
	},
	{
		Name: "process.roles", Type: List, Null: true, Importance: High,
		Valid: listOf(false, "broker", "controller"),
		Doc:   "What this process is: `broker`, `controller`, or both.",
	},
}
