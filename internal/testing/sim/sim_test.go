// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

// Goal: clusters of one, three and five nodes lose no acknowledged record, duplicate none
// and never undo anything that clients saw, whatever fails, and serve requests after the
// faults have ended.
// Method: see the package's doc. Each seed runs a cluster of its own with faults for half a
// minute of simulated time.
package sim

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/history"
)

func TestSimOneNode(t *testing.T) {
	t.Parallel()
	run(t, Config{Nodes: 1, Replicas: 1}, 3)
}

func TestSimThreeNodes(t *testing.T) {
	t.Parallel()
	run(t, Config{Nodes: 3, Replicas: 3}, 3)
}

func TestSimFiveNodes(t *testing.T) {
	t.Parallel()
	run(t, Config{Nodes: 5, Replicas: 3}, 1)
}

// cost is the cost of a seed (seeds.All): SEEDS=5000 runs ten clusters of each size.
const cost = 500

// run tries seeds with clusters of one kind.
func run(t *testing.T, cfg Config, few int) {
	cfg.DrawsSettings = true
	eachSeed(t, cfg, few, cost, func(t *testing.T, c *Cluster) []string {
		acknowledged, wrong := c.runWithFaults(30 * time.Second)
		t.Logf("%d records acknowledged", acknowledged)
		if acknowledged < 100 {
			t.Errorf("only %d records were acknowledged: too few for this test", acknowledged)
		}
		return wrong
	})
}

// eachSeed starts a cluster for each seed, in a synctest bubble of its own, and calls run,
// which returns the violations.
func eachSeed(t *testing.T, cfg Config, few, cost int, run func(*testing.T, *Cluster) []string) {
	for seed := range seeds.All(t, few, cost) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			cfg.Seed = seed
			if cfg.Nodes > 1 {
				cfg.Plain = int(seed % 2)
			}
			synctest.Test(t, func(t *testing.T) { one(t, cfg, run) })
		})
	}
}

func one(t *testing.T, cfg Config, run func(*testing.T, *Cluster) []string) {
	c, err := Start(cfg)
	t.Logf("properties: %v", c.cfg.Overrides) // A broker's panic would prevent a later report.
	var wrong []string
	defer func() { closeAndReport(t, c, wrong) }() // run may end the test by t.Fatal.
	if err != nil {
		wrong = append(c.checks.violations(), err.Error())
	} else {
		wrong = run(t, c)
	}
}

func closeAndReport(t *testing.T, c *Cluster, wrong []string) {
	c.Close()
	if len(wrong) == 0 && !t.Failed() {
		if seeds.One() {
			t.Logf("faults:\n%s", strings.Join(c.Events(), "\n"))
		}
		return
	}
	for _, m := range c.machines {
		t.Logf("node %d:\n%s", m.id, m.log)
	}
	t.Logf("metadata: %s", c.checks.state())
	t.Logf("faults:\n%s", strings.Join(c.Events(), "\n"))
	for _, x := range wrong {
		t.Error(x)
	}
}

// TestSimLostSyncs: the checkers find out if a disk ignores syncs.
func TestSimLostSyncs(t *testing.T) {
	t.Parallel()
	found := map[string]bool{}
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			c, err := Start(Config{Seed: seed, Nodes: 1, Replicas: 1, WrapDisk: func(f vfs.FS) vfs.FS { return unsyncedDisk{f} }})
			if err != nil {
				t.Fatal(err)
			}
			w, err := c.load()
			if err != nil {
				t.Fatal(err)
			}
			endWatch := c.watch()
			time.Sleep(5 * time.Second)
			c.machines[0].crash()
			c.machines[0].restart()
			time.Sleep(5 * time.Second)
			w.Abandon()
			endWatch()
			c.Close()
			for _, x := range append(c.checks.violations(), w.Wrong()...) {
				cases := []history.Kind{history.Lost, history.Unseen, history.FallenEnd, history.LostCommit, history.Inconsistent}
				for _, kind := range cases {
					if strings.Contains(x, string(kind)) {
						found[string(kind)] = true
					}
				}
			}
		})
	}
	if len(found) == 0 {
		t.Fatal("no violation was found although every disk ignored syncs")
	}
	t.Logf("found %v", found)
}

// unsyncedDisk is a disk that ignores syncs of the topic's files and of the journal's commits.
type unsyncedDisk struct{ vfs.FS }

func (l unsyncedDisk) SyncFS(dir string) error {
	entries, err := l.List(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() && !strings.HasPrefix(e.Name(), "t-") && e.Name() != "gregor-journal" {
			if err := l.FS.SyncFS(filepath.Join(dir, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l unsyncedDisk) Create(name string) (vfs.File, error) { return unsynced(l.FS.Create(name)) }
func (l unsyncedDisk) OpenRW(name string) (vfs.File, error) { return unsynced(l.FS.OpenRW(name)) }

func unsynced(f vfs.File, err error) (vfs.File, error) {
	if err != nil || (!strings.Contains(f.Name(), "/t-") && !strings.Contains(f.Name(), "/commits.")) {
		return f, err
	}
	return unsyncedFile{f}, nil
}

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error     { return nil }
func (unsyncedFile) Datasync() error { return nil }
