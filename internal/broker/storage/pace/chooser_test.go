// SPDX-License-Identifier: Apache-2.0

package pace

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func neverShrinks() bool { return false }

// steadyLoad has commits of one size, and their times by either way.
type steadyLoad struct {
	bytes           int64
	journal, direct time.Duration
}

// directShare returns the part of a minute in which the load is committed directly.
func (l steadyLoad) directShare(s *Chooser, latency time.Duration, now *time.Time) float64 {
	var direct time.Duration
	for end := now.Add(time.Minute); now.Before(end); {
		if s.Way(*now) == Direct {
			*now, direct = now.Add(l.direct), direct+l.direct
			s.NoteDirectCommit(*now, Transfer{l.bytes, l.direct}, 12, Latency(latency))
		} else {
			*now = now.Add(l.journal)
			s.NoteJournalWrite(*now, JournalWrite{Transfer: Transfer{l.bytes, l.journal}}, Latency(latency), neverShrinks)
		}
	}
	return direct.Minutes()
}

func TestRecordsAreWrittenOnceOnlyAtTheLimitOfTheBandwidth(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	saturated := steadyLoad{2 << 20, 34 * ms, 18 * ms}
	for _, c := range []struct {
		name        string
		latency     time.Duration
		loads       []steadyLoad
		least, most float64
	}{
		{"large batches", ms, []steadyLoad{saturated}, 0.95, 1},
		{"the segments are written late", ms, []steadyLoad{{2 << 20, 16 * ms, 22 * ms}}, 0.95, 1},
		{"small parts and a busy processor", ms, []steadyLoad{{480 << 10, 10 * ms, 15 * ms}}, 0.001, 0.05},
		{"a third of the volume", ms, []steadyLoad{{48 << 10, ms, 5 * ms}}, 0, 0},
		{"a third of the volume and a busy processor", ms, []steadyLoad{{200 << 10, 4 * ms, 10 * ms}}, 0, 0},
		{"large commits that the disk keeps up with", ms, []steadyLoad{{1 << 20, 2 * ms, 5 * ms}}, 0, 0},
		{"small commits behind other programs", ms, []steadyLoad{{48 << 10, 20 * ms, 10 * ms}}, 0, 0},
		{"few operations a second", ms, []steadyLoad{{480 << 10, 7 * ms, 25 * ms}}, 0.001, 0.04},
		{"the load falls, and direct commits stay large", ms, []steadyLoad{saturated, {1 << 20, 2 * ms, 10 * ms}}, 0, 0.02},
		{"direct commits become faster", ms, []steadyLoad{{480 << 10, 7 * ms, 25 * ms}, saturated}, 0.8, 1},
		{"a fast disk and a busy processor", ms / 10, []steadyLoad{{2 << 20, 15 * ms, 15 * ms}}, 0, 0},
		{"a fast disk that is throttled", ms / 10, []steadyLoad{saturated}, 0.95, 1},
	} {
		var chooser Chooser
		now, share := time.Unix(0, 0), 0.0
		for _, load := range c.loads {
			share = load.directShare(&chooser, c.latency, &now)
		}
		if share < c.least || share > c.most {
			t.Errorf("%s: direct for %.3f of the time, want %v to %v", c.name, share, c.least, c.most)
		}
	}
}

func TestOneStallIsNoLimitOfTheBandwidth(t *testing.T) {
	var chooser Chooser
	now := time.Unix(0, 0)
	chooser.NoteJournalWrite(now, JournalWrite{Transfer: Transfer{1 << 20, time.Minute}}, Latency(time.Millisecond), neverShrinks)
	assert.Equal(t, "the state", chooser.Way(now), Journal)
}

func TestAFastDiskWritesOnlyLargePartsOnce(t *testing.T) {
	for latency, want := range map[time.Duration]int64{time.Millisecond / 10: 160 << 10, time.Millisecond: 20 << 10} {
		var chooser Chooser
		now := time.Unix(0, 0)
		for range 2 {
			chooser.NoteJournalWrite(now, JournalWrite{Transfer: Transfer{1 << 20, switchThreshold}}, Latency(latency), neverShrinks)
		}
		assert.Equal(t, "the size of a large part with a latency of "+latency.String(), chooser.DirectFrom(now, Latency(latency)), want)
	}
}

// Each row begins in the state Journal. Its steps are repeated until the state changes.
func TestTransitions(t *testing.T) {
	t.Parallel()
	const ms, latency = time.Millisecond, Latency(time.Millisecond)
	var chooser Chooser
	var now time.Time
	write := func(shrinks bool) func() {
		return func() {
			now = now.Add(30 * ms)
			chooser.NoteJournalWrite(now, JournalWrite{Transfer: Transfer{1 << 20, 30 * ms}}, latency, func() bool { return shrinks })
		}
	}
	slowText, slowNoise := write(true), write(false)
	slowerDirect := func() {
		now = now.Add(55 * ms)
		chooser.NoteDirectCommit(now, Transfer{1 << 20, 55 * ms}, 16, latency)
	}
	slowSeparate := func() {
		now = now.Add(30 * ms)
		chooser.NoteSeparateJournalWrite(now, JournalWrite{Transfer: Transfer{1 << 20, 30 * ms}}, latency)
	}
	idle := func() { now = now.Add(10 * ms) }

	type step struct {
		repeat func()
		want   Way
		after  time.Duration
	}
	for name, steps := range map[string][]step{
		"A, then D":             {{slowText, CompressedJournal, 420 * ms}, {idle, Journal, shortestCompression}},
		"A, then C, then F":     {{slowText, CompressedJournal, 420 * ms}, {slowText, Direct, 120 * ms}, {slowerDirect, Journal, 220 * ms}},
		"B, then E, then B":     {{slowNoise, Direct, 120 * ms}, {idle, Journal, writeOnceFor}, {slowNoise, Direct, 30 * ms}},
		"B, then F, which bars": {{slowNoise, Direct, 120 * ms}, {slowerDirect, Journal, 220 * ms}, {slowNoise, CompressedJournal, 300 * ms}},
		"a separate journal":    {{slowSeparate, CompressedJournal, 420 * ms}, {idle, Journal, shortestCompression}},
	} {
		chooser, now = Chooser{}, time.Unix(0, 0)
		for i, s := range steps {
			began, before := now, chooser.Way(now)
			for chooser.Way(now) == before && now.Sub(began) < time.Minute {
				s.repeat()
			}
			assert.Equal(t, fmt.Sprintf("%s: the state after step %d", name, i), chooser.Way(now), s.want)
			assert.Equal(t, fmt.Sprintf("%s: the length of step %d", name, i), now.Sub(began), s.after)
		}
	}
}
