// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testing/assert"
)

// fakeMeter is a process whose collections find reachable bytes alive.
type fakeMeter struct {
	reading
	reachable int64
	reads     int
}

func (m *fakeMeter) read() reading {
	m.reads++
	return m.reading
}

func (m *fakeMeter) collect() {
	m.live, m.objects = m.reachable, m.reachable
	m.collections++
}

// holding returns a budget of 256 MiB for a process that has just collected.
func holding(bytes int64) (*Budget, *fakeMeter) {
	b, m := New(256*mib), &fakeMeter{reachable: bytes}
	m.collect()
	b.meter = m
	return b, m
}

func TestUsesAreRefusedInTurn(t *testing.T) {
	t.Parallel()
	for held, want := range map[int64]string{
		159: "[]", 161: "[partitions]", 167: "[partitions producers groups]", 185: "[connections partitions producers groups]",
	} {
		b, _ := holding(held * mib)
		var refused []Use
		for _, use := range []Use{Connections, Partitions, Producers, Groups} {
			if b.Admit(use, 1000) != nil {
				refused = append(refused, use)
			}
		}
		assert.Equal(t, fmt.Sprintf("refused at %d MiB", held), fmt.Sprint(refused), want)
	}
}

func TestRefusalNamesTheLimit(t *testing.T) {
	t.Parallel()
	b, _ := holding(0)
	const want = "the node has no memory for more partitions within its limit of 256 MiB (gregor.memory.bytes)"
	assert.Equal(t, "error", fmt.Sprint(b.Admit(Partitions, 200*mib)), want)
	assert.Equal(t, "refusals", b.Refused(Partitions), 1)
}

func TestAdmitSeesMemoryOutsideTheHeap(t *testing.T) {
	t.Parallel()
	sixty := func() int64 { return 60 * mib }
	for name, add := range map[string]func(*Budget, *fakeMeter){
		"stacks":                     func(_ *Budget, m *fakeMeter) { m.overhead = sixty() },
		"a mapping":                  func(b *Budget, _ *fakeMeter) { b.Map(sixty()) },
		"a mapping that nobody told": func(_ *Budget, m *fakeMeter) { m.anonymous = sixty() },
		"tails":                      func(b *Budget, _ *fakeMeter) { b.Count(Tails, sixty) },
		"the Java child":             func(b *Budget, _ *fakeMeter) { b.Count(Java, sixty) },
		"sockets":                    func(b *Budget, _ *fakeMeter) { b.CountKernel(sixty) },
	} {
		b, m := holding(110 * mib)
		add(b, m)
		assert.Equal(t, "in use with "+name, b.InUse(), 170*mib)
		if b.Admit(Partitions, 1) == nil {
			t.Errorf("%s: admitted at 170 MiB, want a refusal", name)
		}
	}
}

func TestFreedMemoryIsNoReasonToRefuse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, m := holding(200 * mib)
		for range 100 {
			assert.Equal(t, "refused while full", b.Admit(Partitions, 1) != nil, true)
		}
		assert.Equal(t, "forced collections within a second", m.collections-1, 1)

		m.reachable = 50 * mib
		time.Sleep(minCollectionPause)
		assert.NoError(t, b.Admit(Partitions, 1))
	})
}

func TestAdmittedWorkCountsBeforeTheNextCollection(t *testing.T) {
	t.Parallel()
	b, m := holding(100 * mib)
	m.objects = 200 * mib
	for m.reachable < 256*mib && b.Admit(Partitions, mib) == nil {
		m.reachable += mib
	}
	assert.Equal(t, "MiB at the first refusal", m.reachable/mib, 160)
}

func TestAdmitRarelyMeasures(t *testing.T) {
	t.Parallel()
	b, m := holding(20 * mib)
	for range 6500 {
		assert.NoError(t, b.Admit(Producers, 256))
	}
	assert.Equal(t, "readings for 6,500 calls", m.reads, 100)
}

func TestSoftLimit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		limit, outside, live int64
		cores                int
		want                 int64
	}{
		"a small heap":          {16384, 0, 10, 2, 100},
		"many cores":            {16384, 0, 10, 64, 768},
		"many cores in 256 MiB": {256, 0, 10, 64, 208},
		"a large heap":          {16384, 0, 1000, 2, 2000},
		"near the limit":        {256, 0, 150, 2, 208},
		"beside a Java child":   {1024, 256, 400, 2, 640},
		"beyond the limit":      {256, 0, 240, 2, 270},
	} {
		got := softLimit(minSoftLimit, c.limit*mib, c.outside*mib, c.cores, reading{live: c.live * mib})
		assert.Equal(t, name, got/mib, c.want)
	}
	for live, want := range map[int64]int64{10: 64, 40: 80} {
		assert.Equal(t, "a worker", softLimit(minWorkerSoftLimit, 16384*mib, 0, 2, reading{live: live * mib})/mib, want)
	}
}

func TestRuntimeMeterSeesTheHeap(t *testing.T) { // It runs alone, because it measures the process.
	b := New(1 << 40)
	runtime.GC()
	before := b.meter.read().live
	held := make([]byte, 32*mib)
	runtime.GC()
	if grown := b.meter.read().live - before; grown < 31*mib || grown > 33*mib {
		t.Errorf("the live heap grew by %d bytes, want 32 MiB", grown)
	}
	runtime.KeepAlive(held)
}

func TestTuneKeepsTheUsersSettings(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(77))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	b, _ := holding(10 * mib)
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	t.Setenv("GOGC", "77")
	t.Setenv("GOMEMLIMIT", "off")
	b.Tune(ended)
	assert.Equal(t, "percent with GOGC", debug.SetGCPercent(77), 77)
	assert.Equal(t, "limit with GOMEMLIMIT", debug.SetMemoryLimit(-1), math.MaxInt64)

	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	b.Map(150 * mib)
	b.Tune(ended)
	assert.Equal(t, "percent", debug.SetGCPercent(77), gcPercent)
	assert.Equal(t, "limit beside 150 MiB outside the heap", debug.SetMemoryLimit(-1), 58*mib)
}
