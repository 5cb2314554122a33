// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

// Goal: tiered topics lose nothing and keep transactions whole, whatever fails in the cluster and in its store.
// Method: the loads of sim_test.go and txns_sim_test.go, on topics whose small segments are deleted as soon as they are
// uploaded. So the checkers read most records from the store.

package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/base/objstore"
	"gregor/internal/base/wait"
)

var tierSettings = []string{
	"gregor.tier.url=/store", "remote.log.storage.system.enable=true", "remote.log.manager.task.interval.ms=500",
	"log.retention.check.interval.ms=500", "log.segment.delete.delay.ms=100",
}

var tieredTopic = map[string]string{
	"remote.storage.enable": "true", "internal.segment.bytes": "4000", "local.retention.bytes": "1", "retention.ms": "-1",
}

func TestSimTiered(t *testing.T) {
	t.Parallel()
	cfg := Config{Nodes: 3, Replicas: 3, NewStore: objstore.NewMemory, Overrides: tierSettings, DrawsSettings: true}
	eachSeed(t, cfg, 1, 2*cost, func(t *testing.T, c *Cluster) []string {
		defer c.tierUnderFaults(t, "t")()
		_, wrong := c.runWithFaults(tierFaults)
		return wrong
	})
}

func TestSimTieredTransactions(t *testing.T) {
	t.Parallel()
	cfg := Config{Nodes: 3, Replicas: 3, NewStore: objstore.NewMemory, Overrides: tierSettings, DrawsSettings: true}
	eachSeed(t, cfg, 1, 4*cost, func(t *testing.T, c *Cluster) []string {
		defer c.tierUnderFaults(t, "in", "mid", "out")()
		_, wrong := c.runTxnsWithFaults(tierFaults)
		return wrong
	})
}

const tierFaults = 30 * time.Second

func alterations(settings map[string]string) (all []kadm.AlterConfig) {
	for name, value := range settings {
		all = append(all, kadm.AlterConfig{Name: name, Value: new(value)})
	}
	return all
}

// tierUnderFaults makes the topics tiered once they exist. For tierFaults, requests to the store take time, fail, or succeed
// without saying so, and now and then all of them fail. end checks that records were read from the store.
func (c *Cluster) tierUnderFaults(t *testing.T, topics ...string) (end func()) {
	random, began := rand.New(rand.NewPCG(c.cfg.Seed, 4)), time.Now()
	var awayUntil time.Time
	downloads := 0
	c.store.SetFaults(func(op objstore.Operation, key string) (fault objstore.Fault) {
		if op == objstore.OpGet && strings.Contains(key, "/d/") {
			downloads++
		}
		if time.Since(began) > tierFaults {
			return fault
		}
		if random.IntN(400) == 0 {
			awayUntil = time.Now().Add(3 * time.Second)
		}
		fault.Delay = time.Duration(random.IntN(30)) * time.Millisecond
		if time.Now().Before(awayUntil) || random.IntN(30) == 0 {
			fault.Err, fault.Applied = objstore.ErrBusy, random.IntN(2) == 0
		}
		return fault
	})
	ctx, cancel := context.WithCancel(context.Background())
	client := c.Client()
	var altering sync.WaitGroup
	altering.Go(func() {
		for done := false; !done && wait.Sleep(ctx, 100*time.Millisecond) == nil; {
			altered, err := kadm.NewClient(client).AlterTopicConfigs(ctx, alterations(tieredTopic), topics...)
			done = err == nil && !slices.ContainsFunc(altered, func(r kadm.AlterConfigsResponse) bool { return r.Err != nil })
		}
	})
	return func() {
		cancel()
		altering.Wait()
		client.Close()
		c.store.SetFaults(nil)
		t.Logf("%d objects, %d downloads", len(c.store.Keys()), downloads)
		if downloads == 0 {
			t.Error("nothing was read from the store")
		}
	}
}
