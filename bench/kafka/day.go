// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/kafka/probe"
	"gregor/bench/kafka/report"
	"gregor/internal/base/wait"
)

// This file runs a working day. The probe's producer and consumer run from its start to its end, while one event after another
// happens. Only the records that are due during an event count. What prepares an event or cleans up after it is not measured.

const (
	// dayLimit ends a day that hangs.
	dayLimit = 30 * time.Minute
	// aftermath belongs to each event, because a disk may still be busy when the event's work is done.
	aftermath = time.Second
	// dayPoll is the time between two checks for the end of an event. More checks would disturb the probe.
	dayPoll = 100 * time.Millisecond
)

// dayProperties let retention and compaction begin soon after an event has asked for them.
var dayProperties = []string{"log.retention.check.interval.ms=1000", "log.cleaner.backoff.ms=1000"}

// workingDay is the load of a row of the kind report.Day.
type workingDay struct{ recordsPerSecond int }

// day is a working day of one side.
type day struct {
	*trial
	probe *probe.Probe
	admin *kadm.Client
	began time.Time

	// other is the topic that the present event works on, if there is one.
	other topic
	// intact means that other is a history with all its records on all nodes, which the next event can use again.
	intact   bool
	history  *history
	requests [][]byte // They write the history to other, and each is sent twice.
	leftover string   // This names a file that an event has left on the disk.
}

// run without events only runs the probe for the given time, which warms a JVM.
func (w workingDay) run(ctx context.Context, t *trial, length time.Duration) (out outcome, err error) {
	var brokers []string
	for _, n := range t.cluster.nodes {
		brokers = append(brokers, n.addr)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.MetadataMinAge(dayPoll))
	if err != nil {
		return outcome{}, err
	}
	defer client.Close()

	d := &day{trial: t, admin: kadm.NewClient(client), history: newHistory(t.length), began: time.Now()}
	target := probe.Target{Brokers: brokers, Topic: t.topic.name, Partitions: t.topic.partitions, RecordsPerSecond: w.recordsPerSecond}
	d.probe, err = probe.Start(ctx, target)
	if err != nil {
		return outcome{}, err
	}
	defer d.probe.Close()
	defer func() { err = errors.Join(err, d.cleanUp(ctx)) }()

	if err := wait.Sleep(ctx, min(length, 2*time.Second)); err != nil {
		return outcome{}, err
	}
	for _, e := range t.row.events {
		measured, err := d.measure(ctx, e)
		if err != nil {
			return outcome{}, fmt.Errorf("event %s: %w", e.name, err)
		}
		out.events = append(out.events, measured)
		log.Printf("%s %-16s %-12s %5.1f s; acknowledged %v ms, read %v ms",
			t.label(), t.side.name, e.name, measured.Seconds, measured.Acknowledged, measured.Read)
	}

	if err := d.restoreLeaders(ctx); err != nil {
		return outcome{}, err
	}
	out.appended, err = d.probe.Finish(ctx)
	out.Load = report.Load{Records: out.appended, RecordSize: probe.RecordSize, Seconds: time.Since(d.began).Seconds()}
	out.timesAPart = true
	return out, err
}

func (d *day) measure(ctx context.Context, e event) (report.Event, error) {
	if err := d.prepare(ctx, e); err != nil {
		return report.Event{}, fmt.Errorf("preparation: %w", err)
	}

	start := time.Now()
	if err := e.happen(d, ctx); err != nil {
		return report.Event{}, err
	}
	// The event goes on until the probe has worked off its backlog, because later records wait behind that backlog.
	if err := d.probe.CatchUp(ctx); err != nil {
		return report.Event{}, err
	}
	if err := wait.Sleep(ctx, aftermath); err != nil {
		return report.Event{}, err
	}

	seconds := time.Since(start).Seconds()
	latencies, err := d.probe.Since(ctx, start)
	if err != nil {
		return report.Event{}, err
	}
	return report.Event{
		Title: e.titleAt(d.length), Seconds: seconds, Acknowledged: waitsOf(latencies.Acknowledged), Read: waitsOf(latencies.Read),
	}, nil
}

func waitsOf(latencies []time.Duration) report.Waits {
	p := percentiles(latencies)
	return report.Waits{P50: p.P50, P99: p.P99, Max: milliseconds(slices.Max(latencies))}
}

// prepare gives each event the same start, whichever events came before: the leaders are balanced, nothing is left to write, the
// other topic is not in the page cache, and the probe has no backlog.
func (d *day) prepare(ctx context.Context, e event) error {
	if err := d.restoreLeaders(ctx); err != nil {
		return err
	}
	if !e.usesHistory || !d.intact {
		if err := d.cleanUp(ctx); err != nil {
			return err
		}
	}
	if e.prepare != nil {
		if err := e.prepare(d, ctx); err != nil {
			return err
		}
	}

	syscall.Sync()
	if d.other.name != "" {
		evictFiles(d.other.files("*.log"), 0)
	}
	if err := d.probe.CatchUp(ctx); err != nil {
		return err
	}
	return wait.Sleep(ctx, aftermath)
}

// createOther gives a topic its cluster, disk and name. It does not get the settings of the side's topics.
func (d *day) createOther(ctx context.Context, t topic) error {
	t.cluster, t.disk = d.cluster, d.row.disk
	t.name = d.session.newTopicName()
	d.other = t
	return t.create(ctx)
}

// cleanUp removes what the last event has left. Volumes get the memory back.
func (d *day) cleanUp(ctx context.Context) error {
	deleted, file := d.other, d.leftover
	d.other, d.leftover = topic{}, ""
	d.intact = false
	if (deleted.name == "" && file == "") || ctx.Err() != nil {
		return nil //nolint:nilerr // An interrupted run removes its whole directory.
	}

	if err := os.RemoveAll(file); err != nil {
		return err
	}
	if deleted.name != "" {
		if err := deleted.requestDeletion(ctx); err != nil {
			return err
		}
		if err := deleted.awaitRemoval(ctx); err != nil {
			return err
		}
	}
	return d.session.volumes[d.row.disk].trim()
}

// restoreLeaders returns when all replicas of all topics are in sync, and each partition's first replica leads it.
func (d *day) restoreLeaders(ctx context.Context) error {
	const limit = 6 * time.Minute // After repeated stalls, Gregor keeps a disk's replicas out of sync for up to 320 s.
	return d.cluster.untilWithin(ctx, limit, dayPoll, func() error {
		topics, err := d.admin.ListTopicsWithInternal(ctx)
		if err != nil {
			return err
		}
		displaced, err := displacedLeaders(topics)
		if err != nil || len(displaced) == 0 {
			return err
		}

		// The next attempt sees whether the elections have succeeded.
		if _, err := d.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, displaced); err != nil {
			return err
		}
		return fmt.Errorf("these partitions are not led by their first replicas: %v", displaced.Sorted())
	})
}

// displacedLeaders returns the partitions that their first replica does not lead. It fails unless all replicas are in sync.
func displacedLeaders(topics kadm.TopicDetails) (kadm.TopicsSet, error) {
	var displaced kadm.TopicsSet
	for _, t := range topics {
		for _, p := range t.Partitions {
			if len(p.ISR) == 0 || len(p.ISR) < len(p.Replicas) {
				return nil, fmt.Errorf("partition %d of %s has the in-sync replicas %v of %v", p.Partition, t.Topic, p.ISR, p.Replicas)
			}
			if p.Leader != p.Replicas[0] {
				displaced.Add(t.Topic, p.Partition)
			}
		}
	}
	return displaced, nil
}
