// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/config"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/drawn"
)

// drawSettings adds drawn properties to the properties that the test has chosen.
func (c *Cluster) drawSettings() {
	c.examples = drawn.New(c.cfg.Seed, drawn.Options{
		// All simulated nodes share the memory limit of their process.
		Fixed: slices.Concat(c.properties(), c.cfg.Overrides, []string{config.MemoryProperty}),
		// A test with a store decides itself when segments roll and leave the disk.
		KeepExpiry: c.store != nil,
	})
	properties := c.examples.Properties()
	c.cfg.Overrides = slices.Concat(properties, c.cfg.Overrides)
	c.Note("drawn settings: %v", properties)
}

// keepChangingSettings changes settings of brokers and topics every few seconds, until end is called.
// It has its own goroutine, because a request that waits for a controller must not delay the faults.
func (c *Cluster) keepChangingSettings() (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	random := rand.New(rand.NewPCG(c.cfg.Seed, 6))
	client := c.Client(kgo.RequestRetries(3))

	var changing sync.WaitGroup
	changing.Go(func() {
		for wait.Sleep(ctx, time.Duration(random.IntN(6000))*time.Millisecond) == nil {
			kind, name, change := c.drawChange(random)
			err := sendChange(ctx, client, change.Request(kind, name))
			c.Note("change %v %q: %v: %v", kind, name, change, err)
			if drawn.IsRefusal(err) {
				c.checks.report("valid settings are refused: " + err.Error())
			}
		}
	})
	return func() {
		cancel()
		changing.Wait()
		client.Close()
	}
}

func (c *Cluster) drawChange(random *rand.Rand) (kind kmsg.ConfigResourceType, name string, change drawn.Change) {
	topics := c.checks.userTopics()
	switch choice := random.IntN(3); {
	case choice == 0 && len(topics) > 0:
		return kmsg.ConfigResourceTypeTopic, topics[random.IntN(len(topics))], c.examples.TopicChange()
	case choice == 1:
		name = strconv.Itoa(1 + random.IntN(c.cfg.Nodes))
	}
	return kmsg.ConfigResourceTypeBroker, name, c.examples.BrokerChange()
}

func sendChange(ctx context.Context, client *kgo.Client, req *kmsg.IncrementalAlterConfigsRequest) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}

	result := resp.Resources[0]
	err = kerr.ErrorForCode(result.ErrorCode)
	if err != nil && result.ErrorMessage != nil {
		return fmt.Errorf("%s: %w", *result.ErrorMessage, err)
	}
	return err
}

// userTopics returns the sorted names of the workload's topics.
func (c *checks) userTopics() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for t := range c.newest.Topics() {
		if !internaltopic.Is(t.Name) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}
