//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/connect/connecttest"
	"gregor/connect/sql"
	"gregor/interop/fixture"
)

// cdcKills says where the first calls of a task fall: into a snapshot, or into a backlog that begins with a COPY.
type cdcKills struct{ backlog, exactlyOnce bool }

const cdcKillRows = 400

// TestChangeCaptureKills kills the task while the table changes. The topic must fold to the table.
func TestChangeCaptureKills(t *testing.T) {
	t.Parallel()
	broker := fixture.StartGregor(t, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "gregor.durable=false")
	server := cdcStart(t, cdcDebian(t))
	server.sql("CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	cases := fixture.Cases([]cdcKills{{exactlyOnce: true}, {backlog: true}}, cdcKills{}, cdcKills{backlog: true, exactlyOnce: true})
	for _, k := range cases {
		t.Run(fmt.Sprintf("backlog=%t,exactlyOnce=%t", k.backlog, k.exactlyOnce), func(t *testing.T) {
			s, h := cdcSession(t, server.server, "postgres"), connecttest.New(t, broker.Addr, sql.Plugins()...)
			h.KillAtEveryCall(func(name string) connecttest.Round { return k.round(s, h, name, 3) })
			if !testing.Short() {
				k.killAtRandom(s, h)
			}
		})
	}
	t.Run("table without a key", func(t *testing.T) {
		cdcKeylessBacklog(cdcSession(t, server.server, "postgres"), connecttest.New(t, broker.Addr, sql.Plugins()...))
	})
}

// killAtRandom reaches the later calls, and kills runs that have not yet recovered from the last kill.
func (k cdcKills) killAtRandom(s cdcServer, h *connecttest.Harness) {
	name := fmt.Sprintf("random_%t_%t", k.backlog, k.exactlyOnce)
	round := k.round(s, h, name, 60)
	config := connect.Config(round.Config).With("name", name)
	running := h.Start(config)
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		for range 2 + random.IntN(8) {
			round.Done()
		}
		running.Kill()
		running = h.Start(config)
	}
	h.Await(name, round.Done)
	running.Stop()
	round.Check()
}

func (k cdcKills) round(s cdcServer, h *connecttest.Harness, name string, writes int) connecttest.Round {
	s.dropSlots()
	s.sql("CREATE TABLE " + name + " (id int PRIMARY KEY, n int NOT NULL DEFAULT 0)")
	config := s.config("table.include.list=public."+name, "gregor.task.memory=1048576", "topic.creation.default.partitions=1",
		"topic.creation.default.replication.factor=1", "value.converter=JsonConverter", "value.converter.schemas.enable=false")
	want := 0
	if k.exactlyOnce {
		config["exactly.once.support"] = "required"
	}
	if k.backlog {
		config["snapshot.mode"] = "no_data"
		s.sql("SELECT pg_create_logical_replication_slot('debezium', 'pgoutput')")
		want = cdcKillRows
	}
	s.copyRows(name, 1, cdcKillRows)
	random, nextID := rand.New(rand.NewPCG(uint64(writes), 1)), cdcKillRows
	write := func() {
		nextID += 2
		for statement, events := range map[string]int{
			fmt.Sprintf("UPDATE $T SET n = n + 1 WHERE id %% 40 = %d", random.IntN(40)):         1,
			fmt.Sprintf("DELETE FROM $T WHERE id = %d", random.IntN(cdcKillRows)):               1,
			fmt.Sprintf("INSERT INTO $T VALUES (%d)", nextID):                                   1,
			fmt.Sprintf("UPDATE $T SET id = %d WHERE id = %d", nextID-1, random.IntN(nextID-2)): 2,
		} {
			want += events * len(s.sql(strings.ReplaceAll(statement, "$T", name)+" RETURNING id"))
		}
	}
	changes := func() []cdcChange { return cdcChanges(s.T, h.Values("shop.public."+name)) }
	isEqual := func() bool {
		return slices.Equal(cdcFold(changes()), s.sql("SELECT id || '=' || n FROM "+name+" ORDER BY id"))
	}
	return connecttest.Round{
		Config: config,
		// The writes go on from the first record, and once more for the run that follows a kill.
		Done: func() bool {
			if writes > 0 && len(changes()) > 0 {
				writes--
				write()
			}
			if writes > 0 || !isEqual() {
				return false
			}
			writes = 1
			return true
		},
		Check: func() {
			if k.exactlyOnce {
				cdcWantNoRepeats(s.T, changes())
			}
			if got := len(changes()); k.backlog && (got < want || (k.exactlyOnce && got > want)) {
				s.Errorf("%s: %d events, want %d", name, got, want)
			}
		},
	}
}

func cdcFold(changes []cdcChange) (rows []string) {
	folded := map[int]int{}
	for _, c := range changes {
		if c.After != nil {
			folded[c.After.ID] = c.After.N
		} else {
			delete(folded, c.Before.ID)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(folded)) {
		rows = append(rows, fmt.Sprintf("%d=%d", id, folded[id]))
	}
	return rows
}

// cdcWantNoRepeats allows each change once, and each row once in snapshots.
func cdcWantNoRepeats(t *testing.T, changes []cdcChange) {
	t.Helper()
	seen := map[string]bool{}
	for _, c := range changes {
		identity := fmt.Sprint(c.Op, c.Before, c.After, c.Source.LSN)
		if c.Op == "r" {
			identity = fmt.Sprint("r ", c.After.ID)
		}
		if seen[identity] {
			t.Fatalf("the event %s is repeated", identity)
		}
		seen[identity] = true
	}
}

// cdcKeylessBacklog has a row that is both in the slot and in the snapshot.
func cdcKeylessBacklog(s cdcServer, h *connecttest.Harness) {
	s.dropSlots()
	s.sql("CREATE TABLE keyless (id int)", "SELECT pg_create_logical_replication_slot('debezium', 'pgoutput')", "INSERT INTO keyless VALUES (1)")
	config := s.config("name=keyless", "table.include.list=public.keyless", "exactly.once.support=required",
		"topic.creation.default.partitions=1", "topic.creation.default.replication.factor=1")
	refused := h.Start(config)
	h.Await("the failure", func() bool { return refused.Err() != nil })
	refused.Kill()
	if err := refused.Err(); !strings.Contains(err.Error(), "changes of public.keyless") {
		s.Fatalf("the task fails with %q, want it to name the changes of public.keyless", err)
	}
	accepted := h.Start(config.With("gregor.snapshot.accept.repeats", "true"))
	h.Await("the change and the row", func() bool { return len(h.Values("shop.public.keyless")) == 2 })
	accepted.Stop()
}
