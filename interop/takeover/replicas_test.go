//go:build interop

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// createOn creates a topic with one partition.
func (s *sample) createOn(topic string, replicas ...int32) {
	s.t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}
	resp := assert.Must(req.RequestWith(s.ctx, s.producer()))
	assert.Equal(s.t, "the error of creating "+topic, resp.Topics[0].ErrorCode, 0)
	s.topics = append(s.topics, topic)
}

func (s *sample) awaitPartition(topic, want string) {
	s.t.Helper()
	await.Match(s.t, func() string {
		topics, err := s.admin.ListTopics(s.ctx, topic)
		p := topics[topic].Partitions[0]
		return fmt.Sprint("leader ", p.Leader, " replicas ", p.Replicas, " ISR ", slices.Sorted(slices.Values(p.ISR)), err)
	}, want)
}

// segments returns the paths of a log's segments, in Kafka's directories or in a folder of them.
func (n *node) segments(folder, log string) []string {
	return assert.Must(filepath.Glob(filepath.Join(n.data(), "*", folder, log, "*.log")))
}

func (n *node) records(folder, log string) (all []byte) {
	for _, path := range n.segments(folder, log) {
		all = append(all, assert.Must(os.ReadFile(path))...)
	}
	return all
}

// diverge lets node 1 accept records that no follower gets, and kills it. Node 2 then accepts others at the same offsets.
func (s *sample) diverge() {
	s.createOn("split", 1, 2, 3)
	s.produce(s.producer(), "split", 0, 20, 10)
	alone := s.producer(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	s.produce(alone, "split", 0, 1, 10)
	signal := func(signal syscall.Signal) {
		for _, n := range s.nodes[1:] {
			fixture.Check(s.t, n.server.Signal(signal))
		}
	}

	// Each follower has at most one fetch under way, which gets at most 1 MiB.
	signal(syscall.SIGSTOP)
	s.produce(alone, "split", 0, 1500, 1000)
	s.nodes[0].server.Kill()
	signal(syscall.SIGCONT)

	s.awaitPartition("split", `leader [23] .* ISR \[2 3\]`)
	s.produce(s.producer(), "split", 0, 30, 10)
	if old, present := s.nodes[0].records("", "split-0"), s.nodes[1].records("", "split-0"); bytes.HasPrefix(present, old) {
		s.t.Fatal("the log of node 1 has not diverged")
	}
}

// changeWithoutTheFirstNode leaves node 1 with a lagging log and old metadata, and begins a reassignment that waits for it.
func (s *sample) changeWithoutTheFirstNode() {
	s.produce(s.producer(), "orders", 2, 100, 100)
	s.createOn("shortened", 2, 3)
	s.produce(s.producer(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(10_000)), "shortened", 0, 300, 1000)

	s.createOn("moving", 2)
	s.produce(s.producer(), "moving", 0, 100, 100)
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("moving", 0, []int32{1})
	fixture.Check(s.t, assert.Must(s.admin.AlterPartitionAssignments(s.ctx, move)).Error())
	s.awaitPartition("moving", `replicas \[1 2\] ISR \[2\]`)
}

func TestUnequalReplicasOfASecuredCluster(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	c := newCluster(t, source{release: "4.4", roles: []string{combined, combined, combined}, killed: true, secured: true})
	c.startKafka()
	s := fill(c)
	s.diverge()
	s.changeWithoutTheFirstNode()
	facts := s.stableFacts()

	wantOutput(t, "replacing one broker", c.run(c.nodes[0], "server", "-o", "gregor.kafka.takeover=true"), 1,
		"of Kafka answers at "+c.nodes[1].secureAddr, "of Kafka answers at "+c.nodes[2].controllerAddr)
	c.kill()
	fixture.Check(t, os.Truncate(c.nodes[1].segments("", "shortened-0")[0], 150_000))
	checksums := c.checksums()

	c.startGregor()
	s.awaitPartition("moving", `leader 1 replicas \[1\] ISR \[1\]`)
	s.wantFacts("after the takeover", facts)
	for _, log := range []string{"split-0", "orders-2", "shortened-0"} {
		want := c.nodes[2].records("", log)
		for _, n := range c.nodes {
			if isReplica := n.id != 1 || log != "shortened-0"; isReplica && !bytes.Equal(n.records("gregor.data", log), want) {
				t.Errorf("%s on node %d differs from Kafka's complete log", log, n.id)
			}
		}
	}
	wantText(t, "Kafka's files after the takeover", c.checksums(), checksums)
	s.finish(facts)
}

// finish also checks that the cluster survives a kill without Kafka's files.
func (s *sample) finish(facts string) {
	first := s.nodes[0]
	wantOutput(s.t, "doctor", fixture.Tool(s.t, "", fixture.Cache("gregor"), "doctor", "-b", s.seeds()), 0, "gregor takeover finish")
	for _, n := range s.nodes {
		s.run(n, "takeover", "finish", "--yes").Good(s.t)
	}
	s.kill()
	wantOutput(s.t, "going back", s.run(first, "takeover", "undo", "--yes"), 1, "no way back")
	assert.Equal(s.t, "Kafka's segments", first.segments("", "*"), nil)

	s.startGregor()
	s.wantFacts("after finishing", facts)
}

// The steps are those of the guide.
func TestATakeoverWithoutALostNode(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	c := newCluster(t, source{release: "3.9", roles: []string{combined, combined, combined}, killed: true})
	c.startKafka()
	s := fill(c)
	facts := s.stableFacts()
	c.kill()

	c.nodes = c.nodes[:2]
	c.launchGregor("-o", "gregor.kafka.takeover.lost.controllers=3")
	s.awaitPartition("orders", `leader -1 replicas \[\d \d \d\]`)
	await.Until(t, "the unclean election gives all partitions a leader", func() (bool, string) {
		r := fixture.Tool(t, "", fixture.Cache("gregor"), "kafka-leader-election", "--bootstrap-server", c.seeds(),
			"--election-type", "unclean", "--all-topic-partitions")
		return r.Status == 0, r.Out + r.Errs
	})
	s.wantFacts("without the lost node", facts)
}
