// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

// Goal: each complete backup point is consistent, whatever fails while it is taken, and a restore completes whatever
// fails during it. Method: the load of txns_sim_test.go runs under faults of the cluster and of its store, while points
// are taken. Then all nodes lose power for good. Each point is restored into a new cluster under faults of its own,
// and the transaction checker reads the result.

package sim

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/base/objstore"
	"gregor/internal/base/wait"
	"gregor/internal/client/backups"
	"gregor/internal/protocol/backupapi"
)

func TestSimBackupOneNode(t *testing.T) {
	t.Parallel()
	runBackups(t, Config{Nodes: 1, Replicas: 1})
}

func TestSimBackupThreeNodes(t *testing.T) {
	t.Parallel()
	runBackups(t, Config{Nodes: 3, Replicas: 3})
}

// takenPoint is a complete point, and the number of commits that were acknowledged before it was asked for.
type takenPoint struct {
	backupapi.Point
	committed   int64
	skipDamaged bool // its restore does
}

func withBackups(cfg Config) Config {
	cfg.NewStore = objstore.NewMemory
	cfg.Overrides = append(cfg.Overrides,
		"gregor.tier.url=/store", "gregor.backup.enable=true", "gregor.backup.interval.ms=0", "remote.log.storage.system.enable=true",
		"remote.log.manager.task.interval.ms=1000",
	)
	return cfg
}

func runBackups(t *testing.T, cfg Config) {
	cfg.DrawsSettings = true
	eachSeed(t, withBackups(cfg), 1, 4*cost, func(t *testing.T, c *Cluster) []string {
		w, err := c.txnLoad()
		if err != nil {
			return []string{err.Error()}
		}
		var points []takenPoint
		if err = c.shortenSegments(true); err == nil {
			points, err = c.takePointsUnderFaults(w.Committed, 20*time.Second)
		}
		c.destroy()
		w.Abandon()
		if err != nil {
			return []string{err.Error()}
		}
		for _, p := range points {
			wrong := c.restoreCopy(t, p, func(restored *Cluster) []string {
				wrong, outputs := w.CheckRestored(restored.Options, p.committed)
				t.Logf("point %d has %d outputs", p.Number, outputs)
				return wrong
			})
			if len(wrong) > 0 {
				return wrong
			}
		}
		if last := points[len(points)-1]; last.committed == 0 {
			t.Error("no transaction was committed before the last point")
		}
		return c.checks.violations()
	})
}

// failStore lets requests to the store take time, fail, or succeed without saying so.
func (c *Cluster) failStore() (end func()) {
	random := rand.New(rand.NewPCG(c.cfg.Seed, 3))
	c.store.SetFaults(func(objstore.Operation, string) objstore.Fault {
		fault := objstore.Fault{Delay: time.Duration(random.IntN(30)) * time.Millisecond}
		if random.IntN(40) == 0 {
			fault.Err, fault.Applied = errors.New("the store is away"), random.IntN(2) == 0
		}
		return fault
	})
	return func() { c.store.SetFaults(nil) }
}

// shortenSegments gives the points segments, pieces, and a tiered topic whose segments are copied within the store.
func (c *Cluster) shortenSegments(withTiering bool) error {
	client := c.Client()
	defer client.Close()
	for topic, tiered := range map[string]string{"mid": strconv.FormatBool(withTiering), "out": "false"} {
		settings := []kadm.AlterConfig{{Name: "segment.ms", Value: new("2000")}, {Name: "remote.storage.enable", Value: &tiered}}
		altered, err := kadm.NewClient(client).AlterTopicConfigs(context.Background(), settings, topic)
		if err != nil || altered[0].Err != nil {
			return fmt.Errorf("settings of %s: %+v, %w", topic, altered, err)
		}
	}
	return nil
}

func (c *Cluster) destroy() {
	for _, m := range c.machines {
		m.crash()
	}
}

// takePointsUnderFaults returns the complete points. The last one is taken after the faults, still under load.
func (c *Cluster) takePointsUnderFaults(committed func() int64, d time.Duration) (points []takenPoint, err error) {
	client := c.Client()
	defer client.Close()
	take := func(ctx context.Context) error {
		p := takenPoint{committed: committed()}
		var err error
		if p.Point, err = backups.New(client).Take(ctx, nil); err != nil || p.State != backupapi.Complete {
			return fmt.Errorf("point %+v: %w", p.Point, err)
		}
		c.Note("point %d is complete", p.Number)
		points = append(points, p)
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	var taking sync.WaitGroup
	taking.Go(func() {
		for wait.Sleep(ctx, 4*time.Second) == nil {
			_ = take(ctx) // A point may fail while there are faults.
		}
	})
	end := c.failStore()
	c.injectFaults(d)
	end()
	cancel()
	taking.Wait()
	ctx, cancel = context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	for err = take(ctx); (err != nil || points[len(points)-1].committed == 0) && wait.Sleep(ctx, time.Second) == nil; {
		err = take(ctx)
	}
	return points, err
}

// restoreCopy restores a point into a new cluster, in which nodes lose power meanwhile.
func (c *Cluster) restoreCopy(t *testing.T, p takenPoint, check func(restored *Cluster) []string) (wrong []string) {
	cfg := c.cfg
	cfg.Seed, cfg.Plain = c.random.Uint64(), 0
	cfg.NewStore = func() *objstore.Memory { return c.store }
	cfg.NewBackupStore = func() *objstore.Memory { return c.backupStore }
	restored, err := Start(cfg)
	if err == nil {
		err = restored.restoreUnderPowerCuts(p)
	}
	defer restored.Close() // Start returns the cluster with an error too.
	if err != nil {
		wrong = []string{err.Error()}
	} else {
		wrong = check(restored)
		restored.checks.compare(restored.machines)
	}
	wrong = append(wrong, restored.checks.violations()...)
	if len(wrong) > 0 {
		for _, m := range restored.machines {
			t.Logf("node %d of the copy:\n%s", m.id, m.log)
		}
		t.Logf("faults of the copy: %q\n%s", restored.Events(), restored.checks.state())
		wrong = append(wrong, fmt.Sprintf("these are the violations of point %d", p.Number))
	}
	return wrong
}

func (c *Cluster) restoreUnderPowerCuts(p takenPoint) error {
	client := c.Client()
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	req := backupapi.Request{Op: backupapi.Restore, ID: 1, Cluster: p.Cluster, Point: p.Number, Selection: backupapi.Selection{All: true}}
	req.Selection.SkipDamaged = p.skipDamaged
	if _, err := backups.New(client).Ask(ctx, req); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	defer c.failStore()()
	for cuts := 0; ; cuts++ {
		time.Sleep(time.Duration(c.random.IntN(300)) * time.Millisecond)
		if cuts < 3 {
			what, undo := c.down("lost power", c.some(1+c.random.IntN(len(c.machines))), (*machine).crash)
			c.Note("%s", what)
			undo()
			if err := c.AwaitUp(time.Minute); err != nil {
				return err
			}
			continue
		}
		resp, err := backups.New(client).Ask(ctx, backupapi.Request{Op: backupapi.List, After: math.MaxInt64})
		switch {
		case err == nil && resp.Status.Restore.State == backupapi.Done:
			return nil
		case err == nil && (resp.Status.Restore.Stuck || wait.Sleep(ctx, time.Second) != nil):
			return fmt.Errorf("the restore does not end: %+v", *resp.Status.Restore)
		case ctx.Err() != nil:
			return fmt.Errorf("the restore does not end: %w", err)
		}
	}
}
