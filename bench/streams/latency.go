// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// latency sends 1,000 records a second through a workload, and measures the time until a consumer has each result.
func (b *bench) latency(ctx context.Context, t trial, name string) error {
	const warmUp, measured = 3000, 5000
	if err := b.fill(ctx, t.in, 0, 0, 0); err != nil {
		return err
	}
	workload := name
	if name == "latency" {
		workload = "map"
	}
	a, err := t.start(ctx, workload, -1, -1)
	if err == nil {
		err = a.await(ready)
	}
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(b.brokers), kgo.DefaultProduceTopic(t.in), kgo.ProducerLinger(0), kgo.ConsumeTopics(t.out))
	if err != nil {
		return err
	}
	defer client.Close()
	began := time.Now()
	go func() {
		for i, tick := 0, time.Tick(time.Millisecond); i < warmUp+measured; i++ {
			<-tick
			client.Produce(ctx, kgo.KeyStringRecord(strconv.Itoa(i), fmt.Sprint(time.Since(began).Seconds())), nil)
		}
	}()
	var millis []float64
	for len(millis) < warmUp+measured {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			sent, err := strconv.ParseFloat(string(r.Value), 64)
			if err != nil {
				return err
			}
			millis = append(millis, 1000*(time.Since(began).Seconds()-sent))
		}
	}
	millis = slices.Sorted(slices.Values(millis[warmUp:]))
	fmt.Printf("%-13s %-7s median %.1f ms, 99th percentile %.1f ms\n", name, t.name, millis[measured/2], millis[measured*99/100])
	return a.stop()
}
