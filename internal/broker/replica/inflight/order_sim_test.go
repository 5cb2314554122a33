// SPDX-License-Identifier: Apache-2.0

package inflight

// This file has the part of TestSimWindow that is about the order of each key.

func (s *simulation) drawKey() Key {
	switch {
	case s.keys == 0 || s.IntN(8) == 0:
		return NoKey
	case s.IntN(40) == 0:
		return EveryKey
	}
	return LowestHash + Key(s.IntN(s.keys))
}

// learn passes some keys from first on to the window. They may end within a batch.
func (s *simulation) learn(first int64) {
	var spans []KeySpan
	for _, r := range s.log[first:min(first+1+s.Int64N(12), int64(len(s.log)))] {
		x := KeySpan{First: r.span.First, Last: r.span.Last, Key: r.key}
		if r.span.Skip {
			x.Key, x.Skip = NoKey, true
		} else if r.compacted {
			x.Key, x.Skip = EveryKey, true
		}

		if n := len(spans); n > 0 && spans[n-1].Key == x.Key && spans[n-1].Skip == x.Skip {
			spans[n-1].Last++
		} else {
			spans = append(spans, x)
		}
	}
	s.w.Learn(spans)
	s.require(!s.w.NeedsKeys(first), first, "the key was not learned")
}

func (s *simulation) forgetCompacted(first, last int64) {
	for at := first; at <= last; at++ {
		if s.log[at].compacted {
			s.w.Forget([]KeySpan{{First: at, Last: at, Key: EveryKey, Skip: true}})
		}
	}
}

// hasPredecessor judges only by the log and by the state at the coordinator.
func (s *simulation) hasPredecessor(offset int64) bool {
	key := s.log[offset].key
	for at := s.storedStart; at < offset && key != NoKey; at++ {
		r := &s.log[at]
		mayBeEqual := r.key == key || r.key == EveryKey || key == EveryKey
		if mayBeEqual && r.key != NoKey && !r.span.Skip && !r.stored.State.done() {
			return true
		}
	}
	return false
}

// changeReplica gives a new leader some of the records that the former leader had deleted.
func (s *simulation) changeReplica() {
	if s.keys == 0 {
		return
	}

	for i := range s.log {
		r := &s.log[i]
		r.wasDeleted = r.wasDeleted || int64(i) < s.logStart
		r.compacted = r.compacted && s.IntN(2) == 0
	}
	s.logStart = max(0, s.logStart-s.Int64N(5))
}

// stepOrder sometimes compacts the log or changes the setting, and checks that nothing waits needlessly.
func (s *simulation) stepOrder() {
	if s.keys == 0 {
		return
	}

	n, offset := s.IntN(200), s.w.start+s.Int64N(60)
	switch {
	case n == 0 || (!s.ordered && n < 10):
		s.ordered = !s.ordered
		s.w.KeepOrder(s.ordered)
	case n < 6 && offset < int64(len(s.log)):
		s.log[offset].compacted, s.log[offset].wasDeleted = true, true
	case n > 180:
		s.checkBlocked()
	}
}

func (s *simulation) checkBlocked() {
	d := s.w.Deliveries()
	s.require(s.ordered || d.Blocked == 0, -1, "records are blocked without the setting")
	if d.Blocked == 0 {
		return
	}

	s.require(d.Blocker.Behind > 0 && d.Blocker.Behind <= d.Blocked, d.Blocker.Offset, "wrong number behind the blocker")
	if s.w.Dirty() || s.w.order.counts[EveryKey] > 0 {
		return
	}
	s.require(!s.hasPredecessor(d.Blocker.Offset), d.Blocker.Offset, "the blocker waits itself")
	for _, r := range s.w.runs {
		for at := r.first; at <= r.last && r.blocked; at++ {
			s.require(s.hasPredecessor(at), at, "blocked without a predecessor")
		}
	}
}
