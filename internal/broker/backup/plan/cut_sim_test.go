// SPDX-License-Identifier: Apache-2.0

// Goal: a point that is called complete is consistent, whatever applications, cleaners and elections do while it is
// taken, and each rule is needed for that. Method: a driver takes points of a world that makes random steps between
// any two of its tasks. The same runs are repeated with one rule broken, and must then find a violation.

package plan

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/seeds"
)

type rule string

const (
	holdCommits       rule = "commits are held"
	awaitMarkers      rule = "a hold waits for the markers of decided commits"
	checkRelease      rule = "an expired hold drops the attempt"
	groupsFirst       rule = "offsets of groups are read before the records"
	connectFirst      rule = "positions of connectors are read before the records"
	schemasLast       rule = "schemas are read after the records"
	awaitEpochStart   rule = "a new leader waits for the start of its epoch"
	confirmLeaders    rule = "a change of leaders drops the attempt"
	confirmPartitions rule = "a new partition drops the attempt"
	pauseDeletions    rule = "DeleteRecords waits for the upload"
	copyBelowStable   rule = "a restore copies only below the last stable offset"
	boundCleaner      rule = "the cleaner stops at the uploaded end"
	postponeCopies    rule = "no new copy is made during a point"
	keepObjects       rule = "removed objects stay while a point needs them"
)

var rules = []rule{
	holdCommits, awaitMarkers, checkRelease, groupsFirst, connectFirst, schemasLast, awaitEpochStart, confirmLeaders,
	confirmPartitions, pauseDeletions, copyBelowStable, boundCleaner, postponeCopies, keepObjects,
}

func TestSimPoints(t *testing.T) {
	t.Parallel()
	complete, runs := 0, 0
	for seed := range seeds.All(t, 30, 1) {
		n, err := takePoints(seed, "")
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		complete += n
		runs++
	}
	if runs > 10 && complete < runs {
		t.Errorf("%d runs have taken only %d complete points", runs, complete)
	}
}

func TestEachRuleIsNeeded(t *testing.T) {
	t.Parallel()
	for _, broken := range rules {
		var err error
		for seed := uint64(0); seed < 1000 && err == nil; seed++ {
			_, err = takePoints(seed, broken)
		}
		if err == nil {
			t.Errorf("no violation is found without the rule that %s", broken)
		}
	}
}

// takePoints returns the number of complete points, and the first violation.
func takePoints(seed uint64, broken rule) (complete int, err error) {
	w := newWorld(seed, broken)
	for number := int64(1); number <= 6; number++ {
		w.run(w.random.IntN(40))
		w.apply(meta.PointRecord{Point: meta.Point{Number: number}})
		p := w.takePoint(number)
		w.apply(meta.PointRecord{Point: p.Summary})
		w.run(100)
		if p.Summary.State == meta.PointComplete {
			complete++
			if err := w.check(p); err != nil {
				return complete, fmt.Errorf("point %d: %w", number, err)
			}
		}
		w.apply(meta.RemovePointRecord{Number: number})
	}
	return complete, nil
}

func (w *world) takePoint(number int64) *Point {
	held := slices.Clone(WhileHeld)
	swap := func(a, b Step) {
		i, j := slices.Index(held, a), slices.Index(held, b)
		held[i], held[j] = held[j], held[i]
	}
	switch w.broken {
	case groupsFirst:
		held = append(slices.DeleteFunc(held, func(s Step) bool { return s == Groups }), Groups)
	case connectFirst:
		swap(ConnectEnds, Ends)
	case schemasLast:
		swap(SchemaEnds, Ends)
	}
	cut := NewCut(number, w.img, simScope)
	for _, step := range slices.Concat([]Step{Starts}, held, []Step{Release}) {
		w.step(cut, step)
	}
	if w.broken != confirmLeaders && w.broken != confirmPartitions {
		cut.Confirm(w.img)
	}
	w.step(cut, Upload)
	w.paused = false
	return cut.Point(number, w.now.UnixMilli(), w.img, func(Key) Partition { return Partition{} })
}

func (w *world) step(cut *Cut, step Step) {
	cut.Begin(step)
	for range 20 {
		for _, call := range cut.Calls() { // There is one broker.
			for _, task := range call.Tasks {
				w.run(w.random.IntN(6))
				cut.Record(task.Key, w.answer(call, task))
			}
		}
	}
	cut.End()
}

// answer is that of the leader in the task's epoch, which may be deposed without knowing it.
func (w *world) answer(call *Call, t Task) Result {
	deposed := w.img.TopicByID(t.Topic).Partition(t.Index).LeaderEpoch != t.Epoch
	switch call.Step {
	case Starts:
		w.paused = w.paused || t.Key == w.key("repartition")
		return Result{}
	case Hold, Release:
		return w.askCoordinator(call, deposed)
	case Groups:
		return w.readGroups(deposed)
	case Upload:
		return w.upload(t)
	}
	end := w.ends[t.Key]
	low, lags := w.lagging[t.Key]
	if deposed {
		end = w.deposed[t.Key]
	} else if lags && w.broken != awaitEpochStart {
		return Result{Again: true, Err: "the high watermark is below the start of the epoch"}
	} else if lags {
		end = low
	}
	stable := end
	for _, x := range w.txns {
		first, written := x.records[t.Key]
		if marker, ended := x.markers[t.Key]; written && (!ended || marker >= end) {
			stable = min(stable, first)
		}
	}
	return Result{Partition: Partition{End: end, Stable: stable}}
}

func (w *world) askCoordinator(call *Call, deposed bool) Result {
	s := w.coordinator
	if deposed {
		s = w.formerCoordinator
	}
	if w.broken == holdCommits {
		for len(w.orders) > 0 && w.marking() { // Only the hold is missing, not the wait.
			w.run(1)
		}
		return Result{}
	}
	if call.Step == Release {
		at := w.ask(s, func(to coord.Ticket) coord.Result { return s.Release(to, call.ID) })
		if err, failed := w.answers[at].(error); failed && w.broken != checkRelease {
			return Result{Err: err.Error()}
		}
		return Result{}
	}
	at := w.ask(s, func(to coord.Ticket) coord.Result { return s.Hold(w.now, to, call.ID) })
	if w.broken == awaitMarkers {
		return Result{}
	}
	for i := 0; i < 200 && w.answers[at] == nil; i++ {
		w.run(1)
	}
	if w.answers[at] != (txn.Held{Marked: true}) {
		return Result{Err: "markers are missing"}
	}
	return Result{}
}

func (w *world) marking() bool {
	return slices.ContainsFunc(w.txns, func(t *simTxn) bool { return t.committed && len(t.markers) < len(t.records) })
}

func (w *world) readGroups(deposed bool) Result {
	offsets := w.offsets
	if deposed {
		offsets = w.formerOffsets
	}
	var groups []Group
	for _, id := range slices.Sorted(maps.Keys(offsets)) {
		groups = append(groups, Group{ID: id, Offsets: []Offset{{Topic: w.key("repartition").Topic, Offset: offsets[id]}}})
	}
	return Result{Groups: AppendGroups(nil, groups)}
}

func (w *world) upload(t Task) Result {
	p := t.Partition
	switch t.Key {
	case w.key("repartition"):
		p.Start = min(w.start, p.End)
		w.paused = false
	case w.key("table"):
		w.uploadTable(p.End)
		p.Pointer.Sequence = w.table.current
	}
	return Result{Partition: p}
}

// check returns what is wrong with a cluster that is restored from p.
func (w *world) check(p *Point) error {
	partitions := map[Key]Partition{}
	for _, t := range p.Topics {
		for i, part := range t.Partitions {
			partitions[Key{t.ID, int32(i)}] = part
		}
	}
	offsets := map[string]int64{}
	for _, g := range p.Groups {
		offsets[g.ID] = g.Offsets[0].Offset
	}
	of := func(topic string) Partition { return partitions[w.key(topic)] }
	switch {
	case offsets["plain"] > of("plain").End:
		return fmt.Errorf("group plain is at %d, and its output ends at %d", offsets["plain"], of("plain").End)
	case of("repartition").Start > of("plain").End:
		return fmt.Errorf("inputs below %d are deleted, and their output ends at %d", of("repartition").Start, of("plain").End)
	case of("connect-offsets").End > of("source").End:
		return fmt.Errorf("the connector is at %d, and its output ends at %d", of("connect-offsets").End, of("source").End)
	case of("avro").End > of("_schemas").End:
		return fmt.Errorf("records use %d schemas, and there are %d", of("avro").End, of("_schemas").End)
	}
	stored, exists := w.table.manifests[of("table").Pointer.Sequence]
	if !exists {
		return fmt.Errorf("manifest %d is deleted", of("table").Pointer.Sequence)
	}
	if got, want := lastOffsets(stored, of("table").End), lastOffsets(w.table.all, of("table").End); !maps.Equal(got, want) {
		return fmt.Errorf("the table has the values at %v, want %v", got, want)
	}
	return w.checkTransactions(partitions, offsets)
}

func (w *world) checkTransactions(partitions map[Key]Partition, offsets map[string]int64) error {
	for _, t := range w.txns {
		want := t.committed && offsets[t.id] >= t.number
		for k, record := range t.records {
			// A copied segment knows the later outcome of its transactions. An import aborts those without a marker.
			copied := partitions[k].Stable
			if w.broken == copyBelowStable {
				copied = partitions[k].End
			}
			marker, ended := t.markers[k]
			if got := t.committed && (record < copied || (ended && marker < partitions[k].End)); got != want {
				return fmt.Errorf("transaction %d of %s is committed in out-%d: %t, and with its offset: %t", t.number, t.id, k.Index, got, want)
			}
		}
	}
	return nil
}
