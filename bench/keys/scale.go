// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"syscall"
	"time"

	"gregor/bench/proc"
	"gregor/internal/testing/await"
	"gregor/internal/testing/cgroup"
	"gregor/internal/testing/localgregor"
)

const (
	memoryLimit = 256 << 20
	steps       = 10  // The larger node gets its records in this many steps, and the smaller node gets the first step.
	smallBatch  = 200 // records
	hotEntities = 20  // Their pages fit into the page cache that the limit leaves.
)

var smallValue = randomBytes(8)

// scale compares two nodes with the same memory limit, of which one has ten times the records of the other.
func scale(t *trial) {
	perStep := t.records / steps
	entities := perStep / eventsPerEntity
	loadStep := func(n *node, topic string, step int) float64 {
		entityOf := func(record int) int { return entityInSteps(step*perStep+record, perStep) }
		return microsecondsEach(n.load(topic, perStep, smallBatch, entityOf, smallValue), perStep)
	}

	small, large := t.startCapped(), t.startCapped()
	fmt.Printf("\nWriting to a plain topic: %.2f µs of CPU time for each record\n", loadStep(small, "plain", 0))
	loadStep(small, "events", 0)
	fmt.Print("\n| Records | Peak resident memory, MiB | Anonymous, MiB | Index, bytes a record | Files | CPU, µs a record |\n")
	fmt.Println("|--:|--:|--:|--:|--:|--:|")
	pid := large.pids[0]
	for step := range steps {
		t.must(proc.ResetPeak(pid))
		cost := loadStep(large, "events", step)
		records := (step + 1) * perStep
		bytes, files := large.indexSize("events")
		fmt.Printf("| %d | %.0f | %.0f | %.2f | %d | %.2f |\n",
			records, proc.Status(pid, "VmHWM"), proc.Status(pid, "RssAnon"), float64(bytes)/float64(records), files, cost)
	}
	syscall.Sync()
	_, files := small.indexSize("events")
	fmt.Printf("\nThe index of the smaller node has %d files.\n", files)

	both := func(title string, operation func(n *node, entities int) func() error) {
		t.compare(title,
			side{fmt.Sprint(perStep, " records"), small.server, operation(small, entities)},
			side{fmt.Sprint(t.records, " records"), large.server, operation(large, steps*entities)})
	}
	both("Read 20 cached events", func(n *node, entities int) func() error {
		hot := anyOf(hotEntities)
		return n.reader("events", func() int { return hot() * (entities/hotEntities - 1) }, eventsPerEntity)
	})
	both("Read 20 events of any key", func(n *node, entities int) func() error {
		return n.reader("events", anyOf(entities), eventsPerEntity)
	})
	both("Read a missing key", func(n *node, entities int) func() error { return n.reader("events", countFrom(2*entities), 0) })

	appendAtScale(t, large)
	fmt.Printf("\nPeak resident memory since the last step began: %.0f MiB\n", proc.Status(pid, "VmHWM"))
}

func appendAtScale(t *trial, n *node) {
	entities := t.records / eventsPerEntity
	w := writer{map[int]int64{0: lastInSteps(0, t.records/steps)}, n.appendAfter}
	existing := func(below int) func() int {
		next := anyOf(below)
		return func() int {
			entity := next()
			if _, isKnown := w.last[entity]; !isKnown {
				w.last[entity] = lastInSteps(entity, t.records/steps)
			}
			return entity
		}
	}
	t.compare(fmt.Sprint("Append to ", t.records, " records"),
		side{"plain topic", n.server, n.appendPlain},
		side{"expected offset of a recently written key", n.server, w.to(existing(hotEntities))},
		side{"expected offset of any key", n.server, w.to(existing(entities))},
		side{"new key", n.server, w.to(countFrom(entities))})
	t.must(w.checkConditions())
}

// entityInSteps returns the entity at an offset. Each step has entities of its own, which take turns.
func entityInSteps(offset, perStep int) int {
	entities := perStep / eventsPerEntity
	return offset/perStep*entities + offset%entities
}

// lastInSteps returns the offset of an entity's last event.
func lastInSteps(entity, perStep int) int64 {
	entities := perStep / eventsPerEntity
	return int64((entity/entities+1)*perStep - entities + entity%entities)
}

func (t *trial) startCapped() *node {
	group, err := cgroup.New(memoryLimit)
	if err != nil {
		t.must(fmt.Errorf("the row scale needs root and a cgroup with the memory controller: %w", err))
	}
	t.atEnd(func() {
		if group.Kills() > 0 {
			fmt.Println("The kernel has killed a node for its memory limit.")
		}
		warn(await.Success(time.Minute, group.Remove))
	})

	n := t.startGregor(localgregor.Node{Program: t.gregor, Prefix: group.Enter(nil)})
	n.create("plain", nil)
	n.create("events", conditional)
	return n
}
