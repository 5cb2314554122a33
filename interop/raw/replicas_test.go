//go:build interop && unix

// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"errors"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/interop/fixture"
)

// The topics of the comparison on three brokers. Each has one partition.
const (
	everywhere = "everywhere" // on brokers 1, 2 and 3; min.insync.replicas=2
	strict     = "strict"     // the same with min.insync.replicas=3
	pair       = "pair"       // on 1 and 2
	third      = "third"      // on 3 and 1
	lonely     = "lonely"     // on 3
)

var replicatedTopics = []string{everywhere, strict, pair, third, lonely}

// Requests whose responses depend on replicas get the same from three brokers of Kafka and of
// Gregor: at leaders, followers and other brokers, while all run, one hangs, and one is stopped.
func TestRawRequestsOnThreeBrokers(t *testing.T) {
	fixture.LongFormOnly(t)
	c := startClusters(t)
	c.createTopics()
	c.compareHealthy()
	c.compareWithHangingBroker()
	c.compareWithStoppedBroker()
	c.compareAfterElection()
	t.Logf("%d requests", c.requests)
}

func (c *clusters) compareHealthy() {
	c.phase = "all brokers run"
	for range 5 {
		for _, topic := range replicatedTopics {
			c.atEach(produce(topic, -1, 5000))
		}
	}
	c.compareReads(1, 2, 3)
	for _, offset := range []int64{4, 2, 11} {
		for _, topic := range replicatedTopics {
			c.atEach(deleteRecords(topic, offset, 5000))
		}
	}
	// The response has waited for the followers, so theirs must not be repeated until they agree.
	c.at(1, deleteRecords(everywhere, 5, 5000))
	c.wantStart(2, everywhere, 5)
	c.wantStart(3, everywhere, 5)
	c.at(1, deleteRecords(pair, -1, 5000))
	c.compareReads(1, 2, 3)
	c.at(1, elect(preferredElection))
	c.at(1, elect(uncleanElection))
	c.at(1, createWithFactor(4))
	c.at(1, reassign(pair, 1, 4))
}

func (c *clusters) compareWithHangingBroker() {
	c.phase = "broker 3 hangs"
	c.signal(3, syscall.SIGSTOP)
	c.at(1, produce(everywhere, -1, 300))
	c.at(1, produce(everywhere, 1, 300))
	c.at(1, produce(pair, -1, 5000))
	c.at(1, listOffsets(everywhere, -1, logEnd, -1))
	c.at(1, fetch(everywhere, 8, -1))
	c.at(1, deleteRecords(everywhere, 6, 500))
	c.at(1, deleteRecords(everywhere, 12, 300))
	c.at(1, deleteRecords(everywhere, 3, 300))
	c.at(1, listOffsets(everywhere, -1, logStart, -1))
	c.signal(3, syscall.SIGCONT)
	c.phase = "broker 3 has resumed"
	c.at(1, produce(everywhere, -1, 9000))
	c.at(1, deleteRecords(everywhere, 6, 9000))
	c.compareReads(1, 2, 3)
}

func (c *clusters) compareWithStoppedBroker() {
	c.phase = "broker 3 is stopped"
	c.signal(3, syscall.SIGTERM)
	c.awaitBrokers(2)
	c.compareReads(1, 2)
	for _, topic := range replicatedTopics {
		c.at(1, produce(topic, -1, 5000))
		if topic != strict {
			c.at(1, deleteRecords(topic, 8, 5000))
		}
	}
	c.deleteWithoutElectableReplica()
	c.at(1, produce(strict, 1, 5000))
	c.compareReads(1, 2)
	c.at(1, elect(preferredElection))
	c.at(1, elect(uncleanElection))
	c.at(1, createWithFactor(4))
	c.at(1, reassign(pair, 1, 3))
	c.at(1, listReassignments)
	c.at(1, reassign(pair))
	c.at(1, listReassignments)
}

// Differs from Kafka: the stopped replica could be elected with the deleted records, so Gregor does not report success.
func (c *clusters) deleteWithoutElectableReplica() {
	for s, want := range map[*Server]int16{c.kafka[0]: 0, c.gregor[0]: kerr.RequestTimedOut.Code} {
		a := s.ask(frameOf(deleteRecords(strict, 8, 5000)(s.Broker)))
		resp, ok := a.resp.(*kmsg.DeleteRecordsResponse)
		if !ok {
			c.t.Fatalf("%s: DeleteRecords: %s", s.Name, a.outcome())
		}
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != want {
			c.t.Errorf("%s: DeleteRecords of %s has the error code %d, want %d", c.phase, s.Name, got, want)
		}
	}
}

func (c *clusters) compareAfterElection() {
	c.phase = "broker 2 leads"
	c.at(1, reassign(everywhere, 2, 1, 3))
	c.at(1, elect(preferredElection))
	for _, servers := range [][]*Server{c.kafka, c.gregor} {
		if err := servers[1].until(listOffsets(everywhere, -1, logEnd, -1)(servers[1].Broker)); err != nil {
			c.t.Fatal(err)
		}
	}
	c.at(2, produce(everywhere, -1, 5000))
	c.at(1, produce(everywhere, -1, 5000))
	c.wantStart(2, everywhere, 8)
	c.compareReads(1, 2)
}

// compareReads sends all requests that change nothing to each of the brokers.
func (c *clusters) compareReads(ids ...int) {
	for _, id := range ids {
		c.at(id, metadata)
		c.at(id, describeTopicPartitions)
		c.at(id, describeCluster)
		c.at(id, describeLogDirs)
		for _, topic := range replicatedTopics {
			c.at(id, describeProducers(topic))
			for _, epoch := range []int32{-1, 0, 1, 9} {
				c.at(id, epochEnd(topic, epoch))
				c.at(id, fetch(topic, 8, epoch))
				c.at(id, listOffsets(topic, -1, logEnd, epoch))
			}
			c.at(id, fetch(topic, 0, -1))
			c.at(id, fetch(topic, 11, -1))
			c.at(id, fetch(topic, 99, -1))
			for _, replica := range []int32{-1, debugReplica} {
				for _, timestamp := range []int64{logStart, logEnd, batchTime} {
					c.at(id, listOffsets(topic, replica, timestamp, -1))
				}
			}
		}
	}
}

// clusters are three brokers of each program, by id less one.
type clusters struct {
	t             *testing.T
	kafka, gregor []*Server
	ids           *comparison
	phase         string
	requests      int
}

func startClusters(t *testing.T) *clusters {
	t.Helper()
	c := &clusters{t: t, ids: newComparison()}
	c.kafka = startThree(t, kafkaProgram(tool(t, "java", "libs")))
	c.gregor = startThree(t, gregorProgram(tool(t, "gregor")))
	c.awaitBrokers(3)
	return c
}

func startThree(t *testing.T, p program) []*Server {
	t.Helper()
	dir, controller := t.TempDir(), fixture.FreeAddr(t)
	servers, errs := make([]*Server, 3), make([]error, 3)
	var wg sync.WaitGroup
	for i := range servers {
		wg.Go(func() {
			// A broker that hangs must stay registered and in sync, and no leader may change by itself.
			servers[i], errs[i] = p.start(dir, i+1, controller, "broker.session.timeout.ms=60000",
				"replica.lag.time.max.ms=120000", "auto.leader.rebalance.enable=false", "initial.broker.registration.timeout.ms=300000")
			if errs[i] == nil {
				t.Cleanup(servers[i].Stop)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return servers
}

// awaitBrokers waits until the first n brokers of both clusters know of n brokers.
func (c *clusters) awaitBrokers(n int) {
	for i := range n {
		if err := errors.Join(c.kafka[i].awaitBrokers(n, 5*time.Minute), c.gregor[i].awaitBrokers(n, time.Minute)); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *clusters) signal(id int, signal syscall.Signal) {
	if err := errors.Join(c.kafka[id-1].node.Signal(signal), c.gregor[id-1].node.Signal(signal)); err != nil {
		c.t.Fatal(err)
	}
}

func (c *clusters) createTopics() {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 7, 30_000
	create.Topics = []kmsg.CreateTopicsRequestTopic{
		assigned(everywhere, "2", 1, 2, 3), assigned(strict, "3", 1, 2, 3),
		assigned(pair, "1", 1, 2), assigned(third, "1", 3, 1), assigned(lonely, "1", 3),
	}
	for _, servers := range [][]*Server{c.kafka, c.gregor} {
		a := servers[0].ask(frameOf(create))
		resp, ok := a.resp.(*kmsg.CreateTopicsResponse)
		if !ok {
			c.t.Fatalf("%s: CreateTopics: %s", servers[0].Name, a.outcome())
		}
		for i, topic := range resp.Topics {
			if topic.ErrorCode != 0 {
				c.t.Fatalf("%s: topic %d of CreateTopics: error %d", servers[0].Name, i, topic.ErrorCode)
			}
			for _, s := range servers {
				s.topicIDs[topic.Topic], s.topicNames[topic.TopicID] = topic.TopicID, topic.Topic
			}
		}
		for _, topic := range create.Topics {
			for _, id := range topic.ReplicaAssignment[0].Replicas {
				s := servers[id-1]
				if err := s.until(listOffsets(topic.Topic, debugReplica, logEnd, -1)(s.Broker)); err != nil {
					c.t.Fatal(err)
				}
			}
		}
	}
}

// at sends a request to the broker with an id in both clusters, and compares the responses.
func (c *clusters) at(id int, request request) {
	c.requests++
	r := Run{Kafka: c.kafka[id-1].Broker, Gregor: c.gregor[id-1].Broker, ids: c.ids}
	r.Differ = func(d Difference) { c.t.Errorf("%s, at broker %d: %v", c.phase, id, d) }
	r.both(func(b *Broker) frame { return frameOf(request(b)) })
}

func (c *clusters) atEach(request request) {
	for id := 1; id <= 3; id++ {
		c.at(id, request)
	}
}

// wantStart checks the log start offset of a replica in both clusters, with a single request.
func (c *clusters) wantStart(id int, topic string, want int64) {
	for _, s := range []*Server{c.kafka[id-1], c.gregor[id-1]} {
		a := s.ask(frameOf(listOffsets(topic, debugReplica, logStart, -1)(s.Broker)))
		resp, ok := a.resp.(*kmsg.ListOffsetsResponse)
		if !ok {
			c.t.Fatalf("%s: ListOffsets: %s", s.Name, a.outcome())
		}
		if got := resp.Topics[0].Partitions[0].Offset; got != want {
			c.t.Errorf("%s: %s starts at %d on broker %d of %s, want %d", c.phase, topic, got, id, s.Name, want)
		}
	}
}
