// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"context"
	"testing"

	"gregor/internal/testbroker"
)

// Cluster is a cluster of brokers that run inside a test. Each broker is also a controller.
//
//	c := brokertest.StartCluster(t, 3)
//	c.Topic("orders", 6)                 // three replicas, min.insync.replicas=2
//	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...))
//	...
//	leader := c.Leader("orders", 0)
//	leader.Kill()                        // or Pause, CutPower, Stop
//	c.Restart()                          // starts all brokers that are down
//	c.Await()                            // every replica is in sync again
type Cluster struct {
	fixture
	brokers []*Broker
}

// StartCluster starts a cluster of n brokers with the ids 1 to n, and waits until all brokers have
// joined. The brokers stop when the test ends.
func StartCluster(t testing.TB, n int, opts ...Option) *Cluster {
	t.Helper()
	if n < 1 {
		t.Fatal("brokertest: a cluster needs at least one broker")
	}
	c := &Cluster{fixture: start(t, n, opts)}
	for _, node := range c.core.Nodes() {
		c.brokers = append(c.brokers, &Broker{c.fixture, node})
	}
	return c
}

// Addrs returns the client addresses of all brokers as host:port, including brokers that are down.
func (c *Cluster) Addrs() []string { return c.core.Addrs() }

// Brokers returns all brokers in the order of their ids, including brokers that are down.
func (c *Cluster) Brokers() []*Broker { return c.brokers }

// Broker returns the broker with the given node.id. The ids begin at 1.
func (c *Cluster) Broker(id int32) *Broker { return c.brokers[id-1] }

// Restart starts all brokers that are down, and leaves running brokers alone. The brokers start at
// the same time, because a single broker may have to wait for a majority.
func (c *Cluster) Restart() {
	c.t.Helper()
	c.must(func(ctx context.Context) error { return c.core.StartNodes(ctx, c.core.Nodes()) })
}

// Topic creates a topic, and waits until every running broker knows the topic. The replication
// factor is the number of brokers, but at most 3. By default, min.insync.replicas is one less, but
// at least 1. configs are topic settings, given as key=value.
func (c *Cluster) Topic(name string, partitions int32, configs ...string) {
	c.t.Helper()
	topic := c.core.ReplicatedTopic(name, partitions, settingsOf(configs))
	c.must(func(ctx context.Context) error { return c.core.CreateTopic(ctx, topic) })
	c.must(func(ctx context.Context) error { return c.core.Await(ctx, name) })
}

// Leader waits until a running broker leads the partition, and returns that broker. The test fails
// if the wait exceeds 30 seconds.
func (c *Cluster) Leader(topic string, partition int32) *Broker {
	c.t.Helper()
	var leader *testbroker.Node
	c.must(func(ctx context.Context) (err error) {
		leader, err = c.core.Leader(ctx, topic, partition, (*testbroker.Node).Running)
		return err
	})
	return c.Broker(leader.ID())
}

// MoveLeader makes another broker the leader of the partition, and returns that broker. The new leader is to, or with nil
// the next replica that is in sync. A broker without a replica takes that of the old leader.
func (c *Cluster) MoveLeader(topic string, partition int32, to *Broker) *Broker {
	c.t.Helper()
	var target int32
	if to != nil {
		target = to.ID()
	}
	var leader *testbroker.Node
	c.must(func(ctx context.Context) (err error) {
		leader, err = c.core.MoveLeader(ctx, topic, partition, target)
		return err
	})
	return c.Broker(leader.ID())
}

// Await waits until the running brokers all see each other, every partition has a leader, and all
// replicas on running brokers are in sync. The test fails if the wait exceeds 30 seconds.
func (c *Cluster) Await() {
	c.t.Helper()
	c.must(func(ctx context.Context) error { return c.core.Await(ctx) })
}

// Pause holds back all network traffic of the broker until [Broker.Resume] is called, as if the
// broker's process were suspended. Connections stay open, but get no responses. Only a broker of a
// [Cluster] can be paused.
func (b *Broker) Pause() {
	b.t.Helper()
	b.check(b.node.Pause())
}

// Resume lets the broker's network traffic pass again after [Broker.Pause].
func (b *Broker) Resume() { b.node.Resume() }
