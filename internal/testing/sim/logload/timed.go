// SPDX-License-Identifier: Apache-2.0

package logload

// Faults and paused reads delay any answer, so the times of consumers' fetches are checked in a calm cluster, on the logs that the
// steps have left. One fetch is under way at a time. While it waits, single batches and markers are written, and after each one
// another reader measures what has become readable.

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/sim/logmodel"
)

const (
	// timedSlack is enough for a download, and for a follower to learn the high watermark.
	timedSlack = 250 * time.Millisecond
	// timedFetches is the number of fetches in a run, and timedWrites that of the writes. A broker
	// knows the exact size of only so many appends behind an open transaction.
	timedFetches, timedWrites = 24, 50
)

// timedRun is the state of the timed fetches of one run.
type timedRun struct {
	*Workload
	writers map[*partition]*writer
	// inherited has the partitions with transactions from before. After a restart, a broker does not know their size.
	inherited  []*partition
	writesLeft int
}

// timeFetches checks that fetches are answered neither too late nor too early. It needs simulated time.
func (w *Workload) timeFetches() {
	simulation, ok := w.cluster.(Simulation)
	if !ok || w.failed() {
		return
	}
	simulation.EndPauses()
	w.cluster.Note("timed fetches")

	run := timedRun{Workload: w, writers: map[*partition]*writer{}, writesLeft: timedWrites}
	for _, p := range w.partitions() {
		if !w.dice.oneIn(4) {
			w.endTransactions(p)
			p.producers = nil
		}
		if p.log().Stable() < p.log().End() {
			run.inherited = append(run.inherited, p)
		}
		run.writers[p] = w.newWriter(p)
		run.writers[p].addProducers()
		defer run.writers[p].client.close()
	}

	c := newClient(w.cluster)
	defer c.close()
	time.Sleep(timedSlack)
	w.refresh(c)
	for fetches := 0; fetches < timedFetches && !w.failed(); fetches++ {
		r := run.drawReader(c)
		for more := w.dice.IntN(3); run.fetch(r) && more > 0; more-- {
			fetches++
		}
		w.check()
	}
}

// drawReader returns a reader that mostly has a minimum. Every second one has caught up.
func (t *timedRun) drawReader(c *client) *reader {
	d := t.dice
	r := t.newReader(c, d.split())
	q := &r.template
	q.MinBytes = pick(d, 1, q.MaxBytes, int32(t.world.drawLimit(d)), int32(d.scale(1, t.world.BatchBytes)))
	q.MaxWaitMillis = int32(d.scale(400, 4000))

	if d.oneIn(2) {
		t.locked(func() {
			for _, at := range r.cursors {
				at.asked.FetchOffset = readableEnd(q, at.p)
			}
		})
	}
	return r
}

// readableEnd returns the offset up to which a consumer can read while no write is under way.
func readableEnd(req *kmsg.FetchRequest, p *partition) int64 {
	if req.IsolationLevel == 1 {
		return p.log().Stable()
	}
	return p.log().End()
}

// fetch sends a reader's next fetch, and writes while that waits. It tells whether the reader can go on.
func (t *timedRun) fetch(r *reader) bool {
	if len(r.cursors) == 0 {
		return false
	}
	q, positions := r.template, make([]cursor, len(r.cursors))
	timing := &logmodel.Timing{
		MinBytes: min(int(q.MinBytes), int(q.MaxBytes), t.world.FetchMaxBytes),
		MaxWait:  time.Duration(q.MaxWaitMillis) * time.Millisecond, Slack: timedSlack,
	}
	for i, at := range r.cursors {
		positions[i] = *at
		timing.MayBeEarly = timing.MayBeEarly || (q.IsolationLevel == 1 && slices.Contains(t.inherited, at.p))
	}
	r.session.timing = timing

	var answered atomic.Bool
	began, result := time.Now(), make(chan bool, 1)
	go func() {
		_, ok := r.fetch(nil)
		answered.Store(true)
		result <- ok
	}()

	for writes := pick(t.dice, 0, 2, 6, 12); ; writes-- {
		time.Sleep(timedSlack / 2)
		if answered.Load() {
			break
		}
		bytes := t.measure(r.session.broker, q, positions)
		timing.Samples = append(timing.Samples, logmodel.Sample{At: time.Since(began), Bytes: bytes})
		if writes == 0 || t.writesLeft == 0 {
			break
		}
		t.writesLeft--
		t.writers[pick(t.dice, positions...).p].writeOne()
	}
	return <-result
}

// measure reads a broker's partitions from some positions on, and returns the bytes of each. It may stop before their ends.
func (t *timedRun) measure(broker int32, like kmsg.FetchRequest, positions []cursor) map[string]int {
	bytes := map[string]int{}
	for _, at := range positions {
		r := &reader{Workload: t.Workload, client: t.admin, template: kmsg.NewFetchRequest()}
		r.session = Session{w: t.Workload, broker: broker}
		r.template.Version, r.template.IsolationLevel = like.Version, like.IsolationLevel
		at.asked.PartitionMaxBytes, at.asked.LastFetchedEpoch = 1<<20, -1
		r.cursors = []*cursor{&at}
		for range 10 {
			n, _ := r.fetch(nil)
			if n == 0 {
				break
			}
			bytes[at.p.String()] += n
		}
	}
	return bytes
}

// writeOne writes one batch or one marker.
func (x *writer) writeOne() {
	switch by := pick(x.dice, x.p.producers[1:3]...); {
	case by.txn != nil && x.dice.oneIn(2):
		x.endTxn(by.txn)
		by.txn = nil
	case x.world.Transactions && !x.dice.oneIn(4):
		x.writeInTxn(by, -1)
	default:
		x.write(nil, -1)
	}
}
