//go:build interop

// SPDX-License-Identifier: Apache-2.0

package everyday

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/testing/assert"
)

// recipes are the short jobs that combine commands. Their numbers follow those of the forty jobs.
var recipes = []job{
	{name: "delete many topics", do: deleteManyTopics, follows: in("topics.md#Delete many topics")},
	{name: "find inactive groups", do: findInactiveGroups, alone: true, follows: in("groups.md#Find inactive groups")},
	{
		name: "find an offset and a partition", do: findOffsetAndPartition,
		follows: in("topics.md#Find the offset for a time", "topics.md#Find the partition of a key"),
	},
	{name: "save a topic", do: saveTopic, follows: in("copying-topics.md#Save a topic to a file")},
	{name: "replay dead letters", do: replayDeadLetters, follows: in("copying-topics.md#Replay a dead-letter topic")},
	{
		name: "change settings of topics", do: changeTopicSettings,
		follows: in("topics.md#Turn compaction on or off", "topics.md#Compress a topic", "topics.md#Choose min.insync.replicas"),
	},
	{name: "tidy up beside services", do: tidyUpBesideServices, consults: in(listing, "topics.md#Delete a topic")},
	{name: "reach the services of a profile", do: reachServicesOfProfile, consults: in("command-line.md#Save the addresses of the services")},
}

func deleteManyTopics(o *operator) {
	for _, topic := range []string{"test-a", "test-b", "no-test-c"} {
		o.create(topic, 1, nil)
	}
	o.repeat(o.find("topic list")+" && cat topics.txt", "^test-a$", "^test-b$")
	o.run("--dry-run").prints("would delete test-a", "would delete test-b").omits("no-test-c")
	o.wantPartitions("test-a", 1)

	o.run("delete <")
	o.wantPartitions("test-a", 0)
	o.wantPartitions("test-b", 0)
	o.wantPartitions("no-test-c", 1)
}

func findInactiveGroups(o *operator) {
	o.create(o.name("orders"), 1, nil)
	o.commit(o.name("billing"), o.name("orders"), 0)

	o.watch("group list", "^"+o.name("billing")+"$").omits("^billing$") // The application's group has a member.
}

func findOffsetAndPartition(o *operator) {
	o.create(o.name("orders"), 3, nil)
	o.produce(o.name("orders"), slices.Concat(aged(2*time.Hour, numbered("old", 6, 3)), numbered("new", 6, 3),
		[]record{{Partition: 2, Key: "ann", Value: "1"}, {Partition: 2, Key: "ann", Value: "2"}}))

	assert.Equal(o.t, "the first offset of the last hour", o.run("--from").lines(), []string{"2"})
	assert.Equal(o.t, "the partitions of the key", o.run("--key").lines(), []string{"2"})
}

func saveTopic(o *operator) {
	o.create(o.name("customers"), 3, settings{"retention.ms": "-1"})
	o.produce(o.name("customers"), aged(30*day, numbered("v", 12, 3)))

	o.run("gregor consume")
	o.run("topic create")
	o.run("gregor produce").omits("warning")
	assert.Equal(o.t, "the loaded records", describeRecords(o.read(o.name("clients"))), describeRecords(o.read(o.name("customers"))))
}

func replayDeadLetters(o *operator) {
	orders, failed := o.name("orders"), numbered("v", 12, 1)
	o.create(orders+".dlq", 1, nil)
	o.produce(orders+".dlq", failed)
	for i := range failed {
		failed[i].Partition = byKey
	}
	o.create(o.name("expected"), 6, nil)
	o.produce(o.name("expected"), failed)
	o.create(orders, 6, nil)

	o.run("--repartition").omits("warning")
	partitionsOf := func(topic string) map[string]int {
		partitions := map[string]int{}
		for _, r := range o.read(topic) {
			partitions[r.Key] = r.Partition
		}
		return partitions
	}
	o.wantRecords(orders, failed)
	assert.Equal(o.t, "the partitions of the keys", partitionsOf(orders), partitionsOf(o.name("expected")))
}

func changeTopicSettings(o *operator) {
	for _, topic := range []string{"customers", "clicks", "orders"} {
		o.create(o.name(topic), 1, nil)
	}

	o.run("--dry-run").says("are deleted")
	o.wantSettings(o.name("customers"), settings{})
	o.run("cleanup.policy")
	o.wantSettings(o.name("customers"), settings{"cleanup.policy": "compact"})

	o.run("compression.type")
	o.wantSettings(o.name("clicks"), settings{"compression.type": "zstd"})
	o.run("min.insync.replicas")
	o.wantSettings(o.name("orders"), settings{"min.insync.replicas": "2"})
}

// describeRecords returns all fields of the records, in an order that does not depend on the consumer.
func describeRecords(records []record) (lines []string) {
	for _, r := range records {
		lines = append(lines, fmt.Sprintf("%+v", r))
	}
	slices.Sort(lines)
	return lines
}
