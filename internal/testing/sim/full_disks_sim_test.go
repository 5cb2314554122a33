// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/seeds"
)

// TestSimAllDisksFill: three disks become full together while producers write. Consumers then read every acknowledged record,
// each way to free the space works, and writes resume without a further step.
func TestSimAllDisksFill(t *testing.T) {
	t.Parallel()
	for name, free := range map[string]func(*fullDisksRun, context.Context) error{
		"trim": (*fullDisksRun).trim, "retention": (*fullDisksRun).shortenRetention, "deletion": (*fullDisksRun).deleteTopic,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range seeds.All(t, 2, cost/5) {
				t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
					cfg := Config{Seed: seed, Nodes: 3, Replicas: 3, Overrides: freesAtOnce}
					r := &fullDisksRun{free: free}
					synctest.Test(t, func(t *testing.T) { one(t, cfg, r.run) })
				})
			}
		})
	}
}

// TestSimPartialTrimOnFullDisks: a trim that frees too little to end the state is answered too, with and without a restart.
func TestSimPartialTrimOnFullDisks(t *testing.T) {
	t.Parallel()
	for name, restarts := range map[string]bool{"running": false, "restarted": true} {
		t.Run(name, func(t *testing.T) {
			for seed := range seeds.All(t, 2, cost/5) {
				t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
					cfg := Config{Seed: seed, Nodes: 3, Replicas: 3, Overrides: freesAtOnce}
					r := &fullDisksRun{free: (*fullDisksRun).trimInSteps, restarts: restarts}
					synctest.Test(t, func(t *testing.T) { one(t, cfg, r.run) })
				})
			}
		})
	}
}

var freesAtOnce = []string{"log.retention.check.interval.ms=1000", "log.segment.delete.delay.ms=0"}

type fullDisksRun struct {
	free func(*fullDisksRun, context.Context) error
	// restarts makes all nodes stop and start again before the space is freed.
	restarts bool

	c          *Cluster
	admin      *kadm.Client
	partitions int32
	minISR     int
	settings   map[string]*string
	ends       kadm.ListedOffsets

	mu           sync.Mutex // It guards acknowledged, and is a leaf.
	acknowledged map[int32]int64
}

func (r *fullDisksRun) run(t *testing.T, c *Cluster) []string {
	r.c, r.admin, r.acknowledged = c, kadm.NewClient(c.Client()), map[int32]int64{}
	defer r.admin.Close()
	r.drawTopic()

	for _, step := range []struct {
		name   string
		within time.Duration
		do     func(context.Context) error
	}{
		{"create the topic", time.Minute, r.createTopic},
		{"fill the disks", 3 * time.Minute, r.fill},
		{"list the ends", 10 * time.Second, r.listEnds},
		{"read", 10 * time.Second, r.read},
		{"restart", time.Minute, r.restart},
		{"free the space", 10 * time.Second, func(ctx context.Context) error { return r.free(r, ctx) }},
		{"write again", 2 * time.Minute, r.writeAgain},
	} {
		c.Note("%s", step.name)
		ctx, cancel := context.WithTimeout(t.Context(), step.within)
		err := step.do(ctx)
		cancel()
		if err != nil {
			return append(c.checks.violations(), fmt.Sprintf("%s: %v", step.name, err))
		}
	}
	return c.checks.violations()
}

func (r *fullDisksRun) drawTopic() {
	random := r.c.random
	r.partitions, r.minISR = 3+random.Int32N(6), []int{1, 2, 2, 2, 2, 3}[random.IntN(6)]
	r.settings = map[string]*string{"min.insync.replicas": new(strconv.Itoa(r.minISR)), "segment.bytes": new("1048576")}
	switch kind := random.IntN(4); {
	case kind == 0:
		r.settings["gregor.durable"] = new("false")
	case kind == 1 && r.minISR == 2:
		r.settings["gregor.flush.replicas"] = new("all-but-one")
	}
	r.c.Note("%d partitions, at least %d in sync, %d settings", r.partitions, r.minISR, len(r.settings))
}

func (r *fullDisksRun) createTopic(ctx context.Context) error {
	if _, err := r.admin.CreateTopic(ctx, r.partitions, 3, r.settings, "t"); err != nil {
		return err
	}
	return r.c.AwaitWhole(time.Minute)
}

// fill gives the disks nearly the same room, and writes until all are full. In some runs the producers then go on for longer
// than replica.lag.time.max.ms, so that leaders remove the followers that cannot copy their last records.
func (r *fullDisksRun) fill(ctx context.Context) error {
	defer r.c.watch()()
	ctx, cancel := context.WithCancel(ctx)
	var producers sync.WaitGroup
	defer producers.Wait()
	defer cancel()
	for range 3 {
		size := 20_000 + r.c.random.IntN(80_000)
		producers.Go(func() { r.produce(ctx, size) })
	}

	time.Sleep(300 * time.Millisecond)
	// A node that has used the reserve of its metadata log needs 16 MiB of free space to restore it.
	room, skew := 16<<20+r.c.random.Int64N(4<<20), int64(1)<<r.c.random.IntN(18)
	for _, m := range r.c.machines {
		m.disk.Limit(room + r.c.random.Int64N(skew))
	}
	// A leader with room takes records until it is full, unless too few replicas are in sync.
	for r.fullDisks() <= 3-r.minISR {
		if ctx.Err() != nil {
			return fmt.Errorf("only %d disks are full", r.fullDisks())
		}
		time.Sleep(100 * time.Millisecond)
	}
	time.Sleep(3 * time.Second)

	for i, p := range r.c.machines[0].running().Image().Topic("t").Partitions() {
		if len(p.ISR) < r.minISR {
			return fmt.Errorf("partition %d has the ISR %v, want at least %d members", i, p.ISR, r.minISR)
		}
	}
	r.c.Note("%d disks are full", r.fullDisks())
	time.Sleep(time.Duration(r.c.random.IntN(2)) * time.Minute)
	return nil
}

func (r *fullDisksRun) fullDisks() (n int) {
	for _, m := range r.c.machines {
		if node := m.running(); node != nil && node.Partitions().Dirs()[0].Full() {
			n++
		}
	}
	return n
}

func (r *fullDisksRun) produce(ctx context.Context, size int) {
	client := r.c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MaxBufferedRecords(20))
	defer client.Close()
	for i := int32(0); ctx.Err() == nil; i++ {
		record := &kgo.Record{Topic: "t", Partition: i % r.partitions, Value: make([]byte, size)}
		client.Produce(ctx, record, func(x *kgo.Record, err error) {
			if err == nil {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.acknowledged[x.Partition] = max(r.acknowledged[x.Partition], x.Offset+1)
			}
		})
		if i%r.partitions == 0 {
			time.Sleep(50 * time.Millisecond)
		}
	}
}

func (r *fullDisksRun) listEnds(ctx context.Context) (err error) {
	if r.ends, err = r.admin.ListEndOffsets(ctx, "t"); err != nil {
		return err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.partitions {
		end, _ := r.ends.Lookup("t", i)
		if end.Err != nil {
			return fmt.Errorf("partition %d: %w", i, end.Err)
		}
		if want := max(r.acknowledged[i], 1); end.Offset < want {
			return fmt.Errorf("partition %d ends at %d, want at least %d", i, end.Offset, want)
		}
	}
	return nil
}

func (r *fullDisksRun) read(ctx context.Context) error {
	client := r.c.Client(kgo.ConsumeTopics("t"))
	defer client.Close()
	read := map[int32]int64{}
	for i := range r.partitions {
		for end, _ := r.ends.Lookup("t", i); read[i] < end.Offset; {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("%d of %d records of partition %d: %w", read[i], end.Offset, i, err)
			}
			fetches.EachRecord(func(x *kgo.Record) { read[x.Partition]++ })
		}
	}
	return nil
}

func (r *fullDisksRun) trim(ctx context.Context) error {
	deleted, err := r.admin.DeleteRecords(ctx, r.ends.Offsets())
	if err != nil {
		return err
	}
	return deleted.Error()
}

func (r *fullDisksRun) restart(context.Context) error {
	if !r.restarts {
		return nil
	}

	for _, m := range r.c.some(3) {
		m.stop()
		if m.stopError != nil {
			return fmt.Errorf("node %d: %w", m.id, m.stopError)
		}
	}
	for _, m := range r.c.some(3) {
		m.restartOnSameDisk()
	}
	err := r.c.AwaitUp(time.Minute)
	time.Sleep(15 * time.Second)
	return err
}

// trimInSteps begins with single records, which frees no segment.
func (r *fullDisksRun) trimInSteps(ctx context.Context) error {
	for before := range int64(2) {
		offsets := kadm.Offsets{}
		r.ends.Each(func(end kadm.ListedOffset) { offsets.AddOffset("t", end.Partition, min(before+1, end.Offset), -1) })
		deleted, err := r.admin.DeleteRecords(ctx, offsets)
		if err == nil {
			err = deleted.Error()
		}
		if err != nil {
			return fmt.Errorf("trim before %d: %w", before+1, err)
		}
	}
	return r.trim(ctx)
}

func (r *fullDisksRun) shortenRetention(ctx context.Context) error {
	altered, err := r.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("1000")}}, "t")
	if err != nil {
		return err
	}
	return altered[0].Err
}

// deleteTopic creates the topic again once there is room.
func (r *fullDisksRun) deleteTopic(ctx context.Context) error {
	if _, err := r.admin.DeleteTopic(ctx, "t"); err != nil {
		return err
	}
	for r.fullDisks() > 0 {
		if ctx.Err() != nil {
			return errors.New("the deletion has not freed every disk")
		}
		time.Sleep(100 * time.Millisecond)
	}
	return r.createTopic(ctx)
}

func (r *fullDisksRun) writeAgain(ctx context.Context) error {
	client := r.c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	defer client.Close()
	defer context.AfterFunc(ctx, client.Close)() // An idempotent producer does not give up a record that it has sent.
	for i := range r.partitions {
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: i}).FirstErr(); err != nil {
			return fmt.Errorf("partition %d, with %d full disks: %w", i, r.fullDisks(), err)
		}
	}
	return r.c.AwaitWhole(2 * time.Minute)
}
