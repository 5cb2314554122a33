// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"slices"
	"time"

	"gregor/bench/kafka/report"
	"gregor/bench/raw"
	"gregor/internal/base/wait"
)

// manyInFlight has producers with one request in flight to each leader. No commit contains a batch twice, so a journal cannot
// compress the commit.
func manyInFlight(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	const producers, recordsPerBatch = 13, 16
	leaders, err := t.topic.leaders(ctx)
	if err != nil {
		return outcome{}, err
	}

	type sender struct {
		addr      string
		request   []byte
		latencies []time.Duration
	}
	var senders []sender
	randomBatch := func(int32) []byte { return raw.BatchOfValues(wideRequests{}.values(recordsPerBatch)) }
	for addr, led := range leaders {
		for range producers {
			senders = append(senders, sender{addr: addr, request: raw.ProduceEach(t.topic.name, led, randomBatch, -1)})
		}
	}

	start := time.Now()
	err = wait.InParallel(len(senders), len(senders), func(i int) error {
		s := &senders[i]
		conn, err := raw.Dial(ctx, s.addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		s.latencies, err = conn.Repeat(s.request, 1, func(sent int) bool { return sent == 0 || time.Since(start) < d })
		return err
	})
	if err != nil {
		return outcome{}, err
	}

	load := report.Load{RecordSize: encodedRecordSize, Seconds: time.Since(start).Seconds()}
	var latencies []time.Duration
	for _, s := range senders {
		load.Records += len(s.latencies) * len(leaders[s.addr]) * recordsPerBatch
		latencies = slices.Concat(latencies, s.latencies)
	}
	load.Latency = percentiles(latencies)
	return outcome{Load: load, appended: load.Records}, nil
}
