// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/logtest"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/connect/tasktest"
	"gregor/internal/testing/await"
)

const (
	signalsOID = 20001
	readItems  = `{"data-collections":["public.items"]}`
)

var withSignals = []string{
	"signal.data.collection=public.signals", "table.include.list=public.items", "snapshot.mode=no_data",
	"incremental.snapshot.chunk.size=2",
}

// newSignalled returns a task that streams, and has not sent the rows 1 to 3.
func newSignalled(t *testing.T) *running {
	r := newRunning(t)
	r.ids = []int{1, 2, 3}
	r.tables = append(r.tables, table{OID: signalsOID, Schema: "public", Name: "signals", Identified: true, Streamed: true})
	r.start(withSignals...)
	await.Until(t, "the stream", func() (bool, string) { return r.ran("START_REPLICATION") >= 0, "" })
	return r
}

// commit sends a transaction with one insert through the running stream.
func (r *running) commit(txID, oid uint32, name string, cells ...string) {
	r.change(func() {
		lsn := uint64(r.facts.LogEnd)
		for _, message := range [][]byte{
			logtest.Begin(txID, lsn+9), logtest.Relation(oid, name, logtest.Column{Name: "id", Type: int4OID, IsIdentity: true}),
			logtest.Change('I', oid, logtest.Row('N', cells...)), logtest.Commit(lsn + 10),
		} {
			r.live = append(r.live, &pgproto3.CopyData{Data: logtest.Data(lsn, message)})
		}
		r.facts.LogEnd += 10
	})
}

func (r *running) signal(kind, data string) { r.commit(1, signalsOID, "signals", "id", kind, data) }

func (r *running) wantStatus(text string) {
	r.t.Helper()
	await.Until(r.t, "a status with "+text, func() (bool, string) {
		return strings.Contains(r.task.WaitingFor(), text), r.task.WaitingFor()
	})
}

func TestAChunkIsSentBetweenWhatItSeesAndWhatItDoesNot(t *testing.T) {
	r := newSignalled(t)
	r.change(func() { r.view.LogEnd, r.view.Open = 900, []uint32{8} })
	r.signal("execute-snapshot", readItems)
	r.wantStatus("tables left: 1")

	r.commit(7, itemsOID, "items", "7")
	r.commit(8, itemsOID, "items", "8")
	r.wantStatus("transactions that are still open") // The next chunk would not see what has been sent.
	r.task.Commit(r.want("c7", "r1", "r2", "c8")...)

	r.stop()
	r.change(func() { r.view.LogEnd, r.view.Open = 0, nil })
	r.start(withSignals...).want("r3")
}

func TestASnapshotWaitsForEarlierWritersAndLocks(t *testing.T) {
	r := newSignalled(t)
	r.change(func() {
		r.writers = []map[string]string{{"id": "early"}}
		r.failures = map[string]string{"SELECT FROM": stateLocked}
	})
	r.signal("execute-snapshot", readItems)
	r.wantStatus("transactions that are still open")

	r.change(func() { r.writers = []map[string]string{{"id": "late"}} })
	r.wantStatus(stateLocked)
	r.change(func() { r.failures = nil })
	r.want("r1", "r2", "r3")
}

func TestAWrongSignalDoesNotStopTheStream(t *testing.T) {
	for name, prepare := range map[string]func(*running){
		"no key":         func(r *running) { r.keyless = true },
		"equal keys":     func(r *running) { r.ids = []int{1, 2, 2} },
		"a wrong filter": func(r *running) { r.failures = map[string]string{`SELECT "id"`: "42703"} },
	} {
		r := newSignalled(t)
		r.change(func() { prepare(r) })
		r.signal("snapshot-window-open", "")
		r.signal("execute-snapshot", "{")
		r.signal("execute-snapshot", readItems)
		r.commit(7, itemsOID, "items", "7")
		r.want("c7")
		refused, failed := r.task.Counter("refused_signals"), r.task.Counter("failed_incremental_snapshots")
		if refused != 1 || failed != 1 {
			t.Errorf("%s: %d signals are refused and %d snapshots have failed, want 1 each", name, refused, failed)
		}
	}
}

func TestAnExactCopyFollowsChangesThatHappenWhileItIsStopped(t *testing.T) {
	const exact = "gregor.exact.copy=true"
	r := newRunning(t)
	r.ids = []int{1}
	r.tables[0].Identity = "f"
	r.definitions = []definition{itemsDefinition()}
	r.task.Commit(r.start(exact).want("r1")...)
	r.task.Commit(r.unread...)

	r.stop()
	r.change(func() { r.definitions[0].Columns["more"] = columnDefinition{Version: "2"} })
	r.task.Commit(r.start(exact).want("r1")...)
	r.task.Commit(r.unread...)
	if d := r.stored("public.items"); d.Revision != 1 || d.Unread {
		t.Errorf("the stored definition is %+v, want revision 1, read", d)
	}

	r.change(func() { r.definitions = nil })
	r.start(exact).wantFailure("dropped, renamed")
}

func TestASignalFromKafkaAppliesOnce(t *testing.T) {
	host, inbox := tasktest.New(t), make(chan *kgo.Record, 1)
	c := &capture{ctx: t.Context(), options: &options{}, task: host, queue: newQueue(1 << 20), inbox: inbox, backlog: &offset.Incremental{}}
	i := &incremental{capture: c, changes: c.NewEnvelopes("run", time.Now).NewStream(event.StreamConfig{})}
	for _, step := range []struct{ offset, millis, want int64 }{{0, 20, 1}, {1, 10, 2}, {0, 20, 2}, {1, 10, 2}, {0, 30, 3}} {
		inbox <- &kgo.Record{Offset: step.offset, Timestamp: time.UnixMilli(step.millis), Value: []byte("wrong")}
		err := i.takeInbox()
		if got := host.Counter("refused_signals"); err != nil || got != step.want {
			t.Fatalf("after %+v, %d signals are handled (%v), want %d", step, got, err, step.want)
		}
	}
}

func TestTransactionIDsWrapAround(t *testing.T) {
	for txID, want := range map[uint32]bool{1<<32 - 1: true, 3: true, 4: false, 5: false} {
		if got := (view{Next: 5, Open: []uint32{4}}).sees(txID); got != want {
			t.Errorf("sees(%d) = %t, want %t", txID, got, want)
		}
	}
}
