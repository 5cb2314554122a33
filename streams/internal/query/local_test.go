// SPDX-License-Identifier: Apache-2.0

package query

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/streams/internal/plan"
	"gregor/streams/internal/store"
)

// offerEntries offers partition 0 of the store "counts". Its keys are 000, 001 and so on, and their values have the given size.
func offerEntries(l *Local, count, size int, standby bool) (_ *Offer, keys []string) {
	s, memory := &plan.Store{Name: "counts"}, store.NewMemory()
	for i := range count {
		e := store.Entry{Key: fmt.Appendf(nil, "%03d", i), Value: bytes.Repeat([]byte{'v'}, size), Time: int64(i)}
		memory.Set(s.Layout.AppendKey(nil, e), s.Layout.AppendValue(nil, e))
		keys = append(keys, string(e.Key))
	}
	return l.Offer(s, 0, memory, standby), keys
}

func readKeys(l *Local, q Request) (keys []string, _ error) {
	err := l.Read(q, func(e store.Entry) bool {
		keys = append(keys, string(e.Key))
		return true
	})
	return keys, err
}

func TestScanVisitsEachKeyOnce(t *testing.T) {
	t.Parallel()
	const overhead = 3 + 8 // The key and the time count towards a page.
	for _, c := range []struct {
		name        string
		count, size int
	}{
		{"empty", 0, 0},
		{"one page", 3, 10},
		{"several pages", 200, 1000},
		{"the last entry fills a page", 8, pageBytes/4 - overhead},
		{"entries larger than a page", 3, 2 * pageBytes},
	} {
		var l Local
		_, want := offerEntries(&l, c.count, c.size, false)
		if got, err := readKeys(&l, Request{Store: "counts"}); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: keys %q (%v), want %q", c.name, got, err, want)
		}
	}
}

func TestScanKeepsItsRangeAcrossPages(t *testing.T) {
	t.Parallel()
	o, keys := offerEntries(new(Local), 20, pageBytes/2, false)
	for stop, want := range map[string][]string{"none": keys[3:10], "005": keys[3:6]} {
		var got []string
		err := o.Scan([]byte("003"), []byte("010"), func(key, _ []byte) bool {
			got = append(got, string(key))
			return string(key) != stop
		})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("stop at %s: keys %q (%v), want %q", stop, got, err, want)
		}
	}
}

// The withdrawal would deadlock if the scan held its lock while the caller works.
func TestWithdrawalDuringAScan(t *testing.T) {
	t.Parallel()
	var l Local
	o, _ := offerEntries(&l, 5, pageBytes/2, false)
	visited := 0
	err := l.Read(Request{Store: "counts"}, func(store.Entry) bool {
		o.Withdraw()
		visited++
		return true
	})
	if !errors.Is(err, ErrUnavailable) || visited != 2 {
		t.Errorf("visited %d entries (%v), want the 2 of the first page and %v", visited, err, ErrUnavailable)
	}
	if _, err := readKeys(&l, Request{Store: "counts", Key: []byte("000")}); !errors.Is(err, ErrUnavailable) {
		t.Errorf("key of a withdrawn offer: %v, want %v", err, ErrUnavailable)
	}
}

func TestStaleStandby(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l Local
		o, _ := offerEntries(&l, 1, 1, true)
		if _, err := readKeys(&l, Request{Store: "counts", Stale: 1 << 62}); !errors.Is(err, ErrUnavailable) {
			t.Errorf("a standby that never caught up: %v, want %v", err, ErrUnavailable)
		}
		o.CaughtUp(time.Now().Add(-time.Minute))
		for stale, want := range map[time.Duration]error{0: ErrUnavailable, time.Minute: ErrUnavailable, time.Minute + 1: nil} {
			if _, err := readKeys(&l, Request{Store: "counts", Stale: stale}); !errors.Is(err, want) {
				t.Errorf("a minute behind, with %v allowed: %v, want %v", stale, err, want)
			}
		}
	})
}
