// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// Version is the Kafka release whose tools these are; --version prints it.
const Version = client.KafkaVersion

// Env is what a tool may touch of the outside world.
type Env struct {
	In  io.Reader
	Out io.Writer
	Err io.Writer
	// Prompt is whether both ends are a terminal: kafka-console-producer then
	// prints its prompt.
	Prompt bool
	// Serve runs a broker until ctx ends; kafka-server-start calls it with the
	// file and the overrides that it was given. Nil where no server is linked.
	Serve func(ctx context.Context, file string, overrides []string) error
	// RunWorker runs a Kafka Connect worker until ctx ends. Nil where none is linked.
	RunWorker func(ctx context.Context, w ConnectWorker) error
	// RunMirrorMaker runs the flows of a file into some clusters, or into all, until ctx ends. Nil where none is linked.
	RunMirrorMaker func(ctx context.Context, file string, clusters []string) error
	// Self is the path of the running program, for -daemon.
	Self string
}

func (e *Env) printf(format string, args ...any) { fmt.Fprintf(e.Out, format, args...) }
func (e *Env) println(line string)               { fmt.Fprintln(e.Out, line) }
func (e *Env) warnf(format string, args ...any)  { fmt.Fprintf(e.Err, format+"\n", args...) }

// Tool is one of Kafka's commands.
type Tool struct {
	// Name is the script's name without .sh, such as kafka-topics.
	Name string
	// About is one line for lists.
	About string
	// Run executes the tool; its error says the exit status (see exit).
	Run func(ctx context.Context, e *Env, args []string) error
}

// Tools lists every tool, in the order of the quickstart and then by name.
func Tools() []Tool {
	return []Tool{
		{"kafka-storage", "prepare and inspect a node's log directories", runStorage},
		{"kafka-server-start", "run a broker from a server.properties file", runServerStart},
		{"kafka-server-stop", "ask brokers on this machine to stop", runServerStop},
		{"kafka-topics", "create, list, describe, alter and delete topics", runTopics},
		{"kafka-console-producer", "send lines of standard input as records", runConsoleProducer},
		{"kafka-console-consumer", "print records of topics", asMember(runConsoleConsumer)},
		{"connect-standalone", "run connectors from files in one Kafka Connect worker", runConnectStandalone},
		{"connect-distributed", "run a Kafka Connect worker as a member of a group", runConnectDistributed},
		{"connect-mirror-maker", "copy topics and the offsets of groups between clusters (MirrorMaker 2)", runMirrorMaker},
		{"kafka-consumer-groups", "list, describe, reset and delete consumer groups", runConsumerGroups},
		{"kafka-share-groups", "list, describe, reset and delete share groups", runShareGroups},
		{"kafka-console-share-consumer", "print records of a topic as a member of a share group", asMember(runConsoleShareConsumer)},
		{"kafka-groups", "list groups of all types", runGroups},
		{"kafka-configs", "show and change configurations", runConfigs},
		{"kafka-acls", "show and change who may do what", runACLs},
		{"kafka-delegation-tokens", "create, renew, expire and describe delegation tokens", runDelegationTokens},
		{"kafka-get-offsets", "print offsets of partitions", runGetOffsets},
		{"kafka-delete-records", "delete the oldest records of partitions", runDeleteRecords},
		{"kafka-reassign-partitions", "move replicas between brokers and directories", runReassign},
		{"kafka-leader-election", "elect the preferred leaders, or any where there is none", runLeaderElection},
		{"kafka-replica-verification", "compare what the replicas of partitions hold", runReplicaVerification},
		{"kafka-log-dirs", "show what is in the brokers' log directories", runLogDirs},
		{"kafka-dump-log", "print the files of a log", runDumpLog},
		{"kafka-broker-api-versions", "show which requests brokers understand (deprecated: kafka-cluster api-versions)", runBrokerAPIVersions},
		{"kafka-cluster", "show a cluster's id, endpoints and API versions, and forget nodes that are gone", runCluster},
		{"kafka-features", "show and change feature levels", runFeatures},
		{"kafka-metadata-quorum", "show and change the quorum of controllers", runMetadataQuorum},
		{"kafka-streams-groups", "list, describe, reset and delete streams groups", runStreamsGroups},
		{"kafka-streams-application-reset", "reset the offsets of a Kafka Streams application and delete its internal topics", runStreamsReset},
		{"kafka-transactions", "show the transactions of producers, find those that hang, end them", runTransactions},
		{"kafka-client-metrics", "show and change client metrics subscriptions", runClientMetrics},
		{"kafka-producer-perf-test", "measure how fast records are produced", runProducerPerf},
		{"kafka-consumer-perf-test", "measure how fast records are consumed", asMember(runConsumerPerf)},
		{"kafka-share-consumer-perf-test", "measure how fast a share group consumes records", asMember(runShareConsumerPerf)},
		{"kafka-e2e-latency", "measure the time from sending to receiving", runLatency},
		{"kafka-verifiable-producer", "produce numbers and say as JSON what became of them", runVerifiableProducer},
		{"kafka-verifiable-consumer", "consume and say as JSON what happens", asMember(runVerifiableConsumer)},
		{"kafka-verifiable-share-consumer", "consume in a share group and say as JSON what happens", asMember(runVerifiableShareConsumer)},
	}
}

// Find returns the tool of that name, given with or without .sh or .bat.
func Find(name string) (Tool, bool) {
	name = strings.TrimSuffix(name, ".exe")
	name = strings.TrimSuffix(strings.TrimSuffix(name, ".sh"), ".bat")
	for _, t := range Tools() {
		if t.Name == name {
			return t, true
		}
	}
	return Tool{}, false
}

// Exec runs the tool and returns its exit status: after a signal Java's, 130 or
// 143, whatever else the tool says. Standard output is buffered by tools that
// print much; Exec flushes what they left.
func (t Tool) Exec(ctx context.Context, e *Env, args []string) int {
	status, _ := t.exec(ctx, e, args)
	return status
}

// ExecWhole is Exec for commands of our own: work that was not all done is a
// failure for them, also where Kafka's tool says so and ends with 0.
func (t Tool) ExecWhole(ctx context.Context, e *Env, args []string) int {
	status, partly := t.exec(ctx, e, args)
	if status == 0 && partly {
		return 1
	}
	return status
}

func (t Tool) exec(ctx context.Context, e *Env, args []string) (status int, partly bool) {
	err := t.Run(ctx, e, args)
	if b, ok := e.Out.(*bufio.Writer); ok {
		b.Flush()
	}
	quit := (*java.Exit)(nil)
	switch {
	case errors.As(err, &quit):
		if quit.Text != "" {
			fmt.Fprintln(e.Err, quit.Text)
		}
		if quit.Usage != nil {
			quit.Usage(e.Err)
		}
		status, partly = quit.Status, quit.Partly
	case err != nil:
		fmt.Fprintln(e.Err, err)
		status = 1
	}
	// Differs from Kafka: a server that was asked to stop, and did, ends with 0.
	if s := SignalStatus(ctx); s != 0 && t.Name != "kafka-server-start" {
		status = s
	}
	return status, partly
}
