// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"gregor/bench/kafka/report"
)

const kib, mib = 1 << 10, 1 << 20

// tunedRow is a case for each of its libraries.
type tunedRow struct {
	name      string
	load      tunedLoad
	settings  string    // These are words of the form NAME=VALUE, with the names of Java's client or of interop/README.md.
	libraries []library // Empty means Java's client alone.
	tls       bool
	unit      report.Unit // Empty means milliseconds.
	// awaitsFlushes is set if the client waits for many flushes, one after the other. Only such a case can get the verdict "flush".
	awaitsFlushes bool
}

// tunedCluster is a kind of cluster. Gregor and Kafka get the same properties.
type tunedCluster struct {
	name    string
	ofNodes [][]string // It has the properties of each node.
	tiered  bool
	warmUp  []tunedRow // These create the internal topics, and have the JVMs load their classes.
	rows    []tunedRow
}

var tunedClusters = []*tunedCluster{
	{
		name: "one", ofNodes: [][]string{nil}, warmUp: usualWarmUp,
		rows: slices.Concat(backlogRows, deliveryRows, requestRows, positionRows, shareRows, producerRows, transactionRows,
			groupRows, tlsRows, quotaRows, adminRows),
	},
	{name: "tiered", ofNodes: [][]string{nil}, tiered: true, warmUp: usualWarmUp[:2], rows: tieredRows},
	{
		name: "three", ofNodes: [][]string{inRack(1), inRack(2), inRack(3)}, warmUp: usualWarmUp,
		rows: slices.Concat(replicatedRows, transactionRows, rackRows),
	},
	{
		// A follower's settings are those of its own node, so one cluster has three kinds of followers.
		name: "followers", rows: followerRows,
		warmUp: []tunedRow{{name: "new replica", load: newReplica{leader: 1, follower: eagerFollower}}},
		ofNodes: [][]string{
			patientFollower - 1: {"replica.fetch.min.bytes=1048576"},
			narrowFollower - 1:  {"replica.fetch.min.bytes=10000", "replica.fetch.max.bytes=65536", "replica.fetch.response.max.bytes=262144"},
			eagerFollower - 1: {
				"num.replica.fetchers=4", "replica.fetch.wait.max.ms=2000", "replica.fetch.backoff.ms=100",
				"replica.fetch.max.bytes=10485760", "replica.socket.receive.buffer.bytes=1048576",
			},
		},
	},
}

// These are the nodes of the cluster "followers".
const patientFollower, narrowFollower, eagerFollower = 1, 2, 3

// tunedProperties shorten the waits of both systems that are not the subject, such as those for heartbeats and for the cleaner.
func tunedProperties(nodes int) []string {
	return []string{
		"auto.create.topics.enable=true", "default.replication.factor=" + strconv.Itoa(nodes),
		"log.cleaner.backoff.ms=300", "quota.window.num=3",
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "share.coordinator.state.topic.num.partitions=3",
		"share.coordinator.state.topic.replication.factor=" + strconv.Itoa(nodes),
		"share.coordinator.state.topic.min.isr=" + strconv.Itoa(min(nodes, 2)),
		"group.consumer.heartbeat.interval.ms=500", "group.consumer.min.heartbeat.interval.ms=500",
		"group.share.heartbeat.interval.ms=500", "group.share.min.heartbeat.interval.ms=500",
	}
}

// tierProperties put the remote store into a folder.
func tierProperties(store string, paths interopPaths) []string {
	return []string{
		"remote.log.storage.system.enable=true", "remote.log.manager.task.interval.ms=300", "log.retention.check.interval.ms=300",
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage", "rsm.config.dir=" + store,
		"remote.log.storage.manager.class.path=" + filepath.Join(paths.cache, "java-tiered", "libs", "*"),
		"remote.log.metadata.manager.listener.name=PLAINTEXT", "rlmm.config.remote.log.metadata.topic.num.partitions=1",
		"rlmm.config.remote.log.metadata.topic.replication.factor=1", "rlmm.config.remote.log.metadata.topic.min.isr=1",
	}
}

func inRack(rack int) []string {
	return []string{fmt.Sprint("broker.rack=rack", rack), "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"}
}

// minimum returns the settings of a consumer that waits half a second for so many bytes.
func minimum(bytes int) string {
	return fmt.Sprintf("fetch.min.bytes=%d fetch.max.wait.ms=500 ", bytes)
}

func partitionLimit(bytes int) string { return fmt.Sprintf("max.partition.fetch.bytes=%d ", bytes) }

const (
	committed   = "isolation=read_committed "
	fromRack    = "client.rack=rack2 "
	oneInFlight = "max.in.flight.requests.per.connection=1 batch.size=16384 "
)

var (
	allLibraries     = []library{javaClient, librdkafka, sarama, kafkaGo, kafkaJS}
	otherLibraries   = allLibraries[1:]
	twoLibraries     = allLibraries[:2]
	onlyLibrdkafka   = []library{librdkafka}
	onlyShare        = []library{javaShare}
	withTransactions = []library{javaClient, librdkafka, sarama, kafkaJS} // The program for kafka-go has no isolation level.
	withRacks        = withTransactions                                   // Nor does it have a rack.

	oneRecord  = content{records: 1}
	burst      = delivery{size: 50_000}
	oneCommit  = delivery{records: 50, size: 1000, transaction: true}
	eachRecord = writing{verb: "write-each", n: 100}
)

var usualWarmUp = []tunedRow{
	{name: "backlog", load: backlog{}},
	{name: "transactions", load: writing{verb: "write-transactions", n: 20}},
	{name: "each record", load: writing{verb: "write-each", n: 300}},
	{name: "commits", load: reading{verb: "commit", n: 100}, settings: "max.poll.records=1"},
	{name: "share group", load: backlog{}, libraries: onlyShare},
}

var backlogRows = []tunedRow{
	{name: "backlog, defaults", load: backlog{}, libraries: allLibraries},
	{name: "backlog, min 100 KB", load: backlog{}, settings: minimum(100_000)},
	{name: "backlog, min 1 MiB", load: backlog{}, settings: minimum(mib) + partitionLimit(mib), libraries: allLibraries},
	{name: "backlog, min above the partition's limit", load: backlog{records: 1000}, settings: minimum(2 * mib)},
	{name: "backlog, min 1 MiB, 8 partitions reach the limit", load: backlog{partitions: 8}, settings: minimum(mib) + "fetch.max.bytes=1048576", libraries: twoLibraries},
	{name: "backlog, min 700 KB, records of 600 KB", load: backlog{records: 8, size: 600_000, batchBytes: mib}, settings: minimum(700_000), libraries: twoLibraries},
	{name: "backlog, min 1 MiB, records of 2 MB", load: backlog{records: 8, size: 2_000_000, batchBytes: 2 * mib}, settings: minimum(mib)},
	{name: "backlog, min 100 KB, small segments", load: backlog{smallSegments: true}, settings: minimum(100_000) + partitionLimit(1_000_000), libraries: allLibraries},
	{name: "backlog, min 100 KB, compacted", load: backlog{compacted: true}, settings: minimum(100_000), libraries: allLibraries},
	{name: "backlog, min 100 KB, half aborted", load: backlog{halfAborted: true}, settings: minimum(100_000) + committed, libraries: withTransactions},
	{name: "backlog, min 100 KB, 1 of 100 partitions", load: backlog{partitions: 100, idle: 99}, settings: minimum(100_000), libraries: twoLibraries},
	{name: "backlog, partition's limit below a batch", load: backlog{}, settings: partitionLimit(kib), libraries: []library{javaClient, librdkafka, sarama}},
	{name: "backlog, limit of 64 KiB, 8 partitions", load: backlog{partitions: 8}, settings: "fetch.max.bytes=65536"},
	{name: "backlog, large limits", load: backlog{}, settings: partitionLimit(10*mib) + "fetch.max.bytes=104857600"},
	{name: "backlog, a batch for each record", load: backlog{size: 400, batchBytes: 512}},
	{name: "backlog, wait 0", load: backlog{}, settings: "fetch.max.wait.ms=0"},
	{name: "backlog, small socket buffer", load: backlog{}, settings: "receive.buffer.bytes=8192"},
	{name: "backlog, Nagle's algorithm", load: backlog{}, settings: partitionLimit(32*kib) + "socket.nagle.disable=false", libraries: onlyLibrdkafka},
}

var deliveryRows = []tunedRow{
	{name: "delivery, defaults", load: delivery{}, libraries: allLibraries},
	{name: "delivery, acks 0", load: delivery{acks: "0"}},
	{name: "delivery, 1 of 100 partitions", load: delivery{partitions: 100}},
	{name: "delivery, min 10 KB, too few bytes", load: delivery{}, settings: "fetch.min.bytes=10000 fetch.max.wait.ms=200"},
	{name: "delivery, min 10 KB, a burst", load: burst, settings: minimum(10_000), libraries: allLibraries},
	{name: "delivery, min 10 KB, a burst with acks 1", load: delivery{size: 50_000, acks: "1"}, settings: minimum(10_000) + committed},
	{name: "delivery, min 15 KB, 8 partitions reach it together", load: delivery{records: 8, size: 2000, partitions: 8}, settings: minimum(15_000)},
	{name: "delivery, min 100 KB, a burst fills the partition's limit", load: delivery{size: 150_000}, settings: minimum(100_000) + partitionLimit(100_000)},
	{name: "delivery, a transaction", load: oneCommit, settings: committed},
	{name: "delivery, min 10 KB, a transaction", load: oneCommit, settings: minimum(10_000) + committed, libraries: withTransactions},
}

var requestRows = []tunedRow{
	{name: "requests, idle", load: trickle{verb: "fetches", partitions: 20}, unit: report.Fetches},
	{name: "requests, min 100 KB", load: trickle{verb: "fetches", records: 1000}, settings: minimum(100_000), unit: report.Fetches},
	{name: "requests, min 1 MiB, 20 partitions", load: trickle{verb: "fetches", records: 3000, partitions: 20}, settings: minimum(mib), unit: report.Fetches},
	{name: "requests, behind an open transaction", load: trickle{verb: "fetches", records: 500, behindTransaction: true}, settings: committed, unit: report.Fetches},
	{name: "requests, min 10 KB, behind an open transaction", load: trickle{verb: "fetches", records: 500, behindTransaction: true}, settings: minimum(10_000) + committed, unit: report.Fetches},
}

var positionRows = []tunedRow{
	{name: "position, seeks", load: reading{verb: "seek", n: 50}, settings: partitionLimit(16 * kib)},
	{name: "position, a pause after each poll", load: reading{verb: "pause", n: 50}, settings: "max.poll.records=20"},
	{name: "position, ends of 100 partitions", load: reading{verb: "ends", n: 20, content: content{partitions: 100, idle: 99}}, settings: "fetch.max.wait.ms=10"},
	{name: "position, ends behind a long poll", load: reading{verb: "ends", n: 3, content: oneRecord}},
	{name: "position, ends one by one, while they are written", load: trickle{verb: "ends-one-by-one", records: 2000, partitions: 20}, settings: "fetch.max.wait.ms=1"},
	{name: "position, the last records", load: lastRecords{}, libraries: []library{kcat}},
	{name: "position, times of 8 partitions", load: reading{verb: "times", n: 50, content: content{partitions: 8}}},
	{name: "position, a commit for each record", load: reading{verb: "commit", n: 100}, settings: "max.poll.records=1", awaitsFlushes: true},
	{name: "position, commits during a long poll", load: reading{verb: "commit", n: 10, content: oneRecord}, settings: "fetch.max.wait.ms=2000"},
	{name: "position, close during a long poll", load: reading{verb: "close", content: oneRecord}},
}

var shareRows = []tunedRow{
	{name: "share, backlog", load: backlog{}, libraries: onlyShare},
	{name: "share, backlog, min 1 MiB", load: backlog{}, settings: minimum(mib), libraries: onlyShare},
	{name: "share, backlog, min 1 MiB, small records", load: backlog{records: 8000, size: 600}, settings: minimum(mib), libraries: onlyShare},
	{name: "share, backlog, min 100 KB, compacted", load: backlog{compacted: true}, settings: minimum(100_000), libraries: onlyShare},
	{name: "share, backlog, min 100 KB, commits", load: backlog{}, settings: minimum(100_000) + "commits=1", libraries: onlyShare},
	{name: "share, backlog, min 100 KB, small segments", load: backlog{smallSegments: true}, settings: minimum(100_000), libraries: onlyShare},
	{name: "share, backlog, one record at a time", load: backlog{records: 100}, settings: "max.poll.records=1 share.acquire.mode=record_limit", libraries: onlyShare, awaitsFlushes: true},
	{name: "share, delivery", load: delivery{}, libraries: onlyShare},
	{name: "share, delivery, min 10 KB, a burst", load: burst, settings: minimum(10_000), libraries: onlyShare},
	{name: "share, delivery, min 15 KB, 8 partitions reach it together", load: delivery{records: 8, size: 2000, partitions: 8}, settings: minimum(15_000), libraries: onlyShare},
	{name: "share, a busy consumer, min 100 KB", load: trickle{verb: "polls", records: 1000}, settings: minimum(100_000) + "work=10", libraries: onlyShare, unit: report.Polls},
	{name: "share, redelivery", load: reading{verb: "release", n: 3, content: oneRecord}, settings: "share.acknowledgement.mode=explicit", libraries: onlyShare},
}

var producerRows = []tunedRow{
	{name: "produce, defaults", load: writing{}, libraries: allLibraries},
	{name: "produce, acks 1, linger 20 ms, lz4", load: writing{partitions: 8}, settings: "acks=1 linger.ms=20 codec=lz4", libraries: allLibraries},
	{name: "produce, acks 0", load: writing{}, settings: "acks=0"},
	{name: "produce, idempotent", load: writing{}, settings: "idempotent=1", libraries: []library{javaClient, sarama, kafkaJS}},
	{name: "produce, one in flight", load: writing{}, settings: oneInFlight, libraries: twoLibraries, awaitsFlushes: true},
	{name: "produce, no batches", load: writing{n: 500}, settings: "batch.size=1 linger.ms=0", libraries: twoLibraries, awaitsFlushes: true},
	{name: "produce, batches of 1 MB, zstd", load: writing{size: 4000}, settings: "batch.size=1000000 linger.ms=100 codec=zstd"},
	{name: "produce, 50 partitions", load: writing{partitions: 50}, settings: "keyed=1"},
	// A smaller buffer would not hold two packets of loopback, so TCP's delayed acknowledgements would stall the producer on both systems.
	{name: "produce, small socket buffer", load: writing{size: 4000}, settings: "send.buffer.bytes=65536 batch.size=500000"},
	{name: "produce, small segments", load: writing{size: 4000, configs: "segment.bytes=1048576"}, settings: "batch.size=100000"},
	{name: "produce, the broker compresses", load: writing{configs: "compression.type=gzip"}},
	{name: "produce, the broker decompresses", load: writing{configs: "compression.type=uncompressed"}, settings: "codec=snappy"},
	{name: "produce, the broker sets the time", load: writing{configs: "message.timestamp.type=LogAppendTime"}, settings: "codec=gzip"},
	{name: "produce, each record awaited", load: eachRecord, awaitsFlushes: true},
	{name: "produce, each record awaited, acks 1", load: eachRecord, settings: "acks=1", awaitsFlushes: true},
	{name: "produce, each record awaited, 900 KB", load: writing{verb: "write-each", n: 10, size: 900_000}},
	{name: "produce, each record awaited, segment.ms 10", load: writing{verb: "write-each", n: 100, configs: "segment.ms=10"}, awaitsFlushes: true},
	{name: "produce, short-lived producers", load: writing{verb: "write-and-close", n: 5}},
	{name: "produce, the first record creates the topic", load: writing{n: 1, byClient: true}, libraries: twoLibraries},
	{name: "produce, first records of 20 new partitions", load: writing{verb: "write-new-topic", n: 20, partitions: 20, byClient: true}},
}

var transactionRows = []tunedRow{
	{name: "transactions, one record each", load: writing{verb: "write-transactions", n: 20}, awaitsFlushes: true},
	{name: "transactions, aborts and offsets", load: writing{verb: "write-transactions", n: 10}, settings: "aborts=1 offsets=1", awaitsFlushes: true},
	{name: "transactions, 10 partitions", load: writing{verb: "write-transactions", n: 100, partitions: 10}, awaitsFlushes: true},
	{name: "transactions, a predecessor is fenced", load: writing{verb: "write-after-fencing", n: 2}},
}

var groupRows = []tunedRow{
	{name: "group, join", load: reading{verb: "join", content: oneRecord}},
	{name: "group, join, new protocol", load: reading{verb: "join", content: oneRecord}, settings: "group.protocol=consumer"},
	{name: "group, join by a pattern", load: reading{verb: "join-pattern", content: oneRecord}, settings: "group.protocol=consumer"},
	{name: "group, a second member", load: secondMember, settings: "strategy=eager", libraries: []library{librdkafka, sarama, kafkaGo}},
	{name: "group, a second member, cooperative", load: secondMember, settings: "strategy=cooperative", libraries: onlyLibrdkafka},
	{name: "group, a second member, new protocol", load: secondMember, settings: "strategy=consumer", libraries: onlyLibrdkafka},
	{name: "group, restart", load: restart, settings: "strategy=eager", libraries: []library{sarama}},
	{name: "group, restart of a static member", load: restart, settings: "strategy=eager instance=one", libraries: onlyLibrdkafka},
	{name: "group, restart of a static member, new protocol", load: restart, settings: "strategy=consumer instance=one", libraries: onlyLibrdkafka},
}

var tlsRows = []tunedRow{
	{name: "tls, backlog, min 1 MiB", load: backlog{}, settings: minimum(mib) + partitionLimit(mib), libraries: allLibraries, tls: true},
	{name: "tls, backlog, small limit and socket buffer", load: backlog{}, settings: partitionLimit(32*kib) + "receive.buffer.bytes=8192", tls: true},
	{name: "tls, delivery, min 10 KB, a burst", load: burst, settings: minimum(10_000), libraries: twoLibraries, tls: true},
	{name: "tls, produce", load: writing{}, libraries: otherLibraries, tls: true},
	{name: "tls, each record awaited", load: writing{verb: "write-each", n: 100, size: 20_000}, tls: true, awaitsFlushes: true},
	{name: "tls, short-lived producers", load: writing{verb: "write-and-close", n: 5}, tls: true},
}

var quotaRows = []tunedRow{
	{name: "quota, produce above it", load: withQuota{"producer_byte_rate", 1_000_000, writing{n: 800, size: 4000}}},
	{name: "quota, produce within it", load: withQuota{"producer_byte_rate", 5_000_000, writing{}}},
	{name: "quota, fetch above it", load: withQuota{"consumer_byte_rate", 2_500_000, backlog{}}},
	{name: "quota, fetch within it, min 1 MiB", load: withQuota{"consumer_byte_rate", 10_000_000, backlog{}}, settings: minimum(mib)},
	{name: "quota, a hundredth of a thread", load: withQuota{"request_percentage", 1, eachRecord}, awaitsFlushes: true},
}

var adminRows = []tunedRow{
	// The other two libraries spend seconds on timers of their own, and that of kafka-go is random.
	{name: "admin, a topic and a group", load: administration{}, libraries: []library{javaClient, librdkafka, sarama}},
	{name: "admin, groups one by one", load: reading{verb: "admin-groups", n: 50}, awaitsFlushes: true},
	{name: "admin, topics one by one", load: reading{verb: "admin-topics", n: 10}, awaitsFlushes: true},
	{name: "admin, 100 topics at once", load: reading{verb: "admin-topics"}, settings: "together=100"},
}

var tieredRows = []tunedRow{
	{name: "backlog, defaults", load: backlog{tiered: true}, libraries: allLibraries},
	{name: "backlog, min 1 MiB", load: backlog{tiered: true}, settings: minimum(mib), libraries: twoLibraries},
	{name: "backlog, min above the partition's limit", load: backlog{tiered: true}, settings: minimum(2 * mib)},
	{name: "backlog, partition's limit of 64 KiB", load: backlog{tiered: true}, settings: partitionLimit(64 * kib)},
	{name: "backlog, wait 0", load: backlog{tiered: true}, settings: "fetch.max.wait.ms=0"},
	{name: "backlog, min 1 MiB, 4 partitions reach the limit", load: backlog{tiered: true, partitions: 4, records: 4000}, settings: minimum(mib) + "fetch.max.bytes=1048576"},
	{name: "backlog, min 100 KB, 1 of 10 partitions", load: backlog{tiered: true, partitions: 10, idle: 9}, settings: minimum(100_000)},
	{name: "backlog, min 100 KB, half aborted", load: backlog{tiered: true, halfAborted: true}, settings: minimum(100_000) + committed, libraries: twoLibraries},
	{name: "position, seeks", load: reading{verb: "seek", n: 30, content: content{tiered: true}}, settings: partitionLimit(16 * kib)},
	{name: "position, times", load: reading{verb: "times", n: 30, content: content{tiered: true}}},
	{name: "share, backlog, min 1 MiB", load: backlog{tiered: true}, settings: minimum(mib), libraries: onlyShare},
	{name: "delivery, min 10 KB, a burst", load: delivery{size: 50_000, configs: "remote.storage.enable=true"}, settings: minimum(10_000)},
}

var replicatedRows = []tunedRow{
	{name: "delivery, defaults", load: delivery{}},
	{name: "delivery, min 10 KB, a burst with acks 1", load: delivery{size: 50_000, acks: "1"}, settings: minimum(10_000)},
	{name: "delivery, min 10 KB, a transaction", load: oneCommit, settings: minimum(10_000) + committed},
	{name: "position, a commit for each record", load: reading{verb: "commit", n: 50}, settings: "max.poll.records=1", awaitsFlushes: true},
	{name: "share, backlog", load: backlog{}, libraries: onlyShare},
	{name: "produce, defaults", load: writing{partitions: 6}, libraries: allLibraries},
	{name: "produce, one in flight", load: writing{}, settings: oneInFlight, awaitsFlushes: true},
	{name: "produce, each record awaited", load: eachRecord, awaitsFlushes: true},
	{name: "produce, first records of 20 new partitions", load: writing{verb: "write-new-topic", n: 20, partitions: 20, byClient: true}},
	{name: "group, join", load: reading{verb: "join", content: oneRecord}},
	{name: "group, a second member, new protocol", load: secondMember, settings: "strategy=consumer", libraries: onlyLibrdkafka},
	{name: "admin, topics one by one", load: reading{verb: "admin-topics", n: 5}, awaitsFlushes: true},
	{name: "new replica, until it is in sync", load: newReplica{leader: 1, follower: 2, untilInSync: true}},
}

var rackRows = []tunedRow{
	{name: "rack, backlog, min 1 MiB", load: backlog{}, settings: fromRack + minimum(mib), libraries: withRacks},
	{name: "rack, delivery", load: delivery{}, settings: fromRack, libraries: twoLibraries},
	{name: "rack, delivery, min 10 KB, a burst with acks 1", load: delivery{size: 50_000, acks: "1"}, settings: fromRack + minimum(10_000)},
	{name: "rack, delivery, min 10 KB, a transaction", load: oneCommit, settings: fromRack + minimum(10_000) + committed},
	{name: "rack, requests, min 100 KB", load: trickle{verb: "fetches", records: 1000}, settings: fromRack + minimum(100_000), unit: report.Fetches},
}

var followerRows = []tunedRow{
	{name: "min 1 MiB, new replica", load: newReplica{leader: 3, follower: patientFollower}},
	{name: "min 1 MiB, new replica, small segments", load: newReplica{leader: 3, follower: patientFollower, configs: "segment.bytes=1048576"}},
	{name: "min 1 MiB, new replica, until it is in sync", load: newReplica{leader: 3, follower: patientFollower, untilInSync: true}},
	{name: "min 1 MiB, one record", load: delivery{replicas: []int32{3, patientFollower}}},
	{name: "min 1 MiB, a burst of 5 MB", load: delivery{records: 500, size: 10_000, acks: "1", replicas: []int32{3, patientFollower}}},
	{name: "small limits, new replica of 8 partitions", load: newReplica{leader: 3, follower: narrowFollower, partitions: 8}},
	{name: "small limits, a burst of 50 KB", load: delivery{size: 50_000, replicas: []int32{3, narrowFollower}}},
	{name: "small limits, a record above them", load: delivery{size: 900_000, replicas: []int32{3, narrowFollower}}},
	{name: "4 fetchers, new replica of 8 partitions", load: newReplica{leader: 2, follower: eagerFollower, partitions: 8}},
	{name: "4 fetchers, a long wait, one record", load: delivery{partitions: 8, replicas: []int32{2, eagerFollower}}},
}
