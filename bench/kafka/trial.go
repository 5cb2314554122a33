// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"log"
	"syscall"
	"time"

	"gregor/bench/kafka/report"
)

const (
	// stepLimit ends a step that hangs. A step with load has ten times its length on top.
	stepLimit = 3 * time.Minute
	// topicLimit bounds the use of the disk: a topic with more bytes on all nodes together is replaced before the next round.
	topicLimit = 4e9
	// volumeTopicLimit is the same for emulated volumes, whose files are in memory.
	volumeTopicLimit = 1.5e9
)

// trial is one side in one row. The order of calls is warmUp, round several times, and perhaps profile.
type trial struct {
	session *session
	row     row
	side    side
	cluster *cluster
	length  time.Duration // A round should take this long.
	result  report.Side

	topic     topic
	records   int     // The topic has so many, with transaction markers.
	bytes     float64 // The topic has so many on all nodes together.
	perSecond float64 // The last load had this rate.
	counted   bool    // The load's length depends on that rate.

	notBefore time.Time // No round begins earlier.
}

func (s *session) newTrial(r row, side side) *trial {
	t := &trial{session: s, row: r, side: side, cluster: s.clusters[side.cluster], length: s.duration, result: report.Side{Name: side.name}}
	if side.flush {
		t.length /= 2
	}
	return t
}

// label names the row as -rows does.
func (t *trial) label() string { return t.row.name + "@" + t.session.setup(t.row.disk).Suffix() }

// attempt runs a step, unless an earlier one has failed.
func (t *trial) attempt(ctx context.Context, step func(context.Context) error) {
	if t.result.Failure != "" || ctx.Err() != nil {
		return
	}
	limit := stepLimit + 10*t.length
	if t.row.kind == report.Day {
		limit = dayLimit
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := step(limited)
	if err != nil && ctx.Err() == nil { // An interrupted row is dropped as a whole.
		t.result.Failure = err.Error()
		log.Printf("%s %s has FAILED: %v", t.label(), t.side.name, err)
	}
}

// count returns how many records a tool that has no time limit needs for about the given time. Without the lower bound, a
// time shorter than the tool's start would lower the rate and the count with each load.
func (t *trial) count(d time.Duration, least int) int {
	t.counted = true
	return max(least, recordsIn(d, t.perSecond))
}

func recordsIn(d time.Duration, perSecond float64) int { return max(1, int(d.Seconds()*perSecond)) }

// warmUp writes to the new topic, and learns the side's rate. The first load of a tool is too small and too cold for that.
func (t *trial) warmUp(ctx context.Context) error {
	if t.row.setting == newNode || t.row.ownLength {
		return nil
	}
	d := t.length / 4
	for i := range 3 {
		load, err := t.unmeasured(ctx, d)
		if err != nil {
			return err
		}
		if !t.counted || (i > 0 && !isTooShort(load, d)) {
			break
		}
	}
	t.flush()
	return nil
}

// isTooShort tells whether the rate was so underestimated that the client's start weighs too much in a load.
func isTooShort(load report.Load, wanted time.Duration) bool {
	return load.Seconds < 0.55*wanted.Seconds()
}

func (t *trial) keepBusy(ctx context.Context, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit+10*d)
	defer cancel()
	for end := time.Now().Add(d); time.Now().Before(end); {
		if _, err := t.unmeasured(ctx, min(time.Until(end), 2*time.Second)); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) unmeasured(ctx context.Context, d time.Duration) (report.Load, error) {
	if err := t.ensureTopic(ctx); err != nil {
		return report.Load{}, err
	}
	out, err := t.row.load(ctx, t, d)
	if err != nil {
		return report.Load{}, err
	}
	return out.Load, t.verify(ctx, out)
}

// flush leaves no dirty pages, and makes room in the page cache.
func (t *trial) flush() {
	syscall.Sync()
	if t.topic.name != "" && !t.row.keepsTopic {
		t.topic.evict()
	}
}

func (t *trial) round(ctx context.Context) error {
	select {
	case <-time.After(time.Until(t.notBefore)):
	case <-ctx.Done():
		return ctx.Err()
	}

	if t.row.kind == report.Day { // The day before may have ended with a restart.
		if err := t.session.warmJVMs(ctx, t.row, t.side); err != nil {
			return fmt.Errorf("warm-up: %w", err)
		}
	}

	measure := t.measureLoad
	if t.row.setting == newNode {
		measure = t.measureStart
	}
	sample, err := measure(ctx)
	if err == nil && t.counted && isTooShort(sample.Load, t.length) {
		sample, err = measure(ctx) // The second attempt knows the rate better.
	}
	if err != nil {
		return err
	}
	t.result.Rounds = append(t.result.Rounds, sample)
	log.Printf("%s %-16s %8d records in %.2f s; CPU-s: servers %.3f, machine %.3f, JIT %.3f, client %.3f, other sides %.3f",
		t.label(), t.side.name, sample.Records, sample.Seconds,
		sample.Servers, sample.Machine, sample.Compiler, sample.Client, sample.OtherSides)
	return nil
}

func (t *trial) measureLoad(ctx context.Context) (report.Sample, error) {
	if err := t.ensureTopic(ctx); err != nil {
		return report.Sample{}, err
	}
	if t.row.sustained {
		if _, err := t.unmeasured(ctx, t.length); err != nil {
			return report.Sample{}, err
		}
	}
	t.session.settle()
	m, err := t.session.startMeter(t.cluster)
	if err != nil {
		return report.Sample{}, err
	}
	out, device, err := t.loadAndSync(ctx)
	if err != nil {
		return report.Sample{}, err
	}
	usage, err := m.stop()
	if err != nil {
		return report.Sample{}, err
	}
	t.flush()
	sample := report.Sample{Load: out.Load, Usage: usage, Device: device, Figures: out.figures, Events: out.events}
	return sample, t.verify(ctx, out)
}

func (t *trial) ensureTopic(ctx context.Context) error {
	if t.side.system == bookKeeper {
		return nil
	}
	limit := topicLimit
	if t.row.disk != localDisk {
		limit = volumeTopicLimit
	}
	if t.row.ownLength || (t.bytes > limit && !t.row.keepsTopic) {
		if err := deleteTopics(ctx, t); err != nil {
			return err
		}
	}
	if t.topic.name != "" {
		return nil
	}
	created := topic{
		cluster: t.cluster, disk: t.row.disk, name: t.session.newTopicName(), partitions: t.row.partitions,
		configs: t.side.topicConfigs(), lastFollows: t.row.stopsFollower, replicas: t.row.replicas,
	}
	if err := created.create(ctx); err != nil {
		return err
	}
	t.topic, t.records, t.bytes = created, 0, 0
	return nil
}

// verify compares the client's report with the topic, and keeps its rate. The Java program does the same for ledgers.
func (t *trial) verify(ctx context.Context, out outcome) error {
	if out.Records <= 0 || out.Seconds <= 0 {
		return fmt.Errorf("the client reports %d records in %g s", out.Records, out.Seconds)
	}
	t.perSecond = float64(out.Records) / out.Seconds
	if t.side.system == bookKeeper {
		return nil
	}
	size, err := t.topic.size(ctx)
	if err != nil {
		return err
	}
	grown := size - t.records
	t.records = size
	t.bytes += float64(grown) * float64(out.RecordSize*t.session.nodes)
	return out.agreesWith(grown)
}

func (o outcome) agreesWith(grown int) error {
	if grown == o.appended || (o.markers && grown > o.appended) {
		return nil
	}
	return fmt.Errorf("the client reports %d records, but the topic has grown by %d", o.appended, grown)
}
