// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// usualTimed is the default number of records whose latency is measured. They follow a warm-up of three seconds.
const usualTimed = 5000

// pacedLoad is the input and the application of a workload that measures latency.
type pacedLoad struct {
	application string
	partitions  int32
	rate        int // records a second
	args        []string
}

// pacedLoads are by the name of the workload. With fewer records in each partition, more upstream tasks are quiet.
// Java ignores the argument commit, and always has that interval.
var pacedLoads = map[string]pacedLoad{
	"latency":       {application: "map", partitions: partitions, rate: 1000},
	"merge-latency": {application: "merge-latency", partitions: partitions, rate: 1000},
	"merge-quiet":   {application: "merge-latency", partitions: 12, rate: 300},
	"merge-commit":  {application: "merge-latency", partitions: 12, rate: 300, args: []string{"commit=30000"}},
}

// latency sends records through a workload at a steady rate, and measures the time until a consumer has each result.
func (b *bench) latency(ctx context.Context, t trial, name string) error {
	load := pacedLoads[name]
	warmUp, measured := 3*load.rate*b.timed/usualTimed, b.timed
	if _, err := kadm.NewClient(b.client).CreateTopic(ctx, load.partitions, -1, nil, t.in); err != nil {
		return err
	}
	a, err := t.start(ctx, load.application, -1, -1, load.args...)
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
		for i, tick := 0, time.Tick(time.Second/time.Duration(load.rate)); i < warmUp+measured; i++ {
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
	fmt.Printf("%-13s %-7s median %.1f ms, 90th percentile %.1f ms, 99th percentile %.1f ms\n",
		name, t.name, millis[measured/2], millis[measured*90/100], millis[measured*99/100])
	return a.stop()
}
