// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

const someTime = 1_800_000_000_000

// writes are the ascending times of a client's records or commits.
type writes []int64

func (w writes) upTo(now int64) writes {
	n, _ := slices.BinarySearch(w, now+1)
	return w[:n]
}

func (w writes) history(now int64) *History {
	probes, sample := Probes(now), &Timestamps{Newest: w[len(w)-1]}
	for _, probe := range probes {
		next := int64(NoRecord)
		if i, _ := slices.BinarySearch(w, probe); i < len(w) {
			next = w[i]
		}
		sample.Next = append(sample.Next, next)
	}
	return NewHistory(probes, []Progress{{Timestamps: sample}, {}})
}

// promotion returns when a link that watches from began on promotes, and why.
func (w writes) promotion(began int64, fenced bool) (int64, string) {
	var watch TopicWatch
	for now := began; ; now += 1000 {
		watch.Observe([]Offset{{Offset: int64(len(w.upTo(now)))}}, now, now)
		watch.ObserveFence(fenced, now)
		if stopped, reason := watch.Verdict(); stopped {
			return now, reason
		}
		if watch.NeedsHistory() {
			watch.History = w.upTo(now).history(now)
		}
	}
}

// bursts returns twelve bursts of three writes, whose distances vary by a fifth of the period.
func bursts(random *rand.Rand, period int64) (w writes) {
	for now := int64(someTime); len(w) < 36; now += period + random.Int64N(period/5) {
		w = append(w, now, now+50, now+100)
	}
	return w
}

func TestSimRegularClientsAreNotTakenForStopped(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 200, 1) {
		random := rand.New(rand.NewPCG(seed, 1))
		period := 500 + random.Int64N(1500<<random.IntN(9))
		w := bursts(random, period)
		began, last := w[6]+random.Int64N(period), w[len(w)-1]
		if at, why := w.promotion(began, false); at < last || at > last+4*period+2*minSilence {
			t.Errorf("seed %d, period %d: promoted %d ms after the last write: %s", seed, period, at-last, why)
		}

		var watch GroupWatch
		now := began
		for ; !watch.Qualify("old", linkstatus.Group{Safe: true}).Safe; now += 5000 {
			watch.Observe(&SourceGroup{Standalone: true, Offsets: []GroupOffset{{Offset: int64(len(w.upTo(now)))}}}, now, now)
		}
		if now < last {
			t.Errorf("seed %d, period %d: the group is safe %d ms before its last commit", seed, period, last-now)
		}
	}
}

func TestHowLongAPromotionWaits(t *testing.T) {
	t.Parallel()
	every := func(step, from, to int64) (w writes) {
		for second := from; second <= to; second += step {
			w = append(w, someTime+1000*second)
		}
		return w
	}
	for name, c := range map[string]struct {
		writes   writes
		fenced   bool
		seconds  int64
		evidence string
	}{
		"a busy topic":           {every(1, -100, 0), false, 11, "history"},
		"an outage long ago":     {append(every(1, -4000, -3600), every(1, -3400, 0)...), false, 11, "history"},
		"rare writes long ago":   {every(60, -1200, -600), false, 11, "history"},
		"rare writes and an ACL": {every(60, -600, 0), true, 5, "ACL"},
		"a super user":           {every(2, -10, 30), true, 41, "history"},
	} {
		at, why := c.writes.promotion(someTime, c.fenced)
		if seconds := (at - someTime) / 1000; seconds != c.seconds || !strings.Contains(why, c.evidence) {
			t.Errorf("%s: after %d s with %q, want %d s and %q", name, seconds, why, c.seconds, c.evidence)
		}
	}
}

func TestAnUnreadEndIsNoSilence(t *testing.T) {
	t.Parallel()
	var w TopicWatch
	w.Observe([]Offset{{}}, someTime, someTime)
	w.Observe([]Offset{{Err: errors.New("no leader")}}, someTime+minSilence, someTime+minSilence)
	assert.Equal(t, "silence", w.silence(), 0)
}

func TestGroupsWithoutMembers(t *testing.T) {
	t.Parallel()
	// Each letter is a round: m finds members, c a commit without members, and a dot nothing new.
	for rounds, want := range map[string]string{
		"m.": "true ", ".": "false not_silent", "...": "true ", "m.c.": "false not_silent", "m.c..": "false unknown_interval",
		// Commits in successive rounds can be almost two rounds apart.
		".cccc..": "false not_silent", ".cccc...": "true ", ".c.c.c.c....": "false not_silent", ".c.c.c.c.....": "true ",
		".c..c..c..c.....": "false not_silent", ".c..c..c..c......": "true ",
	} {
		var w GroupWatch
		for i, round := range rounds {
			now, commits := someTime+5000*int64(i), strings.Count(rounds[:i+1], "c")
			w.Observe(&SourceGroup{Members: round == 'm', Offsets: []GroupOffset{{Offset: int64(commits)}}}, now, now)
		}
		g := w.Qualify("old", linkstatus.Group{Safe: true})
		assert.Equal(t, rounds, fmt.Sprintf("%t %s", g.Safe, g.Doubt), want)
	}
}

func TestAnUnreadHistoryPromisesNoTime(t *testing.T) {
	t.Parallel()
	if _, reason := new(TopicWatch).Verdict(); !strings.Contains(reason, "not read yet") {
		t.Errorf("the obstacle is %q, want the history named as unread", reason)
	}
}
