// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/bounded"
)

func runConsumerPerf(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Measures how fast records are consumed.")
	f := newPerfFlags(e, o, fmt.Sprintf("perf-consumer-%d", rand.IntN(100_000)))
	include := o.Text("include", "Java regex (String)", "A regular expression: read every topic that matches.")
	latest := o.Flag("from-latest", "Begin at the end where the group has no position, not at the start.")

	if err := f.parse(args, f.topic, include); err != nil {
		return err
	}
	if !f.noHeader.Given {
		first := "start.time, end.time"
		if f.detailed.Given {
			first = "time, threadId"
		}
		e.println(first + ", data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec")
	}

	p, err := f.properties("perf-consumer-client")
	if err != nil {
		return err
	}
	p["max.partition.fetch.bytes"] = f.fetch.Value()
	p["auto.offset.reset"] = "earliest"
	if latest.Given {
		p["auto.offset.reset"] = "latest"
	}
	opts, positions, err := p.ConsumerOptions(e.Err)
	if err != nil {
		return err
	}
	if f.topic.Given {
		opts = append(opts, kgo.ConsumeTopics(f.topic.Value()))
	}

	joins := &rebalanceTimes{since: time.Now(), owned: map[client.TopicPartition]bool{}}
	opts = append(opts, kgo.OnPartitionsAssigned(joins.assigned),
		kgo.OnPartitionsRevoked(func(ctx context.Context, cl *kgo.Client, m map[string][]int32) {
			positions.Revoked(ctx, cl, m)
			joins.revoked(m)
		}),
		kgo.OnPartitionsLost(func(ctx context.Context, cl *kgo.Client, m map[string][]int32) {
			positions.Lost(ctx, cl, m)
			joins.revoked(m)
		}))
	cl, err := bounded.NewClient(opts...)
	if err != nil {
		return java.Failf("%s", err)
	}
	defer cl.Close()
	if include.Given {
		stop, err := consumeMatching(ctx, cl, include.Value())
		if err != nil {
			return java.Failf("%s", err)
		}
		defer stop()
	}

	layout := f.dates.Format
	c := perfConsumer{env: e, cl: cl, layout: layout, joins: joins, positions: positions, detailed: f.detailed.Given}
	start := time.Now()
	c.run(ctx, f.num.Int(), time.Duration(f.timeout.Int())*time.Millisecond, time.Duration(f.interval.Int())*time.Millisecond)
	end := time.Now()
	positions.CommitLast(ctx, e.Err, cl)

	if !f.detailed.Given {
		took := end.Sub(start).Seconds()
		joined := joins.all()
		fetching := end.Sub(start).Milliseconds() - joined
		mb := float64(c.bytes) / (1 << 20)
		e.printf("%s, %s, %.4f, %s, %d, %s, %d, %d, %s, %s\n", layout(start), layout(end), mb, rate(mb, took), c.records, rate(float64(c.records), took),
			joined, fetching, rate(mb, float64(fetching)/1000), rate(float64(c.records), float64(fetching)/1000))
	}
	if f.metrics.Given {
		printClientMetrics(e, map[string]string{
			"consumer-fetch-manager-metrics:records-consumed-total:{client-id=" + p["client.id"] + "}": fmt.Sprintf("%.3f", float64(c.records)),
			"consumer-fetch-manager-metrics:bytes-consumed-total:{client-id=" + p["client.id"] + "}":   fmt.Sprintf("%.3f", float64(c.bytes)),
		})
	}
	if c.records < f.num.Int() {
		return &java.Exit{Partly: true}
	}
	return nil
}

// rate divides as Java prints it where time stood still.
func rate(n, seconds float64) string {
	switch {
	case seconds == 0 && n == 0:
		return "NaN"
	case seconds == 0:
		return "Infinity"
	}
	return fmt.Sprintf("%.4f", n/seconds)
}

type perfConsumer struct {
	env            *Env
	cl             *kgo.Client
	layout         func(time.Time) string
	joins          *rebalanceTimes
	positions      *client.Positions
	detailed       bool
	records, bytes int64
}

func (c *perfConsumer) run(ctx context.Context, total int64, timeout, every time.Duration) {
	reported, last := time.Now(), time.Now()
	var lastBytes, lastRecords int64
	for c.records < total && time.Since(last) <= timeout && ctx.Err() == nil {
		poll, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		fetches := bounded.Poll(poll, c.cl, 500)
		cancel()
		now := time.Now()
		if fetches.NumRecords() > 0 {
			last = now
		}
		for it := fetches.RecordIter(); !it.Done(); {
			r := it.Next()
			if !c.positions.Read(r) {
				continue
			}
			c.records++
			c.bytes += int64(len(r.Key) + len(r.Value))
			if now.Sub(reported) < every {
				continue
			}
			joined := c.joins.round()
			if c.detailed {
				c.printInterval(now, now.Sub(reported), joined, c.bytes-lastBytes, c.records-lastRecords)
			}
			reported, lastBytes, lastRecords = now, c.bytes, c.records
		}
		c.positions.CommitDue(ctx, c.cl)
	}
	if c.records < total {
		c.env.printf(perfTimeoutWarning, timeout.Milliseconds())
	}
}

// printInterval prints a line of --show-detailed-stats, for an interval of which joinedMillis were spent without partitions.
func (c *perfConsumer) printInterval(now time.Time, took time.Duration, joinedMillis, bytes, records int64) {
	megabytes := float64(bytes) / (1 << 20)
	fetchingMillis := took.Milliseconds() - joinedMillis
	var fetchedMegabytes, fetchedRecords float64 // a second
	if fetchingMillis > 0 {
		fetchedMegabytes = 1000 * megabytes / float64(fetchingMillis)
		fetchedRecords = 1000 * float64(records) / float64(fetchingMillis)
	}
	c.env.printf("%s, 0, %.4f, %.4f, %d, %.4f, %d, %d, %.4f, %.4f\n",
		c.layout(now), float64(c.bytes)/(1<<20), megabytes/took.Seconds(), c.records, float64(records)/took.Seconds(),
		joinedMillis, fetchingMillis, fetchedMegabytes, fetchedRecords)
}

// rebalanceTimes measures how long the consumer had no partitions.
type rebalanceTimes struct {
	mu          sync.Mutex // guards all below
	since       time.Time
	owned       map[client.TopicPartition]bool
	sum, recent int64 // ms
}

func (j *rebalanceTimes) assigned(_ context.Context, _ *kgo.Client, m map[string][]int32) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.owned) == 0 {
		ms := time.Since(j.since).Milliseconds()
		j.sum += ms
		j.recent += ms
	}
	for t, ps := range m {
		for _, p := range ps {
			j.owned[client.TopicPartition{Topic: t, Partition: p}] = true
		}
	}
}

func (j *rebalanceTimes) revoked(m map[string][]int32) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for t, ps := range m {
		for _, p := range ps {
			delete(j.owned, client.TopicPartition{Topic: t, Partition: p})
		}
	}
	if len(j.owned) == 0 {
		j.since = time.Now()
	}
}

func (j *rebalanceTimes) all() int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.sum
}

// round is the time since it was last asked for.
func (j *rebalanceTimes) round() int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	r := j.recent
	j.recent = 0
	return r
}
