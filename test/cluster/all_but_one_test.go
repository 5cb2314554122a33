// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/load"
)

// TestAllButOne stalls the disk of one of three brokers under load, cuts the power of all three, and starts that one first.
// It lacks acknowledged records, so it must not lead alone. With a second broker it must be served again, and nothing may be missing.
func TestAllButOne(t *testing.T) {
	t.Run("created with the setting", func(t *testing.T) { cutPowerDuringAStall(t, false) })
	t.Run("turned on under load and off during the stall", func(t *testing.T) { cutPowerDuringAStall(t, true) })
}

func cutPowerDuringAStall(t *testing.T, switches bool) {
	c := newCluster(t, 6)
	c.startSeparateControllers(3)
	var disks []*disk
	for _, n := range c.nodes {
		disks = append(disks, newDisk(n))
	}
	c.start()

	l := assert.Must(load.Start(load.Config{
		Client: c.client, Seed: seeds.Fresh(t), Topic: topic, Partitions: partitions, Replicas: 3, MinISR: 2, AllButOne: !switches,
		Producers: 3, Members: 2, Pause: 2 * time.Millisecond,
	}))
	defer l.Abandon()
	awaitMore(t, 2000, time.Minute, l.Acknowledged)
	c.awaitBrokers(3)
	if switches {
		c.setFlushReplicas(t, config.FlushAllButOne)
		awaitMore(t, 2000, time.Minute, l.Acknowledged)
	}

	// After six seconds the broker would give way, and the test would show nothing.
	thaws := []func(){disks[0].Hang()}
	awaitMore(t, 1000, 5*time.Second, l.Acknowledged)
	if switches {
		c.setFlushReplicas(t, config.FlushAll)
	}
	for _, n := range c.nodes {
		n.signal(syscall.SIGKILL)
	}
	thaws = append(thaws, disks[1].Hang(), disks[2].Hang())
	for i, n := range c.nodes {
		disks[i].CutPower(func() {
			thaws[i]()
			n.kill()
		})
	}

	c.nodes[0].start()
	c.expectNoLeaders(t, c.nodes[0])

	c.nodes[1].start()
	awaitMore(t, 1000, time.Minute, l.Acknowledged)
	c.nodes[2].start()
	c.awaitBrokers(3)
	l.Finish()
	for _, wrong := range l.Wrong() {
		t.Error(wrong)
	}

	c.awaitBrokers(3)
	for _, n := range c.nodes {
		n.stop()
	}
	c.compareReplicas(t, topic, partitions)
	t.Logf("%d records acknowledged", l.Acknowledged())
}

// setFlushReplicas changes the setting through the last broker, whose disk does not stall, and waits until that broker knows of it.
func (c *cluster) setFlushReplicas(t *testing.T, value string) {
	client := c.client()
	defer client.Close()
	broker := client.Broker(c.nodes[2].id)

	change := kmsg.NewPtrIncrementalAlterConfigsRequest()
	change.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: config.TopicFlushReplicas, Value: &value}},
	}}
	assert.NoError(t, kerr.ErrorForCode(assert.Must(change.RequestWith(t.Context(), broker)).Resources[0].ErrorCode))

	describe := kmsg.NewPtrDescribeConfigsRequest()
	describe.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{config.TopicFlushReplicas}},
	}
	await.Until(t, "the topic has gregor.flush.replicas="+value, func() (bool, string) {
		settings := assert.Must(describe.RequestWith(t.Context(), broker)).Resources[0].Configs
		return len(settings) == 1 && *settings[0].Value == value, fmt.Sprint(settings)
	})
}

// expectNoLeaders waits until a broker is the only one in service, and checks that no partition gets a leader afterwards.
func (c *cluster) expectNoLeaders(t *testing.T, n *node) {
	describe := func() (kadm.Metadata, error) {
		client := c.client(kgo.SeedBrokers(n.addr()))
		defer client.Close()
		return kadm.NewClient(client).Metadata(t.Context(), topic)
	}
	await.Until(t, "the broker is alone in service", func() (bool, string) {
		m, err := describe()
		return err == nil && slices.Equal(m.Brokers.NodeIDs(), []int32{int32(n.id)}), fmt.Sprint(m.Brokers, err)
	})

	for end := time.Now().Add(sessionExpiry); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		described := assert.Must(describe()).Topics[topic].Partitions
		assert.Equal(t, "the partitions", len(described), partitions)
		for _, p := range described {
			assert.Equal(t, fmt.Sprintf("the leader of partition %d while one broker runs", p.Partition), p.Leader, -1)
		}
	}
}

// startSeparateControllers starts the last nodes as controllers. The others are only brokers, and stay in c.nodes.
func (c *cluster) startSeparateControllers(count int) {
	brokers := len(c.nodes) - count
	controllers := slices.Clone(c.nodes[brokers:])
	c.nodes = c.nodes[:brokers]
	quorum := localgregor.Quorum{}
	for _, n := range controllers {
		quorum[n.id] = c.lab.addr(n.id) + ":9093"
	}
	c.settings = append(c.settings, quorum.Voters())

	for _, n := range c.nodes {
		n.settings = []string{"process.roles=broker", "listeners=PLAINTEXT://" + n.addr()}
	}
	for _, n := range controllers {
		n.settings = []string{"process.roles=controller", "listeners=CONTROLLER://" + quorum[n.id]}
		n.start()
		c.t.Cleanup(n.kill)
	}
}
