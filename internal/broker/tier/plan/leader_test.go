// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"iter"
	"math"
	"slices"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
)

var simPolicy = Policy{Tiered: true, Backup: true, RetentionMs: simRetention, RetentionBytes: -1}

// simLeader does what package tier does in one leader epoch. It pauses before each action that others can see.
type simLeader struct {
	*world
	broker *simBroker
	epoch  int32

	next           func() (struct{}, bool)
	stop           func()
	yield          func(struct{}) bool
	stopped        bool
	suspendedUntil int64

	compared bool
	deleted  map[meta.ObjectName]bool

	// Its view.
	seen     *meta.Image
	pointer  meta.Pointer
	local    *Local
	manifest *Manifest // nil: it is missing
}

func startLeader(w *world, b *simBroker, leaderEpoch int32) *simLeader {
	l := &simLeader{world: w, broker: b, epoch: leaderEpoch, deleted: map[meta.ObjectName]bool{}}
	l.next, l.stop = iter.Pull(func(yield func(struct{}) bool) {
		l.yield = yield
		for l.pause() && l.look() {
			l.act()
		}
	})
	return l
}

// pause returns false if the broker was stopped meanwhile.
func (l *simLeader) pause() bool {
	l.stopped = l.stopped || !l.yield(struct{}{})
	return !l.stopped
}

func (l *simLeader) objects() map[string][]byte {
	if l.broker.private != nil {
		return l.broker.private
	}
	return l.store
}

func (l *simLeader) hasStore() bool { return l.broker.private == nil || l.broken == storeKnown }

// look takes a view, and returns false if that shows the end of the epoch.
func (l *simLeader) look() bool {
	b := l.broker
	l.seen = b.image
	if p := l.seen.Partition("t", 0); p == nil || p.LeaderEpoch != l.epoch {
		return false
	}
	l.pointer, _ = l.seen.Pointer(simDir.Topic, 0)
	l.local = &Local{Start: b.start, End: l.end(), HighWatermark: l.end(), Stable: l.end(), Epochs: slices.Clone(l.epochs)}
	for i, base := range b.bases {
		s := Segment{Range: Range{base, l.end()}, Rolled: i+1 < len(b.bases)}
		if s.Rolled {
			s.Next = b.bases[i+1]
		}
		s.Bytes = s.Next - base
		if s.Bytes > 0 {
			s.Time = l.times[s.Next-1]
		}
		l.local.Segments = append(l.local.Segments, s)
	}
	l.manifest = &Manifest{}
	if name := l.pointer.Manifest; !name.IsZero() {
		l.manifest, _ = DecodeManifest(l.store[simDir.Manifest(name)], name)
	}
	return true
}

func (l *simLeader) act() {
	if l.pointer.Sequence == 0 {
		l.propose(Follow(simPolicy, l.pointer, l.local), false)
		return
	}
	if !l.hasStore() {
		return
	}
	if l.mismatches() {
		l.adopt()
		return
	}
	switch l.random.IntN(8) {
	case 0:
		l.expire()
	case 1, 2:
		l.upload()
	case 3:
		l.takePoint()
	case 4:
		l.deleteAbandoned()
	default:
		l.deleteRemoved()
	}
}

func (l *simLeader) change(next meta.Pointer) metaplan.PointerChange {
	return metaplan.PointerChange{
		PartitionID: meta.PartitionID{Topic: simDir.Topic}, LeaderEpoch: l.epoch, Pointer: next, Point: l.seen.LastPoint(),
	}
}

func (l *simLeader) propose(next meta.Pointer, byAge bool) (confirmed bool) {
	change, clock := l.change(next), l.now+l.broker.ahead
	change.ByAge = byAge && l.broken != clocksAgree
	return l.pause() && l.commit(l.broker, clock, change)
}

func (l *simLeader) later() []meta.ObjectName { return Later(l.pointer, l.names(simDir.ManifestDir())) }

func (l *simLeader) mismatches() bool {
	if l.manifest == nil || CheckGap(l.pointer, l.local.Start) != nil {
		return true
	}
	if l.compared {
		return false
	}
	later := l.later()
	if CheckLater(l.pointer, later) != nil {
		return true
	}
	if len(later) > 0 {
		first, _ := DecodeManifest(l.store[simDir.Manifest(later[len(later)-1])], later[len(later)-1])
		if CheckFirst(l.pointer, first) != nil {
			return true
		}
	}
	l.compared = true
	return false
}

func (l *simLeader) adopt() {
	if l.seen != l.image {
		l.catchUp(l.broker)
		return
	}
	if !l.wentBack {
		l.failf("the leader reports a mismatch although the metadata is intact: %+v", l.pointer)
	}
	if l.broken == mismatchStops {
		l.propose(RaiseStart(l.pointer, l.local.Start, l.manifest, l.local), false)
		return
	}
	var candidates []*Manifest
	for _, name := range l.later() {
		m, _ := DecodeManifest(l.store[simDir.Manifest(name)], name)
		candidates = append(candidates, m)
	}
	if len(candidates) == 0 {
		return // Another replica has the records.
	}
	change := l.change(Adopted(l.pointer, Newest(candidates)))
	change.Adopt = true
	if l.pause() && l.commit(l.broker, l.now, change) {
		l.counts["adopted"]++
	}
}

func (l *simLeader) expire() {
	m := l.manifest
	if l.oneIn(3) {
		m = nil // Retention does not wait for the store.
	}
	start, byAge := Expire(simPolicy, l.pointer, m, l.local, steady.At(time.UnixMilli(l.now+l.broker.ahead)))
	if l.oneIn(30) {
		start, byAge = l.pointer.Start+l.random.Int64N(l.local.End-l.pointer.Start+1), false
		l.asked = max(l.asked, start)
	}
	if start > l.pointer.Start && l.propose(RaiseStart(l.pointer, start, m, l.local), byAge) {
		l.counts["expired"]++
	}
}

// put uploads the ranges, and returns false if the log no longer has them.
func (l *simLeader) put(ranges []Range) (entries []Entry, ok bool) {
	for _, r := range ranges {
		if !l.pause() || r.First < l.broker.start {
			return nil, false
		}
		e := Entry{
			Name: meta.ObjectName{Number: r.First, Epoch: l.epoch, Nonce: l.random.Uint64() | 1}, First: r.First, Next: r.Next,
			DataBytes: r.Next - r.First, Size: r.Next - r.First + 1, MaxTimestamp: l.times[r.Next-1],
		}
		l.objects()[simDir.Data(e.Name)] = []byte("data")
		entries = append(entries, e)
	}
	return entries, true
}

func (l *simLeader) upload() {
	entries, ok := l.put(Uploads(simPolicy, l.pointer, l.local, l.now, false).Ranges)
	if ok && l.broken == earlierEpochs && l.oneIn(4) {
		l.deleteAbandoned() // as if it were the suspended sweep of a former leader
	}
	if ok && (len(entries) > 0 || l.manifest.Outdated(l.pointer, false, len(l.deleted))) {
		l.commitManifest(Change{Entries: entries})
	}
}

func (l *simLeader) commitManifest(c Change) {
	c.LeaderEpoch, c.Nonce = l.epoch, l.random.Uint64()|1
	c.Point, c.Deleted = l.seen.LastPoint(), l.deleted
	c.Epochs = l.local.Epochs
	m, next, err := l.manifest.Next(l.pointer, c)
	if err != nil {
		l.failf("manifest after %+v: %v", l.pointer, err)
		return
	}
	if !l.pause() {
		return
	}
	l.objects()[simDir.Manifest(m.Name)] = m.Encode()
	if l.broken == commitFirst {
		l.remove(Deletable(m, l.seen, l.deleted))
	}
	if l.hasStore() && l.propose(next, false) {
		l.counts["manifests"]++
		clear(l.deleted)
	}
}

// takePoint uploads pieces for the newest point, and notes the objects that the point refers to.
func (l *simLeader) takePoint() {
	number, end := l.seen.LastPoint(), l.local.End
	if _, taken := l.points[number]; taken || number == 0 {
		return
	}
	if missing := Pieces(simPolicy, l.pointer, l.manifest, l.local, end); len(missing) > 0 {
		pieces, ok := l.put(missing)
		if !ok {
			return
		}
		l.commitManifest(Change{Pieces: pieces})
	}
	if l.stopped || !l.look() || l.manifest == nil || l.manifest.Name.IsZero() || l.pointer.Start < l.floor {
		return
	}
	if _, kept := l.image.Point(number); !kept || len(Pieces(simPolicy, l.pointer, l.manifest, l.local, end)) > 0 {
		return
	}
	point := simPoint{l.pointer.Sequence, []string{simDir.Manifest(l.manifest.Name)}}
	entries, pieces := l.manifest.Covering(l.pointer, end)
	covered := l.pointer.Start
	for _, e := range slices.Concat(entries, pieces) {
		if e.First <= covered {
			covered = max(covered, e.Next)
		}
		point.keys = append(point.keys, simDir.Data(e.Name))
	}
	if covered < end {
		l.failf("point %d ends at %d, and its objects at %d", number, end, covered)
	}
	l.points[number] = point
	l.counts["points"]++
}

// noPoints is metadata that ignores its backup points.
type noPoints struct{ Points }

func (noPoints) PointKeeps(int64) bool { return false }

func (l *simLeader) deleteRemoved() {
	var points Points = l.seen
	if l.broken == pointsKeep {
		points = noPoints{points}
	}
	l.remove(Deletable(l.manifest, points, l.deleted))
}

func (l *simLeader) remove(objects []Removed) {
	for _, r := range objects {
		if (l.oneIn(3) && !l.pause()) || l.broker.private != nil {
			return
		}
		delete(l.store, r.Key(simDir))
		l.deleted[r.Name] = true
		l.counts["deleted"]++
	}
}

func (l *simLeader) deleteAbandoned() {
	m := *l.manifest
	if l.broken == earlierEpochs {
		m.Name.Epoch = math.MaxInt32
	}
	if !l.pause() {
		return
	}
	for _, key := range Abandoned(&m, l.seen, simDir, l.names(simDir.DataDir()), l.names(simDir.ManifestDir())) {
		if !l.pause() {
			return
		}
		delete(l.objects(), key)
		l.counts["abandoned"]++
	}
}
