// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// This file turns gregor.flush.replicas=all-but-one on and off in the topics of the load.

// setFlushReplicas sends the change through one broker, so that it does not wait for a broker that is cut off. "" removes the setting.
func (c *Cluster) setFlushReplicas(ctx context.Context, client *kgo.Client, through int32, value string) error {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: config.TopicFlushReplicas, Value: &value}
	if value == "" {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, name := range c.checks.userTopics() {
		req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
		})
	}

	resp, err := req.RequestWith(ctx, client.Broker(int(through)))
	if err == nil {
		for _, r := range resp.Resources {
			err = errors.Join(err, kerr.ErrorForCode(r.ErrorCode))
		}
	}
	c.Note("gregor.flush.replicas=%q through node %d (%v)", value, through, err)
	return err
}

// keepSwitchingFlush changes the setting about once a second, whatever else happens, until end is called. The controller refuses
// to turn it on in some states.
func (c *Cluster) keepSwitchingFlush() (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	random := rand.New(rand.NewPCG(c.cfg.Seed, 7))
	client, brokers := c.Client(), c.brokers()
	values := []string{config.FlushAllButOne, config.FlushAllButOne, config.FlushAll, ""}

	var switching sync.WaitGroup
	switching.Go(func() {
		for wait.Sleep(ctx, time.Duration(random.IntN(2000))*time.Millisecond) == nil {
			request, endRequest := context.WithTimeout(ctx, time.Second)
			_ = c.setFlushReplicas(request, client, brokers[random.IntN(len(brokers))].id, values[random.IntN(len(values))]) // It is noted.
			endRequest()
		}
	})
	return func() {
		cancel()
		switching.Wait()
		client.Close()
	}
}

// keepMetadataFrom cuts a broker off from the controllers. It goes on leading with the metadata that it has, and clients reach it.
func (c *Cluster) keepMetadataFrom(m *machine) {
	c.Note("node %d gets no metadata", m.id)
	c.net.Part([]string{m.host.IP()}, ips(c.machines[:c.cfg.Nodes]))
}

func (s stallCase) setFlush(through *machine, value string) error {
	return s.operator(func(ctx context.Context, client *kgo.Client) error {
		return s.setFlushReplicas(ctx, client, through.id, value)
	})
}

// expectCommits checks half a second from now whether the partitions that a broker leads commit records.
func (s stallCase) expectCommits(want bool, leader *machine) error {
	led := s.partitionsWhere(func(p *meta.Partition) bool { return p.Leader == leader.id })
	committed := func() (sum int64) {
		for k := range led {
			sum += leader.running().Partitions().ByID(k.topic, k.index).HighWatermark()
		}
		return sum
	}

	time.Sleep(500 * time.Millisecond)
	before := committed()
	time.Sleep(500 * time.Millisecond)
	if n := committed() - before; len(led) == 0 || (n > 0) != want {
		return fmt.Errorf("node %d has committed %d records in its %d partitions; commits are wanted: %v", leader.id, n, len(led), want)
	}
	return nil
}
