// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/await"
)

// consume runs n share consumers until the test ends.
func (r *rig) consume(n int, handle func(*kgo.Record) kgo.AckStatus) {
	ctx, cancel := context.WithCancel(r.ctx)
	var wg sync.WaitGroup
	for range n {
		cl := r.client(kgo.WithContext(ctx), kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
		wg.Go(func() {
			for ctx.Err() == nil {
				cl.PollFetches(ctx).EachRecord(func(record *kgo.Record) { record.Ack(handle(record)) })
			}
		})
	}
	r.Cleanup(func() {
		cancel()
		wg.Wait()
	})
}

// Each record is released once, and then accepted or rejected, while a broker is killed. The
// dead-letter topic has one partition, so most leaders write to another broker.
func TestConsumersInACluster(t *testing.T) {
	t.Parallel()
	const records = 3000
	c := brokertest.StartCluster(t, 3, options(
		brokertest.Override("group.share.record.lock.duration.ms=3000"), brokertest.Override("group.share.delivery.count.limit=10"),
	)...)
	c.Topic(topic, 3)
	c.Topic(letterTopic, 1, acceptLetters)
	r := newRig(t, c.Leader(topic, 0), plainClients(t, c.Addrs()...))
	for _, r.broker = range c.Brokers() {
		r.configure("share.auto.offset.reset=earliest", useLetters, copyRecords)
	}
	all := numbered(records)
	r.produce(all[:records/2]...)
	var finished [records]atomic.Bool
	var count atomic.Int64
	r.consume(3, func(record *kgo.Record) kgo.AckStatus {
		i, _ := strconv.Atoi(string(record.Key))
		if record.DeliveryCount() == 1 {
			return kgo.AckRelease
		}
		if !finished[i].Swap(true) {
			count.Add(1)
		}
		if i%100 == 0 {
			return kgo.AckReject
		}
		return kgo.AckAccept
	})
	await.True(r, "some records are finished", func() bool { return count.Load() > 0 })
	c.Leader(topic, 0).Kill()
	r.produce(all[records/2:]...)
	await.True(r, "all records are finished", func() bool { return count.Load() == records })
	letters := r.letters(records / 100)
	for i := 0; i < records; i += 100 {
		r.equal(letters[fmt.Sprintf("%d/%d", all[i].Partition, all[i].Offset)]["content"], fmt.Sprintf("%d+100", i))
	}
}

// BenchmarkFetchAndAccept measures one request that accepts 500 records and acquires the next.
func BenchmarkFetchAndAccept(b *testing.B) {
	broker := brokertest.Start(b, options(brokertest.OnDisk(b))...)
	broker.Topic(topic, 1)
	r := newRig(b, broker, plainClients(b, broker.Addr()))
	r.initialize(1, 0)
	for range b.N + 1 {
		r.append(500)
	}
	m := r.member("a")
	m.gets("0-499#1")
	b.ResetTimer()
	for i := range int64(b.N) {
		m.gets(fmt.Sprintf("%d-%d#1", 500*i+500, 500*i+999), acking(500*i, 500*i+499, accept))
	}
	b.ReportMetric(500*float64(b.N)/b.Elapsed().Seconds(), "records/s")
}
