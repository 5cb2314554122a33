// SPDX-License-Identifier: Apache-2.0

package inflight

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

var (
	epoch  = time.Unix(1_800_000_000, 0)
	worker = &Holder{Member: "worker"}
)

func newWindow() *Window {
	return Load(epoch, Rules{Lock: 30 * time.Second, DeliveryLimit: 5, MaxLocks: 2000}, 0, nil)
}

// take acquires from a log of end records in batches of 10.
func take(w *Window, now time.Time, c Claim, end int64) []Delivery {
	c.Holder = worker
	w.Tick(now)
	first, count := w.Next(&c, 0)
	var spans []Span
	for at := first; at < min(end, first+count); at = at/10*10 + 10 {
		spans = append(spans, Span{First: at, Last: at/10*10 + 9})
	}
	w.Acquire(now, &c, spans)
	return c.Deliveries
}

func answer(t testing.TB, w *Window, now time.Time, d Delivery, types ...AckType) {
	if err := w.Acknowledge(now, worker, []Ack{{d.First, d.Last, types}}); err != nil {
		t.Fatal(err)
	}
	w.Written(w.BeginWrite().Number)
}

func TestAcquireModes(t *testing.T) {
	for want, c := range map[string]Claim{
		"[{0 29 1}]":           {Records: 25},
		"[{0 24 1}]":           {Records: 25, Strict: true},
		"[{0 19 1} {20 29 1}]": {Records: 25, PieceSize: 15},
		"[{0 1999 1}]":         {Records: math.MaxInt32},
		"[]":                   {Records: -1},
	} {
		if got := fmt.Sprint(take(newWindow(), epoch, c, 5000)); got != want {
			t.Errorf("%+v: got %s, want %s", c, got, want)
		}
	}
}

func TestPoisonRecordTakesNoOthersAlong(t *testing.T) {
	w := newWindow()
	for w.start < 100 {
		d := take(w, epoch, Claim{Records: 500}, 100)[0]
		if d.First <= 37 && 37 <= d.Last {
			answer(t, w, epoch, d, Release)
		} else {
			answer(t, w, epoch, d, Accept)
		}
	}
	if e := w.TakeEvents(); e.Acknowledged[Accept] != 99 || e.Discarded != 1 {
		t.Errorf("%+v", e)
	}
}

func TestRetryDelayDoubles(t *testing.T) {
	w, now, one := newWindow(), epoch, Claim{Records: 1, Strict: true}
	w.Rules.RetryDelay, w.Rules.MaxRetryDelay = time.Second, 5*time.Second
	for _, seconds := range []int{1, 2, 4, 5} {
		answer(t, w, now, take(w, now, one, 1)[0], Release)
		now = now.Add(time.Duration(seconds) * time.Second)
		if early := take(w, now.Add(-1), one, 1); early != nil || !w.Deadline().Equal(now) {
			t.Fatalf("delay of %d s: got %v, deadline %v", seconds, early, w.Deadline())
		}
	}
}

func TestWindowIsBounded(t *testing.T) {
	w, c := newWindow(), Claim{Holder: worker, Records: 500}
	w.Acquire(epoch, &c, []Span{{Last: 1 << 40, NotBefore: epoch.UnixMilli() + 1}})
	if s := w.Stats(); s.Available != MaxWaiting || !s.Full || take(w, epoch, Claim{Records: 1}, 1<<40) != nil {
		t.Errorf("delayed records: %+v", s)
	}

	// Behind records that stay locked, accepted and rejected ones alternate.
	w = newWindow()
	take(w, epoch, Claim{Records: 10}, 10)
	for w.end < 2*maxEntries && !w.Stats().Full {
		d := take(w, epoch, Claim{Records: 1000}, 1<<40)[0]
		types := make([]AckType, d.Last-d.First+1)
		for i := range types {
			types[i] = Accept + 2*AckType(i%2)
		}
		answer(t, w, epoch, d, types...)
	}
	if w.end != maxEntries {
		t.Errorf("the window ends at %d", w.end)
	}
}

func TestBadAcknowledgements(t *testing.T) {
	accept := []AckType{Accept}
	for want, cases := range map[error][][]Ack{
		kerr.InvalidRequest: {
			{{5, 4, accept}}, {{-1, 4, accept}}, {{0, 1, accept}, {1, 2, accept}}, {{0, 0, nil}}, {{0, 2, []AckType{1, 1}}},
			{{0, 0, []AckType{5}}}, {{0, 0, []AckType{255}}}, {{0, math.MaxInt64, accept}}, {{0, 1, accept}, {10, 10, accept}},
		},
		kerr.InvalidRecordState: {{{0, 1, accept}, {9, 9, accept}}, {{0, 0, []AckType{Renew}}}},
	} {
		for _, acks := range cases {
			w := newWindow()
			take(w, epoch, Claim{Records: 10}, 10)
			answer(t, w, epoch, Delivery{First: 9, Last: 9}, Accept)
			err := Validate(acks, true)
			if err == nil {
				err = w.Acknowledge(epoch, worker, acks)
			}
			if !errors.Is(err, want) || w.locked != 9 {
				t.Errorf("%v: %v, %d locks", acks, err, w.locked)
			}
		}
	}
}

func TestTrimCountsTheRecordsThatNobodyHasDone(t *testing.T) {
	w := newWindow()
	take(w, epoch, Claim{Records: 30}, 100)
	answer(t, w, epoch, Delivery{First: 10, Last: 19}, Accept)
	answer(t, w, epoch, Delivery{First: 20, Last: 29}, Release)
	if got := w.Trim(50); got != 30 {
		t.Errorf("10 records are locked, 10 accepted, 10 released and 20 not begun: got %d undone, want 30", got)
	}

	answer(t, w, epoch, Delivery{First: 0, Last: 8}, Accept)
	answer(t, w, epoch, Delivery{First: 9, Last: 9}, Release)
	if got := w.Trim(50); got != 1 {
		t.Errorf("one locked record was released afterwards: got %d undone, want 1", got)
	}
	if got := w.Trim(51); got != 0 {
		t.Errorf("one offset that may be a marker: got %d undone, want 0", got)
	}
}
