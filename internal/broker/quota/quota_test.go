// SPDX-License-Identifier: Apache-2.0

package quota

import (
	"math"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"
)

// TestPrecedence removes the quota that applies, one after the other, in Kafka's order.
func TestPrecedence(t *testing.T) {
	t.Parallel()
	order := []struct {
		entity Entity
		shared Client // the counter of client c1 of user ann
	}{
		{Entity{User: "ann", Client: "c1"}, Client{"ann", "c1"}},
		{Entity{User: "ann", DefaultClient: true}, Client{"ann", "c1"}},
		{Entity{User: "ann"}, Client{"ann", ""}},
		{Entity{DefaultUser: true, Client: "c1"}, Client{"ann", "c1"}},
		{Entity{DefaultUser: true, DefaultClient: true}, Client{"ann", "c1"}},
		{Entity{DefaultUser: true}, Client{"ann", ""}},
		{Entity{Client: "c1"}, Client{"", "c1"}},
		{Entity{DefaultClient: true}, Client{"", "c1"}},
	}
	for first := range order {
		var l Limits
		for i := first; i < len(order); i++ {
			l.Set(order[i].entity, float64(i+1))
		}
		shared, limit, ok := l.Of("ann", "c1")
		if !ok || limit != float64(first+1) || shared != order[first].shared {
			t.Errorf("without the first %d: %v %v %v, want %v with the counter %v", first, shared, limit, ok, first+1, order[first].shared)
		}
		// Without a client id only quotas for users apply.
		want := 0.0
		switch {
		case first <= 2:
			want = 3
		case first <= 5:
			want = 6
		}
		if _, limit, _ := l.Of("ann", ""); limit != want {
			t.Errorf("without the first %d, without a client id: %v, want %v", first, limit, want)
		}
	}
	var l Limits
	l.Set(Entity{User: "bob"}, 1)
	if _, _, ok := l.Of("ann", "c1"); ok {
		t.Error("another user's quota applies")
	}
}

func limited(entity Entity, value float64) *Quota {
	q := New(DefaultWindow, 0, time.Now())
	var l Limits
	l.Set(entity, value)
	q.SetLimits(&l)
	return q
}

func TestSharedQuota(t *testing.T) {
	t.Parallel()
	now := time.Now()
	q := limited(Entity{User: "ann"}, 1000)
	if wait := q.Record("ann", "a", 10_000, now); wait != 0 {
		t.Errorf("wait %v for a full window", wait)
	}
	if wait := q.Record("ann", "b", 5_000, now); wait != 5*time.Second {
		t.Errorf("another client of the user waits %v, want 5s", wait)
	}
	if wait := q.Record("bob", "a", 1e9, now); wait != 0 {
		t.Errorf("a user without a quota waits %v", wait)
	}
	q.TakeBack("ann", "b", 5_000, now)
	if wait := q.Record("ann", "c", 0, now); wait != 0 {
		t.Errorf("wait %v after the value was taken back", wait)
	}
	if got := q.Largest("ann", "a"); got != 10_000 {
		t.Errorf("Largest %v, want 10000", got)
	}
	if got := q.Largest("bob", "a"); !math.IsInf(got, 1) {
		t.Errorf("Largest %v without a quota", got)
	}
	// A changed quota counts for what was recorded before.
	var l Limits
	l.Set(Entity{User: "ann"}, 100)
	q.SetLimits(&l)
	if wait := q.Record("ann", "c", 0, now); wait != 90*time.Second {
		t.Errorf("wait %v after the quota was lowered, want 90s", wait)
	}
	q.SetLimits(nil)
	if q.Enabled() || q.Record("ann", "a", 1e9, now) != 0 || len(q.Usage(1000, now)) != 0 {
		t.Error("counted without quotas")
	}
	var none *Quota
	if none.Enabled() || none.Record("ann", "a", 1e9, now) != 0 {
		t.Error("a nil Quota counts")
	}
}

func TestLongestWait(t *testing.T) {
	t.Parallel()
	q := New(DefaultWindow, time.Second, time.Now())
	var l Limits
	l.Set(Entity{DefaultClient: true}, 1)
	q.SetLimits(&l)
	if wait := q.Record("ann", "a", 1e6, time.Now()); wait != time.Second {
		t.Errorf("wait %v, want 1s", wait)
	}
}

func TestMutations(t *testing.T) {
	t.Parallel()
	q := limited(Entity{User: "ann"}, 2) // 22 tokens
	now := time.Now()
	if wait, taken := q.Take("ann", "a", 30, true, now); wait != 0 || !taken {
		t.Errorf("the first: %v %v", wait, taken)
	}
	if wait, taken := q.Take("ann", "a", 1, true, now); wait != 4*time.Second || taken {
		t.Errorf("with -8 tokens: %v %v, want 4s false", wait, taken)
	}
	if wait, taken := q.Take("ann", "a", 2, false, now); wait != 5*time.Second || !taken {
		t.Errorf("an old client: %v %v, want 5s true", wait, taken)
	}
	if u := q.Usage(1000, now); len(u) != 1 || u[0].Tokens != -10 || u[0].Client != (Client{"ann", ""}) {
		t.Errorf("%+v", u)
	}
	if wait, taken := q.Take("ann", "a", 1, true, now.Add(5*time.Second)); wait != 0 || !taken {
		t.Errorf("after the wait: %v %v", wait, taken)
	}
}

// A producer that sends as fast as its quota allows gets the rate of the quota, after the first window.
func TestSteadyRate(t *testing.T) {
	t.Parallel()
	for _, samples := range []int{2, 3, 6, 11} {
		for _, request := range []float64{1_000, 50_000, 400_000} {
			q := New(Window{Samples: samples, Size: time.Second}, 0, time.Unix(0, 0))
			var l Limits
			l.Set(Entity{DefaultClient: true}, 1e6)
			q.SetLimits(&l)
			now, sent := time.Unix(0, 0), 0.0
			from := now.Add(time.Duration(samples+2) * time.Second)
			end := from.Add(time.Minute)
			for now.Before(end) {
				wait := q.Record("", "a", request, now)
				if now.After(from) {
					sent += request
				}
				now = now.Add(wait + 200*time.Microsecond)
			}
			if rate := sent / 60; rate < 0.9e6 || rate > 1.1e6 {
				t.Errorf("%d samples, requests of %.0f bytes: %.0f bytes/s", samples, request, rate)
			}
		}
	}
}

// TestInventedClients: the number of counters is bounded, and those in use stay.
func TestInventedClients(t *testing.T) {
	t.Parallel()
	q := limited(Entity{DefaultClient: true}, 1000)
	now := time.Now()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	q.Record("", "honest", 20_000, now)
	for i := range 200_000 {
		q.Record("", "invented-"+strconv.Itoa(i), 1, now)
		if i%10_000 == 0 && q.Record("", "honest", 0, now) == 0 {
			t.Fatalf("a client in use was forgotten after %d others", i)
		}
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	counters := 0
	for i := range q.shards {
		counters += len(q.shards[i].counters)
	}
	if counters > maxCounters || counters < maxCounters*9/10 {
		t.Errorf("%d counters, want about %d", counters, maxCounters)
	}
	t.Logf("%d counters, %d bytes each", counters, (int64(after.HeapAlloc)-int64(before.HeapAlloc))/int64(counters))

	now = now.Add(counterLife + time.Minute)
	q.Record("", "later", 1, now)
	if u := q.Usage(1<<30, now); len(u) != 1 || u[0].ID != "later" {
		t.Errorf("%d counters are left after an hour", len(u))
	}
}

func TestConcurrent(t *testing.T) {
	t.Parallel()
	q := limited(Entity{DefaultClient: true}, 1000)
	now := time.Now()
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for i := range 2000 {
				q.Record("", strconv.Itoa(i%100), 1, now)
				if i%500 == 0 {
					q.Usage(100, now)
				}
			}
		})
	}
	wg.Wait()
	sum := 0.0
	for _, u := range q.Usage(1<<20, now) {
		sum += u.Rate * 10
	}
	if math.Abs(sum-16000) > 1e-3 {
		t.Errorf("counted %v of 16000", sum)
	}
}

func TestAverage(t *testing.T) {
	t.Parallel()
	var a Average
	now := time.Now()
	if got := a.Measure(now); !math.IsNaN(got) {
		t.Errorf("%v without a value", got)
	}
	a.Record(time.Second, now)
	a.Record(3*time.Second, now)
	if got := a.Measure(now); got != 2000 {
		t.Errorf("%v, want 2000", got)
	}
}

func BenchmarkRecord(b *testing.B) {
	q := limited(Entity{User: "ann"}, 1e12)
	b.ReportAllocs()
	now := time.Now()
	for b.Loop() {
		q.Record("ann", "a", 1000, now)
	}
}
