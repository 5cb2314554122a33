// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
)

// TestBitFlipsOnSeveralDisks: all brokers are stopped, one bit flips on each disk, and all start
// again. A consumer gets every record that one replica still has, and the partition accepts writes
// without manual steps.
func TestBitFlipsOnSeveralDisks(t *testing.T) {
	t.Parallel()
	const records = 60
	for _, x := range []struct {
		brokers int
		kill    bool
		first   int  // damaged batch, on the first disk
		same    bool // the same batch on all disks: then it is lost, and nothing else
	}{
		{2, false, 20, false}, {2, true, 20, false}, {2, true, records - 2, false}, {2, true, records - 1, true},
		{3, false, records - 3, false}, {3, true, 20, false}, {3, true, records - 3, false}, {3, false, 20, true}, {3, true, records - 1, true},
	} {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			t.Parallel()
			ctx := within(t, time.Minute)
			c := brokertest.StartCluster(t, x.brokers, brokertest.Override(noJournal))
			c.Topic("t", 1)
			value := func(i int) string { return fmt.Sprintf("record %03d", i) }
			produce := func(from, n int) {
				t.Helper()
				cl := client(t, c.Addrs()[0], kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()))
				for i := range n {
					if err := cl.ProduceSync(ctx, kgo.StringRecord(value(from+i))).FirstErr(); err != nil {
						t.Fatal(err)
					}
				}
				cl.Close()
			}
			produce(0, records)
			c.Await()
			var wg sync.WaitGroup
			for _, b := range c.Brokers() {
				if x.kill {
					wg.Go(b.Kill)
				} else {
					wg.Go(b.Stop)
				}
			}
			wg.Wait()
			for i, b := range c.Brokers() {
				const path = "/data/t-0/00000000000000000000.log"
				f, err := b.Disk().OpenRW(path)
				if err != nil {
					t.Fatal(err)
				}
				// Each record is a batch of its own, all of one size.
				size := int64(61 + 1 + 1 + 1 + 1 + 1 + 1 + len(value(0)) + 1)
				at := size*int64(x.first) + 70
				if !x.same {
					at += size * int64(i)
				}
				var bit [1]byte
				if _, err := f.ReadAt(bit[:], at); err != nil {
					t.Fatal(err)
				}
				bit[0] ^= 4
				if _, err := f.WriteAt(bit[:], at); err != nil {
					t.Fatal(err)
				}
				if err := f.Close(); err != nil {
					t.Fatal(err)
				}
			}
			c.Restart()
			c.Await()
			produce(records, 1)
			cl := client(t, c.Addrs()[0], kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
			var got []string
			for !slices.Contains(got, value(records)) {
				fs := cl.PollFetches(ctx)
				if err := ctx.Err(); err != nil {
					t.Fatalf("%d of %d records: %v, %q", len(got), records+1, err, got)
				}
				fs.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
			}
			var want []string
			for i := range records + 1 {
				if !x.same || i != x.first {
					want = append(want, value(i))
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("read %q", got)
			}
			c.Await()
		})
	}
}
