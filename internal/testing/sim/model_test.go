// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/logload"
)

// TestFixedWorlds is the part of TestSimModel that make test runs. It leaves out franz-go, which needs a build tag.
func TestFixedWorlds(t *testing.T) {
	for _, seed := range []uint64{20, 24} {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				world := logload.Draw(seed, true)
				world.ClientLibrary = false
				world.Properties = append(world.Properties, "log.cleaner.threads=2")
				world.Operations = slices.DeleteFunc(world.Operations, func(name string) bool { return name == "consume" })

				counts := runModel(t, world)
				if !t.Failed() && (counts.BrokerChanges == 0 || counts.CompactedReplicas == 0 || counts.TimedFetches == 0) {
					t.Errorf("got %+v, want a seed that changes the settings of brokers, compacts and times fetches", counts)
				}
			})
		})
	}
}

// runModel runs one world. No other test may run meanwhile.
func runModel(t *testing.T, world logload.World) logload.Counts {
	t.Logf("world: %+v", world) // A broker's panic would prevent a later report.
	heapBefore := liveHeap()
	c, err := startModel(world)
	var counts logload.Counts
	if err == nil {
		counts, err = c.run()
	}
	if err == nil {
		err = c.checkHeap(liveHeap() - heapBefore)
	}
	c.Close()
	t.Logf("%+v", counts)
	if err == nil {
		return counts
	}

	if seeds.One() {
		for _, m := range c.machines {
			t.Logf("node %d:\n%s", m.id, m.log)
		}
		t.Logf("metadata: %s", c.checks.state())
	}
	t.Logf("events:\n%s", strings.Join(c.Events(), "\n"))
	t.Errorf("SEED=%d: %v", world.Seed, err)
	return counts
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // A sync.Pool keeps its objects for one collection.
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// checkHeap checks by how much the heap has grown when all records have expired. The heap also contains
// the model, the store, and the visible and durable state of each file.
func (c *modelCluster) checkHeap(grown int64) error {
	limit := int64(64 << 20)
	for _, m := range c.machines {
		limit += 32 << 20
		for _, size := range m.files() {
			limit += 2 * size
		}
	}
	if grown > limit {
		return fmt.Errorf("memory: the heap has grown by %d MiB, want at most %d MiB", grown>>20, limit>>20)
	}
	return nil
}
