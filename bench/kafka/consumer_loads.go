// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

func consumerProgram(t *trial, group string, records int, tls bool) []string {
	words := []string{
		"org.apache.kafka.tools.ConsumerPerformance", "--topic", t.topic.name, "--group", group,
		"--num-records", strconv.Itoa(records), "--timeout", "60000", "--command-property", "client.id=" + group,
	}
	return append(words, t.cluster.connectionFlags(tls)...)
}

// tailConsumers is a producer with groups of one member that read its records.
type tailConsumers struct {
	groups int
	tls    bool
}

// run uses the same groups for all rounds, so each continues at the offsets that the one before has committed.
func (c tailConsumers) run(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	p := producers{size: 1000, tls: c.tls}
	records := t.count(d, p.leastRecords())

	var programs [][]string
	for i := range c.groups {
		programs = append(programs, consumerProgram(t, fmt.Sprintf("%s-%d", t.topic.name, i), records, c.tls))
	}
	output, err := t.session.clients.tools.run(ctx, append(programs, p.program(t, records, 0))...)
	if err != nil {
		return outcome{}, err
	}

	load, err := parseProducers(output, 1, records)
	if err != nil {
		return outcome{}, err
	}
	times, err := parseConsumers(output, c.groups, records, records)
	if err != nil {
		return outcome{}, err
	}

	load.RecordSize = p.size
	load.Seconds = times.total()
	return outcome{Load: load, appended: records}, nil
}

// fill appends about so many bytes, the same amount to each partition. It returns the number of records.
func (t *trial) fill(ctx context.Context, bytes float64) (int, error) {
	requests := max(1, int(bytes)/(fullBatches.recordsPerBatch*encodedRecordSize*t.row.partitions))
	filled, err := fullBatches.send(ctx, t.topic, func(sent int) bool { return sent < requests })
	return filled.Records, err
}

// consumeFromStart fills the topic in its first call, which is part of the warm-up, with the same amount on all sides.
func consumeFromStart(ctx context.Context, t *trial, _ time.Duration) (out outcome, err error) {
	if t.records == 0 {
		out.appended, err = t.fill(ctx, min(400e6*t.length.Seconds(), topicLimit)/float64(t.session.nodes))
		if err != nil {
			return outcome{}, err
		}
	}

	out.Records = t.records + out.appended
	out.RecordSize = encodedRecordSize
	group := fmt.Sprintf("%s-%d", t.topic.name, time.Now().UnixNano())
	output, err := t.session.clients.tools.run(ctx, consumerProgram(t, group, out.Records, false))
	if err != nil {
		return outcome{}, err
	}

	times, err := parseConsumers(output, 1, out.Records, out.Records)
	out.Seconds = times.fetching
	return out, err
}

const (
	consumerLag = 30 * time.Second
	// maxPollRecords is the consumer's default. The tool ends after the poll in which it reaches its count.
	maxPollRecords = 500
)

// laggingConsumer reads old records while a producer writes as many new ones.
type laggingConsumer struct {
	// returns means that nobody was reading when the old records were written. Otherwise the consumer was behind then, too.
	returns bool
}

// run writes the backlog for all rounds in its first call, which is the warm-up. So the records of all sides grow old at
// the same time. For that, a round has a fixed number of records.
func (c laggingConsumer) run(ctx context.Context, t *trial, d time.Duration) (outcome, error) {
	perSecond := 120_000.0
	if t.session.nodes > 1 {
		perSecond /= 2
	}
	if t.row.disk != localDisk {
		perSecond /= 3 // A volume keeps all of these records in memory.
	}
	records := recordsIn(d, perSecond)
	if t.records > 0 {
		return produceAndConsume(ctx, t, records)
	}

	backlog := recordsIn(time.Duration(t.session.rounds+1)*t.length, perSecond)
	filled, err := t.fill(ctx, float64(backlog*encodedRecordSize))
	if err != nil {
		return outcome{}, err
	}

	// The consumer is faster than the producer. In short steps it stays behind while the backlog is replaced.
	steps := 1
	if !c.returns {
		steps = (backlog+recordsIn(t.length, perSecond))/records + 1
	}
	var out outcome
	for range steps {
		out, err = produceAndConsume(ctx, t, records)
		if err != nil {
			return outcome{}, err
		}
	}

	out.appended = filled + steps*records
	t.notBefore = time.Now().Add(consumerLag)
	return out, nil
}

func produceAndConsume(ctx context.Context, t *trial, records int) (out outcome, err error) {
	p := producers{size: encodedRecordSize}
	output, err := t.session.clients.tools.run(ctx, consumerProgram(t, t.topic.name, records, false), p.program(t, records, 0))
	if err != nil {
		return outcome{}, err
	}

	out.Load, err = parseProducers(output, 1, records)
	if err != nil {
		return outcome{}, err
	}
	times, err := parseConsumers(output, 1, records, records+maxPollRecords)
	if err != nil {
		return outcome{}, err
	}

	out.RecordSize = p.size
	out.Seconds = max(out.Seconds, times.total())
	out.appended = records
	return out, nil
}
