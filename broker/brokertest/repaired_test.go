// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
)

// spoilEnd stops a broker, flips a bit of the last batch of a log and starts it again.
func spoilEnd(t *testing.T, broker *Broker, log string) {
	t.Helper()
	broker.Stop()
	path := "/data/" + log + "/00000000000000000000.log"
	b, err := vfs.ReadFile(broker.Disk(), path)
	if err != nil {
		t.Fatal(err)
	}
	end := 0
	for rest := b; ; {
		v, next, err := batch.Next(rest)
		if err != nil {
			break // zeroes written ahead
		}
		end, rest = end+len(v), next
	}
	f, err := broker.Disk().OpenRW(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{b[end-1] ^ 1}, int64(end-1)); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	broker.Restart()
}

// A coordinator whose log is damaged does not go on without a record that another
// replica has, also when it leads again: its group would read again what it had done.
func TestDamagedCoordinatorIsRepaired(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	c := StartCluster(t, 3, Override("offsets.topic.num.partitions=1"))
	c.Topic("t", 1)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	for at := range int64(10) {
		o := kadm.Offsets{}
		o.Add(kadm.Offset{Topic: "t", At: at, LeaderEpoch: -1})
		if err := adm.CommitAllOffsets(ctx, "g", o); err != nil {
			t.Fatal(err)
		}
	}
	first := c.Leader("__consumer_offsets", 0)
	spoilEnd(t, first, "__consumer_offsets-0")
	c.Await()
	direct, err := kgo.NewClient(kgo.SeedBrokers(first.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer direct.Close()
	asking, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for asking.Err() == nil {
			if at, err := offsetAt(asking, direct); err == nil && at != 9 {
				t.Errorf("the damaged coordinator tells offset %d", at)
				return
			}
		}
	})
	if _, err := adm.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{"__consumer_offsets": {0: {}}}); err != nil {
		t.Fatal(err)
	}
	for led := false; !led; {
		led = c.Leader("__consumer_offsets", 0) == first
		o, err := adm.FetchOffsets(ctx, "g")
		if err != nil {
			t.Fatal(err)
		}
		if x, _ := o.Lookup("t", 0); x.At != 9 {
			t.Fatalf("the group is at %d", x.At)
		}
	}
	stop()
	wg.Wait()
}

// A transaction whose newest record is lost, with the only replica of its
// coordinator's log, ends in the partitions of all brokers.
func TestLostTransactionEndsEverywhere(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	c := StartCluster(t, 3, Override("transaction.state.log.num.partitions=1"),
		Override("transaction.state.log.replication.factor=1"), Override("transaction.state.log.min.isr=1"))
	c.Topic("t", 6)
	x, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.TransactionalID("x"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer x.Close()
	if err := x.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	for i := range int32(6) {
		if err := x.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: i}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	spoilEnd(t, c.Leader("__transaction_state", 0), "__transaction_state-0")
	adm := kadm.NewClient(x)
	for open := 6; open > 0; {
		stable, err := adm.ListCommittedOffsets(ctx, "t")
		if ctx.Err() != nil {
			t.Fatalf("%d partitions have an open transaction: %v", open, err)
		}
		if err != nil || stable.Error() != nil {
			continue
		}
		open = 0
		stable.Each(func(o kadm.ListedOffset) {
			if o.Offset == 0 {
				open++
			}
		})
	}
}
