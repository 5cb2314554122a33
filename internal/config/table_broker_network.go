// SPDX-License-Identifier: Apache-2.0

package config

// networkRows are those of listeners, connections and requests, in the order of their names.
var networkRows = []Property{
	{
		Name: "advertised.listeners", Type: List, Null: true, Importance: High,
		Valid: anyList(false),
		Doc:   "The addresses clients are told to connect to, when they differ from `listeners` (behind NAT, in containers). One entry for each listener name; a wildcard address such as 0.0.0.0 cannot be advertised.",
	},
	{
		Name: "client.quota.callback.class", Type: Class, Null: true, Importance: Low,
		Valid: builtinClass("", "QuotaCallback"),
		Doc:   "In Kafka, a Java class that decides on client quotas. Here that is the Go interface `broker.QuotaCallback`.",
	},
	{
		Name: "connections.max.idle.ms", Type: Long, Default: "600000", Importance: Medium,
		Doc: "A connection on which nothing happened for this long is closed. Negative: never.",
	},
	{
		Name: "delete.records.purgatory.purge.interval.requests", Type: Int, Default: "1", Importance: Medium, Standing: NoEffect,
		Doc: "Tuning of Kafka's purgatory for DeleteRecords.",
	},
	{
		Name: "fetch.max.bytes", Type: Int, Default: "57671680", Importance: Medium,
		Valid: atLeast(1024),
		Doc:   "Most bytes one Fetch answers, whatever the client asks; a first batch larger than this is still sent.",
	},
	{
		Name: "fetch.purgatory.purge.interval.requests", Type: Int, Default: "1000", Importance: Medium, Standing: NoEffect,
		Doc: "Tuning of Kafka's purgatory for Fetch.",
	},
	{
		Name: "inter.broker.listener.name", Type: String, Null: true, Importance: Medium,
		Doc: "The listener that brokers use among themselves. Not set, it is the one that is named like `security.inter.broker.protocol`, or the only one there is.",
	},
	{
		Name: "listener.security.protocol.map", Type: String, Default: "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", Importance: Low, Mode: PerBroker,
		Doc: "Which security protocol each listener name speaks, as `name:protocol` entries.",
	},
	{
		Name: "listeners", Type: List, Default: "PLAINTEXT://:9092", Importance: High, Mode: PerBroker,
		Valid: anyList(false),
		Doc:   "The addresses to listen on, as `name://host:port`. An empty host or 0.0.0.0 means all interfaces; port 0 takes a free port.",
	},
	{
		Name: "max.connection.creation.rate", Type: Int, Default: "2147483647", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "New connections a second this broker accepts; more wait. May be set for one listener.",
	},
	{
		Name: "max.connections", Type: Int, Default: "2147483647", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "Connections this broker serves at a time. May be set for one listener.",
	},
	{
		Name: "max.connections.per.ip", Type: Int, Default: "2147483647", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "Connections from one address at a time; more are closed.",
	},
	{
		Name: "max.connections.per.ip.overrides", Type: String, Default: "", Importance: Medium, Mode: ClusterWide,
		Doc: "Other limits for some clients, as `address:limit` or `host:limit` entries. Host names are looked up at the start and when this setting changes.",
	},
	{
		Name: "max.incremental.fetch.session.cache.slots", Type: Int, Default: "1000", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Incremental fetch sessions kept at a time.",
	},
	{
		Name: "max.request.partition.size.limit", Type: Int, Default: "2000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Most partitions that one DescribeTopicPartitions answers.",
	},
	{
		Name: "num.io.threads", Type: Int, Default: "8", Importance: High, Mode: ClusterWide, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Threads of Kafka's request handlers; Gregor serves each connection from its own goroutine.",
	},
	{
		Name: "num.network.threads", Type: Int, Default: "3", Importance: High, Mode: ClusterWide, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Threads of Kafka's network layer; Gregor leaves sockets to the Go runtime.",
	},
	{
		Name: "producer.purgatory.purge.interval.requests", Type: Int, Default: "1000", Importance: Medium, Standing: NoEffect,
		Doc: "Tuning of Kafka's purgatory for Produce.",
	},
	{
		Name: "queued.max.request.bytes", Type: Long, Default: "-1", Importance: Medium,
		Doc: "Bytes of requests held in memory at a time; beyond it no more are read. -1: 7.5 % of the memory limit (`gregor.memory.bytes`).",
	},
	{
		Name: "queued.max.requests", Type: Int, Default: "500", Importance: High, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Length of Kafka's request queue; Gregor has none, each connection's requests wait in its socket.",
	},
	{
		Name: "quota.window.num", Type: Int, Default: "11", Importance: Low,
		Valid: atLeast(1),
		Doc:   "Number of samples over which the usage of clients is measured, for their quotas.",
	},
	{
		Name: "quota.window.size.seconds", Type: Int, Default: "1", Importance: Low,
		Valid: atLeast(1),
		Doc:   "Length of one such sample. It also bounds the wait for quotas of request time and connections.",
	},
	{
		Name: "request.timeout.ms", Type: Int, Default: "30000", Importance: High,
		Doc: "How long this broker waits for an answer of another.",
	},
	{
		Name: "socket.connection.setup.timeout.max.ms", Type: Long, Default: "30000", Importance: Medium, Standing: NoEffect,
		Doc: "Longest time a connection of Kafka to another node may take to be made, after failures.",
	},
	{
		Name: "socket.connection.setup.timeout.ms", Type: Long, Default: "10000", Importance: Medium, Standing: NoEffect,
		Doc: "Time a connection of Kafka to another node may take to be made; in Gregor it is part of the time for the request.",
	},
	{
		Name: "socket.listen.backlog.size", Type: Int, Default: "50", Importance: Medium, Standing: NoEffect,
		Valid: atLeast(1),
		Doc:   "Length of the queue of connections to accept; the operating system's own limit is used.",
	},
	{
		Name: "socket.receive.buffer.bytes", Type: Int, Default: "102400", Importance: High,
		Doc: "Receive buffer of clients' sockets. -1: the operating system's choice.",
	},
	{
		Name: "socket.request.max.bytes", Type: Int, Default: "104857600", Importance: High,
		Valid: atLeast(1),
		Doc:   "Largest request; a connection that sends more is closed. Controller listeners take at least 8 MiB, which the metadata log needs. Controllers that have no listener of their own need a value of at least that size.",
	},
	{
		Name: "socket.send.buffer.bytes", Type: Int, Default: "102400", Importance: High,
		Doc: "Send buffer of clients' sockets. -1: the operating system's choice.",
	},
	{
		Name: "telemetry.max.bytes", Type: Int, Default: "1048576", Importance: Low,
		Valid: atLeast(1),
		Doc:   "Largest report of client metrics accepted.",
	},
}
