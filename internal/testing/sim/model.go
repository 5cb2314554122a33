// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/wire"
	"gregor/internal/testing/sim/logload"
	"gregor/internal/testing/sim/vnet"
)

// modelCluster runs the workload of package logload. It implements logload.Cluster and logload.Simulation.
type modelCluster struct {
	*Cluster
	world    logload.World
	workload *logload.Workload
	// host is that of the workload's own connections.
	host *vnet.Host
	// hadPowerCut has the nodes whose small runs of a key index may be torn, because those are not synced.
	hadPowerCut map[int32]bool
	pauses      *readPauses // It is nil in a world without pauses.
}

// startModel starts the cluster of a world. It must be closed even after an error.
func startModel(world logload.World) (*modelCluster, error) {
	c := &modelCluster{world: world, workload: logload.New(world), hadPowerCut: map[int32]bool{}}
	cfg := Config{Seed: world.Seed, Nodes: world.Controllers, Plain: world.Brokers - world.Controllers, Replicas: world.Replicas}
	cfg.BootIDs = world.BootIDs
	cfg.KeyIndex.HashBits, cfg.KeyIndex.RunEntries = world.KeyHashBits, world.KeyRunEntries
	cfg.Overrides = append([]string{"log.dirs=" + strings.Join(c.Dirs(0), ",")}, world.Properties...)
	if world.Seed%3 == 0 {
		cfg.Overrides = append(cfg.Overrides, "gregor.journal.dir=/journal")
	}
	if cfg.Plain > 0 {
		cfg.Overrides = append(cfg.Overrides, "controller.quorum.voters=1@10.0.0.1:9093")
	}
	if world.Tiering {
		cfg.NewStore, cfg.Overrides = objstore.NewMemory, append(cfg.Overrides, "gregor.tier.url=/store")
	}
	if world.PauseOneIn > 0 {
		c.pauses = newReadPauses(world.Seed, world.PauseOneIn, world.MaxPause)
		cfg.WrapDisk = c.pauses.wrap
	}
	cfg.Around = func(node int32, h wire.Handler) wire.Handler { return newFollowerTap(c, node, h) }

	var err error
	c.Cluster, err = Start(cfg)
	c.host = c.net.Host("10.0.200.1")
	return c, err
}

// run runs the workload. No fault of it damages a disk, so a node that fails or reports damage or a gap is a violation too.
func (c *modelCluster) run() (logload.Counts, error) {
	counts, err := c.workload.Run(c)
	all := []error{err}
	for _, violation := range c.checks.violations() {
		all = append(all, errors.New(violation))
	}

	for _, m := range c.machines {
		for line := range strings.Lines(m.log.String()) {
			if c.hadPowerCut[m.id] && strings.Contains(line, "the run is damaged") {
				continue
			}
			if strings.Contains(line, "is damaged") || strings.Contains(line, "this replica lacks records") {
				all = append(all, fmt.Errorf("node %d reports damage: %s", m.id, line))
				break
			}
		}
		if err := m.failure.Load(); err != nil {
			all = append(all, fmt.Errorf("node %d has failed: %w", m.id, *err))
		}
	}
	return counts, errors.Join(all...)
}

func (c *modelCluster) Dial(ctx context.Context, node int32) (net.Conn, error) {
	return c.host.Dial(ctx, c.machines[node-1].addr())
}

func (c *modelCluster) Dirs(int32) []string { return []string{"/data", "/data2"}[:c.world.Dirs] }

func (c *modelCluster) Files(node int32) map[string]int64 { return c.machines[node-1].files() }

func (c *modelCluster) Down(node int32, how logload.Ending) {
	m := c.machines[node-1]
	switch how {
	case logload.Stop:
		m.stop()
	case logload.Kill:
		m.kill()
	case logload.PowerCut:
		m.crash()
		c.hadPowerCut[node] = true
	case logload.LostDisk:
		m.kill()
		m.mem = vfs.NewMem()
	}
}

func (c *modelCluster) Up(node int32) { c.machines[node-1].restart() }

func (c *modelCluster) EndPauses() {
	if c.pauses != nil {
		c.pauses.ended.Store(true)
	}
}

func (c *modelCluster) RemoveIndexes(node int32) {
	disk := c.machines[node-1].mem
	for _, root := range c.Dirs(node) {
		logs, _ := disk.List(root) // A node that was stopped early may have none.
		for _, log := range logs {
			files, _ := disk.List(path.Join(root, log.Name()))
			for _, f := range files {
				isIndex := slices.Contains([]string{segment.IndexSuffix, segment.TimeSuffix}, path.Ext(f.Name()))
				if isIndex && c.random.IntN(3) == 0 {
					_ = disk.Remove(path.Join(root, log.Name(), f.Name()))
				}
			}
		}
	}
}

func (c *modelCluster) Isolate(node int32) (heal func()) {
	one := c.machines[node-1 : node]
	_, heal = c.partition(one, c.others(one))
	return heal
}

// Disturb does not slow the disks: a segment is sealed under a mutex that its tail waits for, which would stop the bubble's clock.
func (c *modelCluster) Disturb() (end func()) {
	c.net.SetConditions(vnet.Conditions{MaxDelay: 20 * time.Millisecond, StallOneIn: 50, Stall: 200 * time.Millisecond})
	resets(c.Cluster)
	if c.store != nil {
		c.store.SetFaults(unreliableStore(c.random.Uint64()))
	}

	return func() {
		c.net.SetConditions(vnet.Normal())
		if c.store != nil {
			c.store.SetFaults(nil)
		}
	}
}

// unreliableStore makes requests take time, fail, or succeed without saying so.
func unreliableStore(seed uint64) func(objstore.Operation, string) objstore.Fault {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 0))
	return func(objstore.Operation, string) (fault objstore.Fault) {
		mu.Lock()
		defer mu.Unlock()
		fault.Delay = time.Duration(random.IntN(300)) * time.Millisecond
		if random.IntN(5) == 0 {
			fault.Err, fault.Applied = objstore.ErrBusy, random.IntN(2) == 0
		}
		return fault
	}
}

func (c *modelCluster) Uploaded(leader int32, topic string, partition int32) error {
	if leader < 0 {
		return errors.New("it has no leader")
	}
	n := c.machines[leader-1].running()
	if n == nil {
		return errors.New("its leader is down")
	}
	p := n.Partitions().Named(topic, partition)
	if p == nil || p.Log() == nil || p.Tiered() == nil {
		return errors.New("it is not tiered")
	}

	segments, err := p.Log().Segments()
	if err != nil {
		return err
	}
	// A segment is uploaded only when its transactions have ended.
	closed := int64(0)
	for _, s := range segments {
		if s.Base <= p.LastStable() {
			closed = s.Base
		}
	}
	if end := p.Tiered().End; end < closed && p.Log().Start() < closed {
		return fmt.Errorf("the store ends at offset %d, want %d", end, closed)
	}
	return nil
}
