// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/span"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// maxShareThreads is the highest value of group.share.max.size.
const maxShareThreads = 1000

func runShareConsumerPerf(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Measures how fast a share group consumes records.")
	f := newPerfFlags(e, o, "perf-share-consumer")
	threads := o.Integer("threads", "count", "How many members consume.").Default("1")
	perMember := o.Flag("show-consumer-stats", "Print a line for each member at the end.")

	if err := f.parse(args, f.topic); err != nil {
		return err
	}
	if !f.noHeader.Given {
		e.println("start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, data.consumed.in.nMsg, fetch.time.ms")
	}
	if threads.Int() < 1 || threads.Int() > maxShareThreads {
		return java.Failf("--threads must be between 1 and %d.", maxShareThreads)
	}

	p, err := f.properties("perf-share-consumer-client")
	if err != nil {
		return err
	}
	p["fetch.max.bytes"] = f.fetch.Value()
	test := &sharePerf{perfFlags: f}

	members, name := make([]*sharePerfMember, threads.Int()), p["client.id"]
	start := time.Now() // a member begins to fetch when it is created
	for i := range members {
		if len(members) > 1 {
			p["client.id"] = fmt.Sprintf("%s-%d", name, i+1)
		}
		c, err := p.ShareConsumer(e.Err, f.topic.Value())
		if err != nil {
			return err
		}
		defer c.Close()
		members[i] = &sharePerfMember{ShareConsumer: c, number: i + 1, clientID: p["client.id"]}
	}

	var wg sync.WaitGroup
	for _, m := range members {
		wg.Go(func() { m.err = test.consume(ctx, m) })
	}
	wg.Wait()
	end := time.Now()

	for _, m := range members {
		if failed := m.Flush(ctx); failed != nil {
			e.warnf("Records of share consumer %d were not acknowledged: %s", m.number, failed)
		}
	}
	for _, m := range members {
		if m.err != nil {
			return client.WithMessage(m.err, nil)
		}
	}
	return test.report(members, start, end, perMember.Given)
}

// sharePerf is one run of kafka-share-consumer-perf-test.
//
// Differs from Kafka, which interrupts its members --timeout after the start, even while they get records.
type sharePerf struct {
	*perfFlags
	consumed atomic.Int64 // by all members
	output   sync.Mutex   // keeps the lines of the members apart
}

type sharePerfMember struct {
	*client.ShareConsumer
	consumption
	number   int
	clientID string
	err      error
}

type consumption struct{ records, bytes int64 }

func (t *sharePerf) consume(ctx context.Context, m *sharePerfMember) error {
	total := t.num.Int()
	timeout := span.Millis(t.timeout.Int())
	every := span.Millis(t.interval.Int())
	last := time.Now()
	reportedAt := time.Now()
	reported := consumption{}
	for t.consumed.Load() < total && time.Since(last) <= timeout && ctx.Err() == nil {
		records, err := m.Poll(ctx, 100*time.Millisecond, 0)
		if err != nil {
			return err
		}
		if len(records) == 0 {
			continue
		}
		for _, r := range records {
			m.records, m.bytes = m.records+1, m.bytes+int64(len(r.Key)+len(r.Value))
			r.Ack(kgo.AckAccept)
		}
		t.consumed.Add(int64(len(records)))
		last = time.Now()
		if t.detailed.Given && last.Sub(reportedAt) >= every {
			t.output.Lock()
			t.env.printf("%s for share consumer %d\n", t.line(reportedAt, last, reported, m.consumption), m.number)
			t.output.Unlock()
			reportedAt, reported = last, m.consumption
		}
	}
	return nil
}

// line has the totals at the end of an interval, and the rates during it.
func (t *sharePerf) line(start, end time.Time, before, after consumption) string {
	took := end.Sub(start)
	return fmt.Sprintf("%s, %s, %.4f, %s, %s, %d, %d", t.dates.Format(start), t.dates.Format(end), float64(after.bytes)/(1<<20),
		rate(float64(after.bytes-before.bytes)/(1<<20), took.Seconds()),
		rate(float64(after.records-before.records), took.Seconds()), after.records, took.Milliseconds())
}

func (t *sharePerf) report(members []*sharePerfMember, start, end time.Time, perMember bool) (err error) {
	var sum consumption
	for _, m := range members {
		sum.records, sum.bytes = sum.records+m.records, sum.bytes+m.bytes
		if perMember {
			t.env.printf("Share consumer %d having client id %s consumption metrics- %s\n", m.number, m.clientID, t.line(start, end, consumption{}, m.consumption))
		}
	}
	if sum.records < t.num.Int() {
		t.env.printf(perfTimeoutWarning, t.timeout.Int())
		err = &java.Exit{Partly: true}
	}
	t.env.println(t.line(start, end, consumption{}, sum))
	if t.metrics.Given {
		for _, m := range members {
			printClientMetrics(t.env, map[string]string{
				"consumer-share-fetch-manager-metrics:records-consumed-total:{client-id=" + m.clientID + "}": fmt.Sprintf("%d.000", m.records),
				"consumer-share-fetch-manager-metrics:bytes-consumed-total:{client-id=" + m.clientID + "}":   fmt.Sprintf("%d.000", m.bytes),
			})
		}
	}
	return err
}
