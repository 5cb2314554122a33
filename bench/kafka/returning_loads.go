// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"gregor/bench/kafka/report"
	"gregor/bench/raw"
)

const (
	longAbsence  = 15 * time.Second
	shortAbsence = 4 * time.Second
)

// steadyProducer sends encoded requests at a fixed rate, with a connection for each partition. Unlike Kafka's tool it can go on for
// as long as a reader needs to catch up.
type steadyProducer struct {
	recordsPerSecond, recordsPerBatch int
	// absence is the time for which the consumer or the follower is away.
	absence time.Duration
}

// interval returns the time between two requests for a partition.
func (p steadyProducer) interval(partitions int) time.Duration {
	return time.Duration(partitions*p.recordsPerBatch) * time.Second / time.Duration(p.recordsPerSecond)
}

// missed returns the number of records that are sent during the absence.
func (p steadyProducer) missed() int { return recordsIn(p.absence, float64(p.recordsPerSecond)) }

// around produces during the absence and then during catchUp, which returns its time in seconds. The outcome has the missed records
// in that time, and the producer's latency from the end of the absence on.
func (p steadyProducer) around(
	ctx context.Context, to topic, leaders map[string][]int32, catchUp func() (float64, error),
) (outcome, error) {
	batch := raw.Batch(p.recordsPerBatch, encodedRecordSize)
	interval := p.interval(to.partitions)
	producing, stop := context.WithCancel(ctx)
	defer stop()

	var connections sync.WaitGroup
	latencies, errs := make([][]time.Duration, to.partitions), make([]error, to.partitions)
	start := time.Now()
	for addr, led := range leaders {
		for _, i := range led {
			connections.Go(func() {
				conn, err := raw.Dial(ctx, addr)
				if err != nil {
					errs[i] = err
					return
				}
				defer conn.Close()
				first := start.Add(interval * time.Duration(i) / time.Duration(to.partitions))
				latencies[i], errs[i] = conn.Pace(raw.Produce(to.name, []int32{i}, batch, -1), first, interval, producing.Done())
			})
		}
	}

	select {
	case <-time.After(p.absence):
	case <-ctx.Done():
	}
	seconds, err := catchUp()
	stop()
	connections.Wait()
	if err := errors.Join(append(errs, err)...); err != nil {
		return outcome{}, err
	}
	return p.outcome(latencies, seconds)
}

func (p steadyProducer) outcome(latencies [][]time.Duration, seconds float64) (outcome, error) {
	out := outcome{Load: report.Load{Records: p.missed(), RecordSize: encodedRecordSize, Seconds: seconds}, timesAPart: true}
	duringAbsence := int(p.absence / p.interval(len(latencies)))

	var afterwards []time.Duration
	for _, times := range latencies {
		if len(times) <= duringAbsence {
			return outcome{}, errors.New("the producer has not reached its rate")
		}
		out.appended += len(times) * p.recordsPerBatch
		afterwards = slices.Concat(afterwards, times[duringAbsence:])
	}
	out.Latency = percentiles(afterwards)
	return out, nil
}

func consumerCatchesUp(ctx context.Context, t *trial, _ time.Duration) (outcome, error) {
	return steadyProducer{recordsPerSecond: 40_000, recordsPerBatch: 16, absence: longAbsence}.aroundConsumer(ctx, t)
}

// consumerHasPaused first lets the group read a batch of each partition.
func consumerHasPaused(ctx context.Context, t *trial, _ time.Duration) (outcome, error) {
	first, err := t.fill(ctx, 0)
	if err != nil {
		return outcome{}, err
	}
	output, err := t.session.clients.tools.run(ctx, consumerProgram(t, t.topic.name, first, false))
	if err != nil {
		return outcome{}, err
	}
	if _, err := parseConsumers(output, 1, first, first); err != nil {
		return outcome{}, err
	}

	out, err := steadyProducer{recordsPerSecond: 80_000, recordsPerBatch: 64, absence: shortAbsence}.aroundConsumer(ctx, t)
	out.appended += first
	return out, err
}

// aroundConsumer is around for a consumer. On several nodes, it has the rate of replicatedProducer.
func (p steadyProducer) aroundConsumer(ctx context.Context, t *trial) (outcome, error) {
	leaders, err := t.topic.leaders(ctx)
	if err != nil {
		return outcome{}, err
	}

	if t.session.nodes > 1 {
		p.recordsPerSecond, p.recordsPerBatch = replicatedProducer.recordsPerSecond, replicatedProducer.recordsPerBatch
	}
	return p.around(ctx, t.topic, leaders, func() (float64, error) {
		output, err := t.session.clients.tools.run(ctx, consumerProgram(t, t.topic.name, p.missed(), false))
		if err != nil {
			return 0, err
		}
		times, err := parseConsumers(output, 1, p.missed(), p.missed()+maxPollRecords)
		return times.fetching, err
	})
}

// replicatedProducer leaves CPU time for catching up, even where three nodes share two cores.
var replicatedProducer = steadyProducer{recordsPerSecond: 20_000, recordsPerBatch: 64, absence: longAbsence}

// followerCatchesUp needs a topic of which the last node leads no partition.
func followerCatchesUp(ctx context.Context, t *trial, _ time.Duration) (outcome, error) {
	leaders, err := t.topic.leaders(ctx)
	if err != nil {
		return outcome{}, err
	}
	c := t.cluster
	follower := c.nodes[len(c.nodes)-1]
	if len(leaders[follower.addr]) > 0 {
		return outcome{}, errors.New("the follower has become a leader")
	}
	if err := c.shutDown(follower); err != nil {
		return outcome{}, err
	}

	return replicatedProducer.around(ctx, t.topic, leaders, func() (float64, error) {
		start := time.Now()
		if err := follower.start(); err != nil {
			return 0, err
		}
		err := c.until(ctx, 50*time.Millisecond, func() error {
			_, err := t.topic.leaders(ctx)
			return err
		})
		return time.Since(start).Seconds(), err
	})
}
