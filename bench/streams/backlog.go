// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const backlogRecords = 9000

// backlog starts an application on half an hour of input, and prints how much of it is counted and joined.
func (b *bench) backlog(ctx context.Context, t trial) error {
	if err := b.fill(ctx, t.in, 0, 0, 0); err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(b.brokers), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics(t.out), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.ProduceSync(ctx, orderedPairs(t.in)...).FirstErr(); err != nil {
		return err
	}

	a, err := t.start(ctx, "backlog", -1, -1, "pause=0")
	if err != nil {
		return err
	}
	results := backlogResults{client: client, latest: map[string]int{}, totals: map[string]int{}}
	if err := results.readUntil(ctx, "all", backlogRecords); err != nil {
		return err
	}
	if err := a.stop(); err != nil {
		return err
	}

	// A last record in each partition shows when all other results have been read.
	for p := range int32(partitions) {
		last := &kgo.Record{Topic: t.out, Partition: p, Key: fmt.Append(nil, "end ", p), Value: []byte("1")}
		if err := client.ProduceSync(ctx, last).FirstErr(); err != nil {
			return err
		}
	}
	if err := results.readUntil(ctx, "end", partitions); err != nil {
		return err
	}
	fmt.Printf("%-13s %-7s windows count %d of %d records, a join finds %d of %d pairs\n",
		"backlog", t.name, results.totals["timely"], backlogRecords, results.totals["pairs"], backlogRecords/2)
	return nil
}

// orderedPairs returns the input of interop/java/Backlog.java. It is in time order within each partition.
func orderedPairs(topic string) []*kgo.Record {
	records, start := make([]*kgo.Record, backlogRecords), time.Now().Add(-time.Hour).Truncate(time.Minute)
	for i := range records {
		at := start.Add(time.Duration(i) * 200 * time.Millisecond)
		key, value := fmt.Append(nil, "key-", i/2%25), fmt.Appendf(nil, "%c%d", "LR"[i%2], at.UnixMilli())
		records[i] = &kgo.Record{Topic: topic, Partition: int32(i % partitions), Key: key, Value: value, Timestamp: at}
	}
	return records
}

type backlogResults struct {
	client *kgo.Client
	latest map[string]int // by key
	totals map[string]int // of the latest values, by the first word of the key
}

func (r backlogResults) readUntil(ctx context.Context, kind string, total int) error {
	for r.totals[kind] < total {
		fetches := r.client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			n, err := strconv.Atoi(string(record.Value))
			if err != nil {
				return err
			}
			key := string(record.Key)
			r.totals[strings.Fields(key)[0]] += n - r.latest[key]
			r.latest[key] = n
		}
	}
	return nil
}
