// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

// Goal: after the disks of all brokers were full or had failed, a topic with gregor.flush.replicas=all-but-one gets its leaders back
// without an operator, and has every acknowledged record.
//
// Method: three brokers with separate controllers run under load. Each case spoils all log directories at once. The seed chooses how
// the brokers end and in which order they start, and whether they first start on the disks that are still spoilt.
package sim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/seeds"
)

var outages = []struct {
	name string
	// metadataDir is the log directory if a broker is to end with it.
	metadataDir string
	run         func(*outage) error
}{
	{"shared storage fails under running brokers", "/meta", (*outage).failStorage},
	{"full disks are enlarged while the brokers are down", "/meta", (*outage).enlargeOffline},
	{"shared storage fails and ends the brokers", "/data", (*outage).failStorage},
	{"full disks are enlarged under running brokers", "/data", (*outage).enlargeOnline},
}

// The usual run has the first case alone.
func TestSimCandidatesAfterOutages(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 1, cost) {
		history := outages[seed%uint64(len(outages))]
		t.Run(fmt.Sprint(seed, " ", history.name), func(t *testing.T) {
			o, cfg := &outage{}, stallConfig(seed)
			cfg.Overrides = append(cfg.Overrides, "metadata.log.dir="+history.metadataDir)
			cfg.WrapDisk = o.spoilAtStart
			synctest.Test(t, func(t *testing.T) {
				one(t, cfg, func(_ *testing.T, c *Cluster) []string { return o.runUnderLoad(c, history.run) })
			})
		})
	}
}

// outage is one case of TestSimCandidatesAfterOutages.
type outage struct {
	*stallRound
	// spoil makes a disk full or lets it fail. It is nil before and after the outage.
	spoil func(*vfs.Faulty)
}

func (o *outage) spoilAtStart(disk vfs.FS) vfs.FS {
	if o.spoil != nil {
		o.spoil(disk.(*vfs.Faulty))
	}
	return disk
}

func (o *outage) runUnderLoad(c *Cluster, history func(*outage) error) []string {
	w, err := c.load()
	if err != nil {
		return []string{err.Error()}
	}

	o.stallRound, c.checks.dirsMayFail = &stallRound{Cluster: c}, true
	return underLoad(c, w, func() error {
		time.Sleep(2 * time.Second)
		if err := history(o); err != nil {
			return err
		}
		if err := c.AwaitUp(time.Minute); err != nil {
			return err
		}
		return c.AwaitWhole(time.Minute)
	})
}

func (o *outage) begin(what string, spoil func(*vfs.Faulty)) {
	o.Note("all disks %s", what)
	o.spoil = spoil
	for _, m := range o.brokers() {
		spoil(m.disk)
	}
}

// failStorage first stalls one disk, so that its replicas do lack acknowledged records.
func (o *outage) failStorage() error {
	o.stalled = o.someBrokers(1)[0]
	defer o.stalled.stall()()
	o.pause(2 * time.Second)

	o.begin("fail", func(disk *vfs.Faulty) {
		for _, pattern := range []string{"/data/*", "/data/*/*"} {
			disk.Add(vfs.Rule{Ops: vfs.AnyChange | vfs.OpRead, Path: pattern, Err: syscall.EIO})
		}
	})
	time.Sleep(time.Second)
	o.pause(5 * time.Second)
	o.restartRepaired()
	return nil
}

func (o *outage) enlargeOffline() error {
	if err := o.fill(); err != nil {
		return err
	}
	o.restartRepaired()
	return nil
}

func (o *outage) enlargeOnline() error {
	if err := o.fill(); err != nil {
		return err
	}
	o.Note("all disks have room")
	for _, m := range o.brokers() {
		m.disk.Limit(-1)
	}
	return nil
}

// fill writes large records to another topic, because the load would take minutes to use up the space that its logs have reserved.
func (o *outage) fill() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	client := o.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(6))
	var producer sync.WaitGroup
	defer producer.Wait()
	defer client.Close()
	defer cancel()
	if _, err := kadm.NewClient(client).CreateTopic(ctx, 3, 1, nil, "ballast"); err != nil {
		return err
	}
	time.Sleep(time.Second)

	o.begin("fill", func(disk *vfs.Faulty) { disk.Limit(0) })
	for partition := range int32(3) {
		producer.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				client.ProduceSync(ctx, &kgo.Record{Topic: "ballast", Partition: partition, Value: make([]byte, 500_000)})
			}
		})
	}
	for _, m := range o.brokers() {
		for m.running() == nil || !m.running().Partitions().Dirs()[0].Full() {
			if ctx.Err() != nil {
				return errors.New("a disk does not become full")
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	o.pause(5 * time.Second)
	return nil
}

// restartRepaired ends all brokers, and starts them on sound disks.
func (o *outage) restartRepaired() {
	o.endAll()
	if o.oneIn(3) {
		o.Note("the brokers start too early")
		for _, m := range o.brokers() {
			m.restart()
		}
		o.pause(10 * time.Second)
		o.endAll()
	}

	o.spoil = nil
	for _, m := range o.someBrokers(3) {
		o.pause(4 * time.Second)
		o.Note("node %d starts", m.id)
		m.restart()
	}
}

func (o *outage) endAll() {
	for _, m := range o.someBrokers(3) {
		if m == o.stalled || o.oneIn(3) {
			o.Note("node %d loses power", m.id)
			m.cutPower(losesAllUnsynced)
		} else {
			o.Note("node %d is stopped", m.id)
			m.stop()
		}
	}
}
