// SPDX-License-Identifier: Apache-2.0

// Package kafka implements Apache Kafka's command line tools. For example, `gregor kafka-topics` is
// kafka-topics.sh of Kafka 4.4, with the same flags, standard output and exit status, so that
// scripts keep working. Usage texts and explanations on standard error are in our own words.
//
// The tools speak the Kafka protocol through franz-go, as any client would, and so work against any
// broker. The exceptions work on a node's files or processes, such as kafka-storage, kafka-dump-log
// and kafka-server-start.
//
// A tool is a function from arguments to an exit status. It does its input and output through an
// Env, keeps no state between runs, and starts no goroutine that outlives it.
//
// Read tool.go first, which lists the tools. Then read connect.go, and topics.go as a typical tool.
//
// # Files
//
// A tool's main file is named after the tool, without "kafka-". Its other files begin with the same
// name: console_consumer.go and console_consumer_flags.go both belong to kafka-console-consumer.
//
//   - Shared by the tools: tool.go, connect.go, await_broker.go, jaas_file.go, input*.go,
//     closed_output.go, topic_filter.go, list_offsets.go, rate_limiter.go.
//   - Topics and settings: topics*.go, configs*.go, get_offsets.go, delete_records.go,
//     client_metrics.go.
//   - Groups: groups.go, consumer_groups*.go, share_groups*.go, streams_*.go.
//   - Producing and consuming: console_*.go, verifiable_*.go, transactions*.go.
//   - Benchmarks: producer_perf*.go, consumer_perf*.go, share_consumer_perf.go, e2e_latency.go.
//   - Replicas: reassign_partitions*.go, leader_election.go, log_dirs.go, replica_verification.go.
//   - The cluster: cluster*.go, features.go, metadata_quorum*.go, broker_api_versions.go.
//   - Security: acls*.go, delegation_tokens.go.
//   - Servers and their files: server_*.go, storage*.go, dump_log.go, repair_metadata.go,
//     connect_*.go.
//   - Documentation: reference.go prints the reference page, and missing_tools.go explains the
//     tools that Gregor does not have.
//
// Package java parses arguments and formats values as Java does, including the order of Java's hash
// maps, which shows in the output. Package dump prints the files of a log.
package kafka
