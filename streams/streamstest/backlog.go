// SPDX-License-Identifier: Apache-2.0

package streamstest

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"gregor/streams/internal/format"
	"gregor/streams/internal/merge"
)

// Backlog tests how the application catches up after an outage or during a replay. The records that
// send writes pile up in their topics. When send returns, the tasks process these records at very
// different speeds, and commit at random moments. When Backlog returns, all records are processed
// and committed. Set [Config.Partitions] above 1, and vary [Config.Seed].
//
// Inside send, [Driver.Advance] only moves the clock, [Driver.Commit] does nothing, and each
// [Driver.Crash] causes a crash at some moment while the backlog is processed. Tables with
// streams.LoadFirst are loaded as at the start of a task.
//
// With [Config.CloseIdleAfter], a task may have to wait for the last windows of an upstream task,
// as in production. Backlog then advances the clock in steps of CloseIdleAfter until those windows
// have closed.
func (d *Driver) Backlog(send func()) {
	d.t.Helper()
	d.Commit()
	if d.err != nil {
		d.t.Fatalf("the application has stopped: %v", d.err)
	}
	if d.backlog != nil {
		d.t.Fatal("Backlog was called inside Backlog")
	}

	d.backlog = &backlog{Driver: d, random: rand.New(rand.NewPCG(d.config.Seed, 0))}
	send()
	d.backlog.stride = 2 + len(d.uncommitted)/len(d.runners)/4
	d.save()
	d.do(d.backlog.run)
}

// backlog plays the workers and the brokers. Its tasks fetch, merge and wait as real ones do.
type backlog struct {
	*Driver
	random  *rand.Rand
	crashes int // that are still to come
	stride  int // the most records that a task fetches or processes in a turn
	tracker *merge.Tracker
	began   int64 // the clock when the tasks began to work
	idling  bool  // The tasks have waited for the clock, so their idle clocks run.
}

// run processes all records. After a failure, Crash calls it again.
func (b *backlog) run() {
	const maxIdleRounds, roundsBeforeIdling = 10_000, 500
	b.began = b.now
	b.begin()
	for idle := 0; b.err == nil && (b.crashes > 0 || !b.finished()); idle++ {
		// Half of the tasks stand still for a whole round, so that the others get far ahead.
		for _, i := range b.random.Perm(len(b.runners))[len(b.runners)/2:] {
			for range 1 << b.random.IntN(4) {
				if b.turn(b.runners[i]) {
					idle = 0
				}
			}
		}

		switch event := b.random.IntN(6); {
		case b.err != nil:
		case idle > maxIdleRounds:
			b.err = errors.New("the tasks make no progress with the backlog")
		case idle%roundsBeforeIdling == roundsBeforeIdling-1 && b.config.CloseIdleAfter > 0:
			b.now += b.config.CloseIdleAfter.Milliseconds()
			b.idling = true
		case event == 0 && b.crashes > 0:
			b.crashes--
			idle = 0
			b.restart()
			b.begin()
		case event <= 2:
			b.flush()
			b.save()
		default:
			b.poll()
		}
	}
	if b.err != nil {
		return
	}

	for _, r := range b.runners {
		r.task.SetMerging(false) // Single records are delivered at once, so they need not wait for each other.
	}
	b.backlog = nil
	for _, r := range b.runners {
		b.process(r) // The timers of a task without records may be due.
	}
	b.commit()
}

func (b *backlog) begin() {
	if b.err != nil {
		return
	}
	b.tracker = merge.NewTracker(b.inside.Program.Plan, b.partitions)
	for _, r := range b.runners {
		r.task.SetMerging(true)
		r.task.LoadTables(b.now, func(topic string) int64 { return b.log(topic).end(r.partition) })
	}
}

func (b *backlog) finished() bool {
	if slices.ContainsFunc(b.runners, func(r *runner) bool { return r.task.Loading() }) {
		return false
	}
	for p, end := range b.ends() {
		r := b.readers[p.Topic][p.Index]
		// Outside a backlog the driver does not merge, so results that are long overdue would be late.
		heldUntil := r.positions[p.Topic].Commit().HeldUntil
		if r.positions[p.Topic].Offset < end || (heldUntil > 0 && heldUntil < b.began) {
			return false
		}
	}
	return true
}

// turn lets a task fetch and process some records, and reports whether there were any.
func (b *backlog) turn(r *runner) (moved bool) {
	if b.err != nil {
		return false
	}
	for _, source := range r.subtopology.Sources {
		moved = b.fetch(r, source.Name) || moved
	}

	var n int
	n, b.err = r.task.Process(b.now, 1+b.random.IntN(b.stride))
	if wait := r.task.RetryAt() - b.now; b.err == nil && wait > 0 {
		b.err = b.sleep(time.Duration(wait) * time.Millisecond)
	}
	if n > 0 {
		b.retries = 0
	}
	return moved || n > 0
}

func (b *backlog) fetch(r *runner, topic string) bool {
	in, l := r.task.Input(topic), b.log(topic)
	from, wanted := in.Fetched(), in.Len() < b.stride
	if lanes := in.Lanes(); lanes != nil {
		from, wanted = lanes.Wanted()
	}
	from = max(from, 0)
	to := min(l.end(r.partition), from+int64(b.random.IntN(b.stride)))

	if wanted {
		var batches []format.Records
		for _, i := range l.indexes[r.partition][from:to] {
			batches = append(batches, format.RecordsOf(l.messages[i].Record))
		}
		in.AddBatches(batches, from, to)
	}
	in.Behind = max(in.Fetched(), 0) < l.end(r.partition)
	return wanted && to > from
}

func (b *backlog) ends() map[merge.Partition]int64 {
	ends := map[merge.Partition]int64{}
	for topic, readers := range b.readers {
		for _, r := range readers {
			ends[merge.Partition{Topic: topic, Index: r.partition}] = b.log(topic).end(r.partition)
		}
	}
	return ends
}

func (b *backlog) poll() {
	answers := merge.Answers{Commits: map[merge.Partition]merge.Commit{}, Ends: b.ends()}
	for p := range answers.Ends {
		answers.Commits[p] = b.readers[p.Topic][p.Index].positions[p.Topic].Commit()
	}

	reports := b.tracker.Observe(merge.Poll{At: b.now, Ends: answers.Ends}, answers)
	for _, r := range b.runners {
		r.task.Report(reports)
	}

	if b.idling {
		survey := b.surveySources()
		for _, r := range b.runners {
			r.task.OfferSurvey(survey)
		}
	}
}
