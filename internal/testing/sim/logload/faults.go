// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/testing/sim/logmodel"
)

// drawEnding draws a way to go down that loses nothing acknowledged.
func (w *Workload) drawEnding() Ending {
	if w.world.Simulated && w.world.Durable {
		return pick(w.dice, Stop, Kill, PowerCut)
	}
	return pick(w.dice, Stop, Kill)
}

func (w *Workload) down(node int32, how Ending) {
	w.cluster.Note("node %d: %s", node, how)
	w.cluster.Down(node, how)
}

func (w *Workload) up(node int32) {
	w.cluster.Note("node %d starts", node)
	w.cluster.Up(node)
}

func (w *Workload) setAbsent(node int32) { w.locked(func() { w.absent = node }) }

// restart restarts one node or all.
func (w *Workload) restart() {
	nodes, how := w.world.nodes(), w.drawEnding()
	if !w.dice.oneIn(3) {
		nodes = []int32{pick(w.dice, nodes...)}
	}
	if w.world.Simulated && len(nodes) == 1 && int(nodes[0]) > w.world.Controllers && w.dice.oneIn(3) {
		how = LostDisk
	}

	w.underLoad(func() {
		for _, node := range nodes {
			w.down(node, how)
			if simulation, ok := w.cluster.(Simulation); ok && w.dice.oneIn(5) {
				w.cluster.Note("node %d loses indexes", node)
				simulation.RemoveIndexes(node)
			}
		}
		time.Sleep(w.dice.millis(1, 1000))
		for _, node := range nodes {
			w.up(node)
		}
	})
}

// absence takes a node away for several steps, so that it has a backlog when it returns.
func (w *Workload) absence() {
	node := pick(w.dice, slices.DeleteFunc(w.world.nodes(), func(node int32) bool { return !w.world.dispensable(node) })...)
	comeBack := func() { w.up(node) }
	w.underLoad(func() {
		w.setAbsent(node)
		if simulation, ok := w.cluster.(Simulation); ok && w.dice.oneIn(3) {
			w.cluster.Note("node %d is cut off", node)
			comeBack = simulation.Isolate(node)
		} else {
			w.down(node, w.drawEnding())
		}
	})
	w.check()

	for range w.dice.scale(1, 6) {
		w.step(func(op operation) bool { return op.whileAbsent })
	}
	w.underLoad(func() {
		comeBack()
		w.setAbsent(0)
	})

	// Later writes would hide what compaction has left different.
	w.settle()
	for _, p := range w.partitions() {
		if p.topic.settings().Compact {
			w.compareReplicas(p)
		}
	}
}

// electUncleanly makes a replica the leader that has missed a burst. The former leader then truncates its log under readers.
func (w *Workload) electUncleanly() {
	p := pick(w.dice, w.partitions()...)
	replicas := w.viewOf(p).replicas
	stale, current := replicas[0], replicas[1]
	if !w.world.dispensable(stale) || !w.world.dispensable(current) {
		return
	}

	var replicated int64
	w.locked(func() { replicated = p.log().End() })
	w.setAbsent(stale)
	w.down(stale, Stop)
	w.onlyWrite()
	w.check()

	w.whileReading(func() {
		w.down(current, w.drawEnding())
		w.setAbsent(current)
		w.up(stale)
		w.elect(p, uncleanElection, stale)
		w.fork(p, replicated)
		w.whileWriting([]*partition{p}, false, func() {})
	})
	w.underLoad(func() {
		w.up(current)
		w.setAbsent(0)
	})
}

// fork begins the history of a new leader, which has at least the records below replicated. It ends the transactions
// that are open in that history, because their producers' sequences are lost.
func (w *Workload) fork(p *partition, replicated int64) {
	x := w.newWriter(p)
	defer x.client.close()
	probe, end := x.probe()
	w.cluster.Note("%s continues at offset %d", p, end)

	var open []*logmodel.Txn
	err := w.verify(p, func(l *logmodel.Log) error {
		if end < replicated || end > l.End() {
			return fmt.Errorf("%s continues at offset %d after an unclean election, want %d to %d", p, end, replicated, l.End())
		}
		p.beginHistory(l.Fork(end))
		p.log().Append(probe)
		open = p.log().Open()
		return nil
	})
	if err != nil {
		w.fail(err)
	}

	for _, txn := range open {
		x.endTxn(txn)
	}
}

func (w *Workload) disturb() {
	if simulation, ok := w.cluster.(Simulation); ok {
		w.underLoad(func() {
			defer simulation.Disturb()()
			time.Sleep(w.dice.millis(200, 3000))
		})
	}
}
