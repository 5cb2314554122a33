// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"time"

	"gregor/bench/kafka/report"
	"gregor/bench/raw"
)

// measureStart times a new node from the start of its process to its first acknowledged record.
func (t *trial) measureStart(ctx context.Context) (report.Sample, error) {
	c, err := t.session.newCluster(ctx, t.side, t.session.scratch)
	if err != nil {
		return report.Sample{}, err
	}
	defer c.stop()
	const size, pause = 100, time.Millisecond
	first := topic{cluster: c, disk: t.row.disk, name: "first", partitions: 1}
	request := raw.Produce(first.name, []int32{0}, raw.Batch(1, size), -1)
	t.session.settle()

	start := time.Now()
	if err := c.start(ctx); err != nil {
		return report.Sample{}, err
	}
	if err := c.until(ctx, pause, func() error { return first.requestCreation(ctx) }); err != nil {
		return report.Sample{}, err
	}
	err = c.until(ctx, pause, func() error {
		_, err := repeat(ctx, c.bootstrap(), request, func(sent int) bool { return sent == 0 })
		return err
	})
	if err != nil {
		return report.Sample{}, err
	}
	elapsed := time.Since(start)

	used, err := cpuTime(c.pids())
	return report.Sample{
		Load:  report.Load{Records: 1, RecordSize: size, Seconds: elapsed.Seconds()},
		Usage: report.Usage{Servers: used.Seconds(), MemoryMB: peakMemory(c.pids())},
	}, err
}
