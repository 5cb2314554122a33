// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"syscall"

	"gregor/bench/proc"
	"gregor/internal/testing/localgregor"
)

// rivals gives Gregor, PostgreSQL and NATS JetStream the same events, and compares their reads and appends.
func rivals(t *trial) {
	order := scatter(t.events)
	entities := t.events / eventsPerEntity
	g := t.startGregor(localgregor.Node{Program: t.gregor})
	g.create("plain", nil)
	for topic, perBatch := range map[string]int{"events": 1, "batched": 100} {
		g.create(topic, conditional)
		g.load(topic, t.events, perBatch, func(record int) int { return order[record] }, eventValue)
	}
	bytes, files := g.indexSize("events")
	fmt.Printf("Gregor: %.1f bytes of index for each event, in %d files\n", float64(bytes)/float64(t.events), files)
	p := t.startPostgres(order)
	j := t.startJetStream(order)
	// JetStream scans the messages between two events of a subject in one block of its files. In this order a block has only one.
	inTurns := t.startJetStream(rotate(t.events))
	syscall.Sync()

	g.cache()
	for _, among := range []int{entities, hotEntities} {
		t.compare(fmt.Sprintf("Read one of %d entities", among),
			side{"PostgreSQL", p.server, p.reader(anyOf(among))},
			side{"Gregor", g.server, g.reader("events", anyOf(among), eventsPerEntity)},
			side{"Gregor, written in batches of 100", g.server, g.reader("batched", anyOf(among), eventsPerEntity)},
			side{"NATS JetStream", j.server, j.reader(anyOf(among))},
			side{"NATS JetStream, entities written in turns", inTurns.server, inTurns.reader(anyOf(among))})
	}
	fmt.Printf("\nAnonymous memory: Gregor %.0f MiB, NATS %.0f MiB\n", proc.Status(g.pids[0], "RssAnon"), proc.Status(j.pids[0], "RssAnon"))

	toGregor := writer{lastPositions(order), g.appendAfter}
	toPostgres := writer{p.last, p.appendAfter}
	toJetStream := writer{lastPositions(order), j.appendAfter}
	t.compare("Append and sync one event",
		side{"Gregor, plain topic", g.server, g.appendPlain},
		side{"Gregor, expected offset", g.server, toGregor.to(anyOf(entities))},
		side{"Gregor, new key", g.server, toGregor.to(countFrom(entities))},
		side{"PostgreSQL, next version", p.server, toPostgres.to(anyOf(entities))},
		side{"NATS JetStream, expected sequence", j.server, toJetStream.to(anyOf(entities))})
	for _, w := range []writer{toGregor, toPostgres, toJetStream} {
		t.must(w.checkConditions())
	}
}
