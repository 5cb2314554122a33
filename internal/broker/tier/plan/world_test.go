// SPDX-License-Identifier: Apache-2.0

// Goal: every record in retention stays readable, and no object of the current manifest or of a kept backup point is deleted.
// Method: a stepped simulation of one partition, with the real decisions of this package and of the controller. Leaders are
// suspended between any two of their actions and deposed; answers are lost; clocks are wrong; directories are not mounted; and
// the metadata goes back. leader_test.go has what a leader does.

package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/storage/epoch"
	"gregor/internal/testing/seeds"
)

const (
	simStep      = 10_000 // ms
	simRetention = 400 * simStep
	simSteps     = 3000
)

var simDir = Dir{Cluster: "c", Topic: meta.UUID{1}}

// simRule is a rule of docs/architecture/tier.md that a simulation breaks on purpose.
type simRule string

const (
	allRules        simRule = ""
	onlyUploaded    simRule = "1: a local segment is deleted only if it is uploaded"
	commitFirst     simRule = "2: an object is deleted only after the commit of its removal"
	pointsKeep      simRule = "2: an object is deleted only if no backup point needs it"
	clocksAgree     simRule = "3: a wrong clock removes nothing"
	earlierEpochs   simRule = "4: only uploads of earlier leader epochs count as abandoned"
	storeKnown      simRule = "5: a broker that lacks the store's id uploads nothing"
	mismatchStops   simRule = "6: a leader stops if the metadata is older than the store"
	deletedRecorded simRule = "7: a deleted topic is recorded until its objects are gone"
)

// world is the partition, its three replicas, the store and the controller. All records are committed at once.
type world struct {
	random *rand.Rand
	broken simRule
	now    int64
	counts map[string]int

	times  []int64 // of the records, by offset
	epochs []epoch.Entry
	// Records below asked were deleted on request, and floor is the highest start that was committed.
	asked, floor int64

	image    *meta.Image
	saved    *meta.Image // to which the metadata may go back
	wentBack bool
	store    map[string][]byte
	brokers  []*simBroker
	leaders  []*simLeader
	points   map[int64]simPoint
	wrong    string
}

type simBroker struct {
	id      int32
	image   *meta.Image
	start   int64
	bases   []int64           // of its segments
	ahead   int64             // its clock
	private map[string][]byte // what it takes for the store while the directory is not mounted
}

// simPoint is what a backup point refers to.
type simPoint struct {
	sequence int64
	keys     []string
}

func newWorld(seed uint64, broken simRule, counts map[string]int) *world {
	w := &world{
		random: rand.New(rand.NewPCG(seed, 0)), broken: broken, counts: counts, now: 1e12,
		image: meta.Empty(), store: map[string][]byte{}, points: map[int64]simPoint{},
	}
	topic := meta.Resource{Type: meta.TopicResource, Name: "t"}
	tiered := meta.ConfigRecord{Resource: topic, Key: "remote.storage.enable", Value: new("true")}
	w.apply(meta.StoreRecord{ID: meta.UUID{9}}, meta.TopicRecord{Name: "t", ID: simDir.Topic}, tiered)
	for id := range int32(3) {
		w.apply(meta.BrokerRecord{Broker: meta.Broker{ID: id}})
		w.brokers = append(w.brokers, &simBroker{id: id, bases: []int64{0}})
	}
	w.elect(0)
	w.restartAll()
	return w
}

func (w *world) apply(records ...meta.Record) {
	next, _, err := w.image.With(records)
	if err != nil {
		panic(err)
	}
	w.image = next
}

func (w *world) failf(format string, args ...any) {
	w.wrong = cmp.Or(w.wrong, fmt.Sprintf(format, args...))
}

func (w *world) oneIn(n int) bool { return w.random.IntN(n) == 0 }

func (w *world) end() int64 { return int64(len(w.times)) }

func (w *world) leaderEpoch() int32 { return w.image.Partition("t", 0).LeaderEpoch }

func (w *world) elect(leaderEpoch int32) {
	all := []int32{0, 1, 2}
	p := meta.Partition{Replicas: all, ISR: all, Dirs: make([]meta.UUID, 3), Leader: w.random.Int32N(3), LeaderEpoch: leaderEpoch}
	w.apply(meta.PartitionRecord{Topic: simDir.Topic, Partition: p})
}

func (w *world) stopLeaders(of func(*simLeader) bool) {
	w.leaders = slices.DeleteFunc(w.leaders, func(l *simLeader) bool {
		if of(l) {
			l.stop()
		}
		return of(l)
	})
}

func (w *world) restartAll() {
	w.stopLeaders(func(*simLeader) bool { return true })
	for _, b := range w.brokers {
		w.catchUp(b)
	}
}

// catchUp gives a broker the newest metadata, and lets it lead if that says so.
func (w *world) catchUp(b *simBroker) {
	b.image = w.image
	p := w.image.Partition("t", 0)
	if p != nil && p.Leader == b.id && !slices.ContainsFunc(w.leaders, func(l *simLeader) bool { return l.epoch == p.LeaderEpoch }) {
		w.leaders = append(w.leaders, startLeader(w, b, p.LeaderEpoch))
	}
}

func (w *world) step() {
	w.now += simStep
	b := w.brokers[w.random.IntN(len(w.brokers))]
	switch n := w.random.IntN(100); {
	case n < 15:
		w.produce()
	case n < 20 && b.bases[len(b.bases)-1] < w.end():
		b.bases = append(b.bases, w.end())
	case n < 28:
		w.catchUp(b)
	case n < 36:
		w.deleteLocally(b)
	case n < 38:
		w.changePoints()
	case n < 41:
		w.injectFault(b)
	default:
		w.stepLeader()
	}
}

func (w *world) stepLeader() {
	if len(w.leaders) == 0 {
		return
	}
	l := w.leaders[w.random.IntN(len(w.leaders))]
	if w.now < l.suspendedUntil {
		return
	}
	if _, goesOn := l.next(); !goesOn {
		w.stopLeaders(func(other *simLeader) bool { return other == l })
	}
}

func (w *world) produce() {
	if e := w.leaderEpoch(); len(w.epochs) == 0 || w.epochs[len(w.epochs)-1].Epoch < e {
		w.epochs = append(w.epochs, epoch.Entry{Epoch: e, Start: w.end()})
	}
	w.times = append(w.times, w.now)
}

func (w *world) deleteLocally(b *simBroker) {
	p, _ := b.image.Pointer(simDir.Topic, 0)
	limit := p.LocalLimit(w.end())
	if w.broken == onlyUploaded {
		limit = w.end()
	}
	for len(b.bases) > 1 && b.bases[1] <= limit && b.private == nil {
		b.bases = b.bases[1:]
	}
	b.start = max(b.start, b.bases[0], p.Start)
}

func (w *world) changePoints() {
	kept := slices.Collect(w.image.Points())
	if len(kept) < 2 {
		w.apply(meta.PointRecord{Point: meta.Point{Number: w.image.LastPoint() + 1}})
		return
	}
	expired := kept[w.random.IntN(len(kept))].Number
	w.apply(meta.RemovePointRecord{Number: expired})
	delete(w.points, expired)
}

func (w *world) injectFault(b *simBroker) {
	switch n := w.random.IntN(12); {
	case n < 4:
		w.elect(w.leaderEpoch() + 1)
	case n < 6 && len(w.leaders) > 0:
		w.leaders[w.random.IntN(len(w.leaders))].suspendedUntil = w.now + w.random.Int64N(150*simStep)
	case n == 6:
		b.ahead = []int64{0, 0, metaplan.MaxClockSkew / 2, 2 * simRetention}[w.random.IntN(4)]
	case n == 7 && w.oneIn(2):
		b.private = map[string][]byte{}
	case n < 10 && b.private != nil:
		w.stopLeaders(func(l *simLeader) bool { return l.broker == b })
		b.private = nil
	case n == 10 && w.saved != nil && !w.wentBack && w.oneIn(3):
		w.goBack()
	case n == 11:
		w.saved = w.image
	}
}

// goBack is a metadata repair, which stops all brokers and raises the leader epochs.
func (w *world) goBack() {
	next := w.leaderEpoch() + 100
	w.image, w.wentBack = w.saved, true
	w.elect(next)
	w.restartAll()
	p, _ := w.image.Pointer(simDir.Topic, 0)
	maps.DeleteFunc(w.points, func(number int64, point simPoint) bool {
		return number > w.image.LastPoint() || point.sequence > p.Sequence
	})
}

// commit asks the controller. The answer may be lost.
func (w *world) commit(b *simBroker, clock int64, change metaplan.PointerChange) (confirmed bool) {
	request := &metaplan.TierCommit{Broker: b.id, Clock: clock, Store: w.image.StoreID(), Pointers: []metaplan.PointerChange{change}}
	records, results, err := metaplan.CommitTier(w.image, request, w.now)
	if err != nil || errors.Is(results[0], kerr.InvalidRequest) {
		w.failf("the controller calls %+v invalid: %v, %v", change, results, err)
		return false
	}
	if results[0] != nil {
		w.counts["refusals"]++
		return false
	}
	w.apply(records...)
	if !IsFresh(change.Pointer) { // After the metadata went back, a first pointer removes nothing: the store's records are adopted.
		w.floor = max(w.floor, change.Pointer.Start)
	}
	if w.oneIn(8) {
		return false
	}
	w.catchUp(b)
	return true
}

func (w *world) names(dir string) (names []string) {
	for _, key := range slices.Sorted(maps.Keys(w.store)) {
		if name, inside := strings.CutPrefix(key, dir); inside {
			names = append(names, name)
		}
	}
	return names
}

// readableEnd returns up to which offset a manifest has the records from the floor on.
func (w *world) readableEnd(name meta.ObjectName) int64 {
	end := w.floor
	m, err := DecodeManifest(w.store[simDir.Manifest(name)], name)
	if err != nil {
		return end
	}
	for _, e := range Above(m.Entries, end) {
		if e.First > end || w.store[simDir.Data(e.Name)] == nil {
			break
		}
		end = e.Next
	}
	return end
}

func (w *world) check() {
	if last := w.floor - 1; last >= w.asked && w.now-w.times[last] < simRetention-metaplan.MaxClockSkew {
		w.failf("offset %d was removed within its retention", last)
	}
	w.checkPoints()
	p, _ := w.image.Pointer(simDir.Topic, 0)
	stored := w.readableEnd(p.Manifest)
	starts := []int64{w.brokers[0].start, w.brokers[1].start, w.brokers[2].start}
	if !w.wentBack {
		if stored < max(p.End, slices.Max(starts)) {
			w.failf("offset %d cannot be read: the pointer is %+v, and the logs start at %v", stored, p, starts)
		}
		return
	}
	// After a repair it is enough that a replica or gregor tier adopt finds the records.
	if stored >= slices.Min(starts) {
		return
	}
	for _, name := range Later(p, w.names(simDir.ManifestDir())) {
		stored = max(stored, w.readableEnd(name))
	}
	if stored < slices.Min(starts) {
		w.failf("offset %d is lost after the metadata went back: the pointer is %+v, and the logs start at %v", stored, p, starts)
	}
}

func (w *world) checkPoints() {
	for number, point := range w.points {
		for _, key := range point.keys {
			if w.store[key] == nil {
				w.failf("point %d lacks %s", number, key)
			}
		}
	}
}

// deleteTopic ends a run. The objects go when the last point has expired.
func (w *world) deleteTopic() {
	w.apply(meta.RemoveTopicRecord{ID: simDir.Topic})
	for range 50 {
		w.stepLeader()
	}
	w.restartAll()
	for {
		deleted, recorded := w.image.DeletedTopic(simDir.Topic)
		if recorded && w.broken != deletedRecorded && !w.image.PointKeeps(deleted.Point) {
			clear(w.store)
		}
		w.checkPoints()
		kept := slices.Collect(w.image.Points())
		if len(kept) == 0 {
			break
		}
		w.apply(meta.RemovePointRecord{Number: kept[0].Number})
		delete(w.points, kept[0].Number)
	}
	if len(w.store) > 0 && !w.wentBack {
		w.failf("%d objects of the deleted topic are left", len(w.store))
	}
}

// simulate returns the first violation, or "".
func simulate(seed uint64, broken simRule, counts map[string]int) string {
	w := newWorld(seed, broken, counts)
	defer w.stopLeaders(func(*simLeader) bool { return true })
	for i := range simSteps {
		w.step()
		if i%8 == 0 { // What is lost stays lost.
			w.check()
		}
		if w.wrong != "" {
			return fmt.Sprintf("step %d: %s", i, w.wrong)
		}
	}
	w.deleteTopic()
	return w.wrong
}

func TestSimulation(t *testing.T) {
	t.Parallel()
	counts, runs := map[string]int{}, 0
	for seed := range seeds.All(t, 20, 25) {
		runs++
		if wrong := simulate(seed, allRules, counts); wrong != "" {
			t.Fatalf("seed %d: %s", seed, wrong)
		}
	}
	t.Log(counts)
	for _, event := range []string{"manifests", "expired", "deleted", "abandoned", "refusals", "points", "adopted"} {
		if counts[event] == 0 && runs >= 20 {
			t.Errorf("%d runs had nothing of the kind %q", runs, event)
		}
	}
}

func TestEachBrokenRuleIsFound(t *testing.T) {
	t.Parallel()
	for _, rule := range []simRule{
		onlyUploaded, commitFirst, pointsKeep, clocksAgree, earlierEpochs, storeKnown, mismatchStops, deletedRecorded,
	} {
		wrong := ""
		for seed := uint64(0); seed < 300 && wrong == ""; seed++ {
			wrong = simulate(seed, rule, map[string]int{})
		}
		t.Logf("without rule %s: %s", rule, wrong)
		if wrong == "" {
			t.Errorf("nothing goes wrong without rule %s", rule)
		}
	}
}
