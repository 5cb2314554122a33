//go:build interop

// SPDX-License-Identifier: Apache-2.0

// Package everyday does the forty most common jobs with the commands of the guide, on three secured
// nodes, and checks each result with librdkafka. An application writes and reads throughout.
//
// To do only job 26: interop/run everyday -v -run TestJobs/26
package everyday

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/guidecluster"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

type job struct {
	name string
	do   func(*operator)
	// follows has the sections of which the job must run every command, and consults those from which it takes some.
	follows, consults []string
	// alone marks a job that changes brokers, or judges the whole cluster. Such jobs run first, one at a time.
	alone bool
}

const (
	sending      = "produce-consume.md#"
	choosing     = "produce-consume.md#Choose records"
	looking      = "getting-started.md#Look at the cluster"
	listing      = "topics.md#See sizes and find unused topics"
	trimming     = "topics.md#Empty a topic or delete old records"
	growing      = "topics.md#Add partitions"
	copyingGroup = "offsets.md#Copy or rename a group"
	maintaining  = "cluster.md#Put a broker into maintenance"
)

func in(sections ...string) []string { return sections }

// jobs are numbered from 1.
var jobs = []job{
	{name: "create a topic", do: createTopic, follows: in("topics.md#Create a topic")},
	{name: "list and show topics", do: showTopics, consults: in(listing, looking)},
	{name: "send records", do: sendRecords, follows: in(sending)},
	{name: "read the last records", do: readLast, consults: in(choosing)},
	{name: "read a time range", do: readTimeRange, consults: in(choosing)},
	{name: "search by key or text", do: search, consults: in(choosing)},
	{name: "delete a key", do: deleteKey, follows: in("deleting-data.md#Delete a key from a compacted topic")},
	{name: "see the lag", do: seeLag, consults: in("groups.md#Inspect a group")},
	{name: "rewind a group", do: rewindGroup, follows: in("offsets.md#Rewind a group")},
	{name: "delete a group or offsets", do: deleteGroup, follows: in("groups.md#Why does a group lag?"), consults: in(copyingGroup)},
	{name: "check the health", do: checkHealth, alone: true, consults: in(looking, maintaining)},
	{name: "balance the leaders", do: balanceLeaders, alone: true, follows: in("scaling.md#Balance only the leaders")},
	{name: "set a quota", do: setQuota, consults: in("access-control.md#Quotas")},
	{name: "raise the size limit", do: raiseSizeLimit, follows: in("topics.md#Large messages")},
	{name: "change an address", do: changeAddress, alone: true, follows: in("cluster.md#Change a broker's address")},
	{name: "copy or rename a topic", do: copyTopic, follows: in("copying-topics.md#Copy a topic", "copying-topics.md#Rename a topic")},
	{name: "limit the size of a topic", do: limitSize, follows: in("topics.md#Limit a topic's size")},
	{name: "empty a topic", do: emptyTopic, follows: in(trimming)},
	{name: "delete a topic", do: deleteTopic, follows: in("topics.md#Delete a topic"), consults: in(growing)},
	{name: "change the retention", do: changeRetention, follows: in("topics.md#Change the retention")},
	{name: "undo a setting", do: undoSetting, follows: in("topics.md#Undo a setting")},
	{name: "count the records", do: countRecords, follows: in("topics.md#Count the records"), consults: in(listing)},
	{name: "find the controller", do: findController, alone: true, follows: in("cluster.md#Controllers")},
	{name: "read one offset", do: readOneOffset, follows: in("topics.md#Read one offset")},
	{
		name: "maintain a broker", do: maintainBroker, alone: true,
		follows: in(maintaining, "cluster.md#End the maintenance"), consults: in("scaling.md#Decommission a broker"),
	},
	{name: "add partitions", do: addPartitions, follows: in(growing)},
	{name: "reduce the partitions", do: reducePartitions, follows: in("copying-topics.md#Change the number of partitions")},
	{name: "see sizes", do: seeSizes, consults: in(listing, looking)},
	{name: "change the replicas", do: changeReplicas, alone: true, follows: in("scaling.md#Change the replication factor")},
	{
		name: "move throttle and cancel", do: moveTopic, alone: true,
		follows: in("scaling.md#Move a topic to other brokers", "scaling.md#Watch and throttle a move",
			"scaling.md#Cancel a move"),
	},
	{name: "skip one record", do: skipRecord, follows: in("offsets.md#Skip one bad record")},
	{name: "export and import offsets", do: exportOffsets, follows: in("offsets.md#Export and import offsets")},
	{name: "copy or rename a group", do: renameGroup, follows: in(copyingGroup)},
	{name: "change a log level", do: changeLogLevel, alone: true, follows: in("command-line.md#Change the log level")},
	{name: "empty a compacted topic", do: emptyCompactedTopic, follows: in("topics.md#Empty a compacted topic")},
	{name: "remove a stuck member", do: removeMember, follows: in("offsets.md#Remove a stuck member")},
	{name: "find the clients", do: findClients, follows: in("topics.md#Find a topic's producers and consumers")},
	{name: "find unused topics", do: findUnusedTopics, follows: in(listing)},
	{name: "find large records and hot keys", do: findOutliers, follows: in("topics.md#Find the largest records or a hot key")},
	{name: "see whether compaction runs", do: watchCompaction, follows: in("watching-topics.md#See whether compaction runs")},
}

// quickBroker shortens the brokers' waits, and changes none of their decisions.
var quickBroker = []string{
	"log.initial.task.delay.ms=0", "log.retention.check.interval.ms=1000", "log.segment.delete.delay.ms=500",
	"log.cleaner.backoff.ms=1000", "group.initial.rebalance.delay.ms=0",
	"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
}

func TestJobs(t *testing.T) {
	var cluster *guidecluster.Cluster
	process.SetUp(t, func() { cluster = guidecluster.Start(t, checkout, fixture.Cache("gregor"), quickBroker...) })
	cluster.Follow("Add an application")
	startApplication(t, filepath.Join(cluster.Dir, "billing.conf"))
	administrator := writeAdministratorsFile(t, cluster.Dir)

	for i, j := range slices.Concat(jobs, recipes, guardedJobs, recordJobs) {
		t.Run(fmt.Sprintf("%02d %s", i+1, j.name), func(t *testing.T) {
			if !j.alone {
				t.Parallel()
			}
			o := &operator{client: startClient(t, administrator), cluster: cluster, dir: t.TempDir(), suffix: fmt.Sprint(i + 1)}
			for _, section := range j.follows {
				o.untyped = append(o.untyped, commandsOf(section)...)
			}
			for _, section := range slices.Concat(j.follows, j.consults) {
				o.commands = append(o.commands, commandsOf(section)...)
			}

			j.do(o)
			for _, command := range o.untyped {
				t.Errorf("the job has not run this command of the guide: %s", command)
			}
		})
	}
}

// writeAdministratorsFile returns the path of a copy of billing.conf for the user admin.
func writeAdministratorsFile(t *testing.T, dir string) string {
	text := func(name string) string { return string(assert.Must(os.ReadFile(filepath.Join(dir, name)))) }
	asAdmin := strings.NewReplacer("username=billing", "username=admin", text("billing.password"), text("admin.password"))
	file := filepath.Join(dir, "admin.conf")
	assert.NoError(t, os.WriteFile(file, []byte(asAdmin.Replace(text("billing.conf"))), 0o600))
	return file
}

// startApplication keeps a producer and a consumer of the user billing running until all jobs have
// ended. Neither may get an error, and the consumer must receive every acknowledged record.
func startApplication(t *testing.T, settingsFile string) {
	c := startClient(t, settingsFile)
	c.startConsumer("reader", "billing", "orders", settings{"auto.offset.reset": "earliest"})
	c.startProducer("writer", "orders")

	t.Cleanup(func() {
		before := len(c.progress("writer").Values)
		awaitEqual(t, "the application still writes", func() bool { return len(c.progress("writer").Values) > before }, true)
		c.stop("writer")
		sent := c.progress("writer")
		assert.Equal(t, "the errors of the application's producer", sent.Errors, []string{})

		sent.Values = slices.Insert(sent.Values, 0, "hello") // The guide's page has sent that record.
		awaitEqual(t, "what the application has received", func() progress { return c.progress("reader") }, sent)
		t.Logf("the application has written and read %d records", len(sent.Values))
	})
}
