// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/bench/raw"
	"gregor/internal/base/wait"
)

// event is a part of a working day.
type event struct {
	name, title, description string
	optional                 bool // It takes long, so it happens only if -events names it.
	needsThree, needsVolume  bool
	usesHistory              bool // It can use the history that the event before it has left intact.

	// prepare is not measured, and may be nil. happen returns when the work is done, and fails unless it has seen the work's effect.
	prepare, happen func(*day, context.Context) error
}

// events has the restart last, because Kafka's JVMs are cold afterwards.
var events = []event{
	{
		name: "quiet", title: "nothing else", happen: (*day).rest,
		description: "Nothing else happens for 10 s.",
	},
	{
		name: "rolls", title: "another topic rolls segments", prepare: (*day).createHistory, happen: (*day).roll,
		description: "Another topic gets 600 MB at 40 MB/s, or at 20 MB/s on three nodes, and rolls three segments of 200 MB.",
	},
	{
		name: "replay", title: "a consumer replays 600 MB", usesHistory: true, prepare: (*day).ensureHistory, happen: (*day).replay,
		description: "A consumer reads 600 MB from the disk at full speed.",
	},
	{
		name: "compaction", title: "600 MB are compacted", usesHistory: true, prepare: (*day).ensureHistory, happen: (*day).compact,
		description: "Each node compacts 600 MB, of which half is outdated.",
	},
	{
		name: "retention", title: "retention deletes 600 MB", usesHistory: true, prepare: (*day).ensureHistory, happen: (*day).expire,
		description: "Retention deletes 600 MB on each node.",
	},
	{
		name: "wide-topic", title: "a topic of 1,000 partitions is created", happen: (*day).createWideTopic,
		description: "A topic of 1,000 partitions is created, and each partition gets a record.",
	},
	{
		name: "move", title: "a replica of 600 MB is moved", needsThree: true, prepare: (*day).fillTwoReplicas, happen: (*day).move,
		description: "A replica of 600 MB is reassigned from the second node to the third, without a throttle.",
	},
	{
		name: "stall-300ms", title: "a volume stalls five times for 300 ms", needsVolume: true,
		happen:      stalls(5, 300*time.Millisecond, time.Second),
		description: "The first node's volume answers nothing for 300 ms, five times, with pauses of 1 s.",
	},
	{
		name: "stall-3s", title: "a volume stalls for 3 s", needsVolume: true, happen: stalls(1, 3*time.Second, 0),
		description: "The first node's volume answers nothing for 3 s.",
	},
	{
		name: "stall-late", title: "a volume stalls for 3 s, 25 s after the start", optional: true, needsVolume: true,
		prepare: (*day).awaitLateStall, happen: stalls(1, 3*time.Second, 0),
		description: "The first node's volume answers nothing for 3 s, when the producer has run for at least 25 s.",
	},
	{
		name: "stall-series", title: "a volume stalls four times for 3 s", optional: true, needsVolume: true,
		happen:      stalls(4, 3*time.Second, 3500*time.Millisecond),
		description: "The first node's volume answers nothing for 3 s, four times, with pauses of 3.5 s. Unlike a single stall, some of these meet a commit of the file system's own journal.",
	},
	{
		name: "stall-25s", title: "a volume stalls for 25 s", optional: true, needsVolume: true, happen: stalls(1, 25*time.Second, 0),
		description: "The first node's volume answers nothing for 25 s.",
	},
	{
		name: "copy", title: "another program copies 2 GB", optional: true, happen: (*day).copyFile,
		description: "`dd` writes 2 GB to the first node's disk, and syncs the file at the end.",
	},
	{
		name: "restart", title: "rolling restart", needsThree: true, happen: (*day).restart,
		description: "Each node in turn is shut down and started. When it is in sync, it gets its partitions back.",
	},
}

// chooseEvents keeps the order of the table of events, whatever the order of the names.
func chooseEvents(names string) ([]event, error) {
	chosen := strings.Split(names, ",")
	for _, name := range chosen {
		if name != "all" && name != "usual" && !slices.ContainsFunc(events, func(e event) bool { return e.name == name }) {
			return nil, fmt.Errorf("there is no event %q; -list shows them", name)
		}
	}

	return slices.DeleteFunc(slices.Clone(events), func(e event) bool {
		asUsual := slices.Contains(chosen, "usual") && !e.optional
		return !asUsual && !slices.Contains(chosen, "all") && !slices.Contains(chosen, e.name)
	}), nil
}

// possibleEvents returns those of the events that can happen with a layout and a disk.
func possibleEvents(chosen []event, l layout, disk string) []event {
	return slices.DeleteFunc(slices.Clone(chosen), func(e event) bool {
		return (e.needsThree && l.nodes < 3) || (e.needsVolume && disk == localDisk)
	})
}

// titleAt keeps the figures of a trial run from being taken for those of the full size.
func (e event) titleAt(length time.Duration) string {
	if length >= fullSizeFrom {
		return e.title
	}
	return fmt.Sprintf("%s (shrunk to %d %%)", e.title, scaled(100, length))
}

func (d *day) shortened(full time.Duration) time.Duration {
	return time.Duration(scaled(int(full.Milliseconds()), d.length)) * time.Millisecond
}

func (d *day) rest(ctx context.Context) error {
	return wait.Sleep(ctx, d.shortened(10*time.Second-aftermath))
}

func (d *day) createWideTopic(ctx context.Context) error {
	if err := d.createOther(ctx, topic{partitions: scaled(1000, d.length)}); err != nil {
		return err
	}
	leaders, err := d.other.leaders(ctx)
	if err != nil {
		return err
	}

	for addr, partitions := range leaders {
		request := raw.Produce(d.other.name, partitions, raw.Batch(1, smallRecordSize), -1)
		if _, err := repeat(ctx, addr, request, func(sent int) bool { return sent == 0 }); err != nil {
			return err
		}
	}
	size, err := d.other.size(ctx)
	if err != nil {
		return err
	}
	return outcome{appended: d.other.partitions}.agreesWith(size)
}

// awaitLateStall lets the logs use up what they have reserved at their start.
func (d *day) awaitLateStall(ctx context.Context) error {
	return wait.Sleep(ctx, d.shortened(25*time.Second)-aftermath-time.Since(d.began))
}

func stalls(count int, each, pause time.Duration) func(*day, context.Context) error {
	return func(d *day, ctx context.Context) error {
		for i := range count {
			if i > 0 {
				time.Sleep(d.shortened(pause))
			}
			if err := d.session.volumes[d.row.disk][0].Stall(ctx, d.shortened(each)); err != nil {
				return err
			}
		}
		return nil
	}
}

func (d *day) copyFile(ctx context.Context) error {
	megabytes := scaled(2000, d.length)
	file := filepath.Join(d.session.folderOn(d.row.disk), "copy")
	d.leftover = file
	if _, err := outputOf("dd", "if=/dev/zero", "of="+file, "bs=1MB", "count="+strconv.Itoa(megabytes), "conv=fsync"); err != nil {
		return err
	}

	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if info.Size() != int64(megabytes)*1e6 {
		return fmt.Errorf("the copy has %d bytes instead of %d MB", info.Size(), megabytes)
	}
	return ctx.Err()
}

func (d *day) restart(ctx context.Context) error {
	c := d.cluster
	clear(c.warmed)
	for i, n := range c.nodes {
		if err := c.shutDown(n); err != nil {
			return err
		}
		// Metadata from before the shutdown would let the node seem to be back at once.
		if err := c.until(ctx, dayPoll, func() error { return d.checkLeadsNothing(ctx, int32(i+1)) }); err != nil {
			return err
		}

		if err := n.start(); err != nil {
			return err
		}
		if err := c.await(ctx); err != nil {
			return err
		}
		if err := d.restoreLeaders(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (d *day) checkLeadsNothing(ctx context.Context, id int32) error {
	topics, err := d.admin.ListTopics(ctx, d.topic.name)
	if err != nil {
		return err
	}
	for _, p := range topics[d.topic.name].Partitions {
		if p.Leader == id {
			return errors.New("a node that is shut down still leads a partition")
		}
	}
	return topics.Error()
}
