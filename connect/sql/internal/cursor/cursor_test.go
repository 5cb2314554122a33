// SPDX-License-Identifier: Apache-2.0

package cursor

import (
	"cmp"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"gregor/internal/testing/seeds"
)

// simulation is a table with writers that commit out of order or roll back, and a task that polls it.
type simulation struct {
	*rand.Rand
	t       *testing.T
	byID    bool
	crashes bool

	next      int64
	open      map[string][]Row
	committed []Row

	cursor  Cursor
	horizon Horizon
	offset  map[string]any
	sent    map[Row]int
}

func (s *simulation) value(r Row) int64 { return max(r.ID, r.Time) }

func (s *simulation) write() {
	id := strconv.FormatUint(s.Uint64(), 16)
	for range 1 + s.IntN(1+400*(s.IntN(25)/24)) {
		r := Row{ID: -1, Hash: s.Uint64()}
		s.next += 1 + s.Int64N(3)
		if s.byID {
			r.ID = s.next
		} else {
			r.Time = s.next / 4 // with ties
		}
		s.open[id] = append(s.open[id], r)
	}
	s.finish(4)
}

func (s *simulation) finish(oneIn int) {
	for _, id := range slices.Sorted(maps.Keys(s.open)) {
		if s.IntN(oneIn) == 0 {
			if s.IntN(5) > 0 {
				s.committed = append(s.committed, s.open[id]...)
			}
			delete(s.open, id)
		}
	}
	slices.SortFunc(s.committed, func(a, b Row) int { return cmp.Compare(s.value(a), s.value(b)) })
}

func (s *simulation) query() []Row {
	return slices.DeleteFunc(slices.Clone(s.committed), func(r Row) bool {
		if c, ok := s.cursor.(*IDs); ok {
			return r.ID <= c.Complete() ||
				(r.ID <= c.Highest && !slices.ContainsFunc(c.Gaps, func(g Gap) bool { return g.First <= r.ID && r.ID <= g.Last }))
		}
		return r.Time <= s.cursor.(*Timestamps).Start().Time
	})
}

func (s *simulation) restart() {
	var err error
	s.horizon = (Horizon{Settled: None})
	if s.byID {
		s.cursor, err = NewIDs(s.offset)
	} else {
		s.cursor, err = NewTimestamps(s.offset, None, 20)
	}
	if err != nil {
		s.t.Fatal(s.offset, err)
	}
	if c, ok := s.cursor.(*IDs); ok && c.stored != nil {
		err := c.Restore(func(each func(Row)) error {
			s.eachIn(c.stored.Gap, each)
			return nil
		})
		if err != nil {
			s.t.Fatal(s.offset, err)
		}
	}
	if c, ok := s.cursor.(*Timestamps); ok {
		c.Restore(func(upTo int64, each func(Row)) error {
			for _, r := range s.query() {
				if r.Time <= upTo {
					each(r)
				}
			}
			return nil
		})
	}
}

func (s *simulation) eachIn(ids Gap, each func(Row)) {
	for _, r := range s.committed {
		if ids.First <= r.ID && r.ID <= ids.Last {
			each(r)
		}
	}
}

func (s *simulation) recheck(c *Recheck) {
	if c == nil {
		return
	}
	s.eachIn(c.Range, func(r Row) {
		if c.Next(r) == Send {
			s.sent[r]++
		}
	})
	c.End()
}

func (s *simulation) poll(meanwhile func()) {
	highest := int64(None)
	if n := len(s.committed); n > 0 {
		highest = s.value(s.committed[n-1])
		if !s.byID {
			highest = min(highest, s.next/4-1)
		}
	}
	meanwhile()
	s.horizon.Observe(highest, slices.Collect(maps.Keys(s.open)), nil, time.Time{}, 0)
	meanwhile()
	settled := s.horizon.Settled
	if c, ok := s.cursor.(*IDs); ok && len(s.open) > 0 && s.IntN(2) == 0 {
		c.Fallback, c.Limit = settled, MaxGaps
		settled = None
	}
	if c, ok := s.cursor.(*Timestamps); ok && len(s.open) > 0 && s.IntN(2) == 0 {
		c.Fallback, settled = settled, None
	}
	s.cursor.Begin(settled)
	if c, ok := s.cursor.(*IDs); ok {
		s.recheck(c.Recheck())
	}
	rows := s.query()
	crashAt := s.IntN(1 + 8*len(rows))
	for i, r := range rows {
		if s.crashes && i == crashAt {
			s.offset = s.cursor.Offset()
			s.restart()
			return
		}
		if verdict := s.cursor.Next(r); verdict == Stop {
			break
		} else if verdict == Send {
			s.sent[r]++
		}
	}
	s.cursor.End()
}

func TestEveryCommittedRowIsSent(t *testing.T) {
	for seed := range seeds.All(t, 60, 4) {
		s := &simulation{
			Rand: rand.New(rand.NewPCG(seed, 0)), t: t, byID: seed%2 == 0, crashes: seed%3 > 0, open: map[string][]Row{},
			sent: map[Row]int{},
		}
		exactlyOnce := s.byID || !s.crashes
		s.restart()
		for range 40 {
			s.poll(s.write)
		}
		s.finish(1)
		s.crashes, s.next = false, s.next+10
		s.poll(func() {})
		for _, r := range s.committed {
			if n := s.sent[r]; n == 0 || (n > 1 && exactlyOnce) {
				t.Fatalf("seed %d: %v was sent %d times", seed, r, n)
			}
		}
		if offset := s.cursor.Offset(); offset["gregor.highest"] != nil {
			t.Fatalf("seed %d: %v is not settled", seed, offset)
		}
	}
}

func TestOffsetsOfJavaAndOfPeople(t *testing.T) {
	java := map[string]any{"timestamp": int64(1500), "timestamp_nanos": int64(500_123_000), "incrementing": int64(3)}
	if c, err := NewTimestamps(java, None, 1); err != nil || c.Floor != (Key{1_500_123, 3}) || !maps.Equal(c.Offset(), java) {
		t.Error(c, err)
	}
	for _, offset := range []map[string]any{
		{"incrementing": "3"}, {"incrementing": int64(1), "gregor.highest": int64(9), "gregor.gaps": "5:6"},
		{"incrementing": int64(1), "gregor.unchecked": "5:6:2:b"}, {"incrementing": int64(9), "gregor.unchecked": "5:6"},
	} {
		if _, err := NewIDs(offset); err == nil {
			t.Errorf("%v was accepted", offset)
		}
	}
}

func TestHorizonFollowsATransactionThatIsPrepared(t *testing.T) {
	h := Horizon{Settled: None}
	for i, step := range []struct {
		open, prepared []string
		want           int64
	}{
		{[]string{"3/17"}, nil, None},
		{[]string{"-1/730"}, []string{"730"}, None}, // It has been prepared, and the server has restarted.
		{nil, []string{"730", "731"}, None},
		{nil, []string{"731"}, 5}, // A later transaction holds up nothing.
	} {
		h.Observe(5, step.open, step.prepared, time.Time{}, 0)
		if h.Settled != step.want {
			t.Errorf("step %d: settled at %d, want %d", i, h.Settled, step.want)
		}
	}
}

func TestFullCursorTakesItsFallback(t *testing.T) {
	for fallback, want := range map[int64]Verdict{None: Stop, 10 * MaxGaps: Send} {
		c := &IDs{Fallback: fallback, Limit: MaxGaps}
		c.Begin(None)
		for id := range int64(MaxGaps) {
			c.Next(Row{ID: 2 * (id + 1)})
		}
		if got := c.Next(Row{ID: 2*MaxGaps + 2}); got != want {
			t.Errorf("fallback %d: verdict %d, want %d", fallback, got, want)
		}
	}
}

func TestRestoreNoticesChangedRows(t *testing.T) {
	// The ids 2, 5 and 6 were missing.
	offset := map[string]any{"incrementing": int64(7), "gregor.unchecked": "2:6:3:d"}
	for name, c := range map[string]struct {
		ids  []int64
		want error
	}{
		"the same": {[]int64{3, 3, 4}, nil}, "a late one": {[]int64{3, 4, 6}, ErrRowsAppeared},
		"a deleted one": {[]int64{3}, ErrRowsDeleted}, "both": {[]int64{3, 5}, ErrRowsDeleted},
	} {
		ids, err := NewIDs(offset)
		if err != nil {
			t.Fatal(err)
		}
		err = ids.Restore(func(each func(Row)) error {
			for _, id := range c.ids {
				each(Row{ID: id})
			}
			return nil
		})
		if !errors.Is(err, c.want) || (err == nil && !maps.Equal(ids.Offset(), offset)) {
			t.Errorf("%s: error %v and offset %v, want %v", name, err, ids.Offset(), c.want)
		}
	}
}

func TestLargeWindowIsReadAgainLessOften(t *testing.T) {
	const rows, polls, late = 3 * rereadRows, 7, 7
	c, _ := NewTimestamps(nil, 0, 2*rows)
	c.Fallback = rows
	read, sent := 0, 0
	for poll := range polls {
		c.Begin(None)
		for at := c.Start().Time + 1; at <= rows; at++ {
			if at == late && poll == 0 {
				continue
			}
			read++
			if c.Next(Row{Time: at, ID: -1, Hash: uint64(at)}) == Send {
				sent++
			}
		}
		c.End()
	}
	if most := rows + polls*rereadRows; sent != rows || read > most {
		t.Errorf("sent %d rows and read %d, want %d and at most %d", sent, read, rows, most)
	}
}
