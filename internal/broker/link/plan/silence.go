// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"math"
	"slices"

	"gregor/internal/diagnose/linkstatus"
)

// A client that cannot be barred is taken for stopped when it has been silent for much longer than it used to pause.
const (
	// minSilence is how long the link itself must have seen no change.
	minSilence = 10_000
	// pauseFactor relates the silence to the longest recent pause.
	pauseFactor = 3
	// pauseMemory makes a pause irrelevant once the client has worked for this multiple of it, so that an outage is forgotten.
	pauseMemory = 10
	// historyLength is how far back pauses count.
	historyLength = 4 * 3600_000

	// fenceDelay is how long an ACL may take to reach all brokers of the source.
	fenceDelay = 2000
	// fencedSilence is awaited behind a fence, because super users pass it.
	fencedSilence = 5000

	// standaloneSilence replaces minSilence for a group without members whose interval between commits is not known.
	standaloneSilence = 30_000
	// maxCommitInterval is the silence after which such a group is no longer in doubt.
	maxCommitInterval = 600_000
)

// pause is a time without a change, between two changes.
type pause struct{ end, length int64 }

func (p pause) relevant(lastChange int64) bool {
	return p.length <= historyLength && lastChange-p.end <= pauseMemory*p.length
}

// activity is what repeated readings of a value in the source have shown.
type activity struct {
	// The present value was first read by since, and was still there at until.
	since, until int64
	changes      int
	// measured counts the pauses whose end the link saw within minSilence. Others may have been much longer than it knows.
	measured int
	// pauses are the relevant ones, each later and shorter than the one before.
	pauses []pause
}

// observe notes a reading that was made between began and ended. The first reading counts as changed.
func (a *activity) observe(changed bool, began, ended int64) {
	if a.since != 0 && !changed {
		a.until = max(a.until, began)
		return
	}

	if a.changes > 0 {
		latest := pause{end: ended, length: a.silence()}
		if round := ended - a.until; round <= minSilence {
			// The real pause can be two rounds longer than the silence, which is zero if every round finds a change.
			// It counts with at least half of that bound, so that pauseFactor still leaves a margin.
			latest.length = max(latest.length, (latest.length+2*round)/2)
			a.measured++
		}
		a.pauses = slices.DeleteFunc(a.pauses, func(p pause) bool { return p.length <= latest.length || !p.relevant(ended) })
		if latest.relevant(ended) {
			a.pauses = append(a.pauses, latest)
		}
	}
	if a.since != 0 {
		a.changes++
	}
	a.since, a.until = ended, ended
}

func (a *activity) silence() int64 { return a.until - a.since }

func (a *activity) longestPause() int64 {
	if len(a.pauses) == 0 {
		return 0
	}
	return a.pauses[0].length
}

// Timestamps sample the history of a partition. They tell of the time before the link was watching.
type Timestamps struct {
	Newest int64
	// Next has for each of the Probes the timestamp of the first record that is not older, or NoRecord.
	Next []int64
}

// NoRecord is in Timestamps.Next for a time after the newest record.
const NoRecord = math.MaxInt64

// Probes returns ascending times at which to sample. Their distances grow with their age, since older pauses matter only if long.
func Probes(now int64) (times []int64) {
	for age := int64(historyLength); age >= minSilence; age -= age / 6 {
		times = append(times, now-age)
	}
	return times
}

// History is what the timestamps of a topic's records say of its producers.
type History struct{ newest, longestPause int64 }

// NewHistory combines the samples of a topic's partitions. It skips those without samples.
func NewHistory(probes []int64, partitions []Progress) *History {
	h, next := &History{}, slices.Repeat([]int64{NoRecord}, len(probes))
	for _, p := range partitions {
		if p.Timestamps == nil || len(p.Timestamps.Next) != len(probes) {
			continue
		}
		h.newest = max(h.newest, p.Timestamps.Newest)
		for i, timestamp := range p.Timestamps.Next {
			next[i] = min(next[i], timestamp)
		}
	}

	for i, end := range next {
		p := pause{end: end, length: end - probes[i]}
		betweenRecords := end != next[0] && end != NoRecord
		if betweenRecords && p.relevant(h.newest) {
			h.longestPause = max(h.longestPause, p.length)
		}
	}
	return h
}

// TopicWatch follows the writes to a topic of the source.
type TopicWatch struct {
	activity
	ends []int64
	// fenced is the time since which an ACL is known to deny all writes, or 0.
	fenced int64
	// History is set by the caller when NeedsHistory says so, and is dropped when the topic grows.
	History *History
}

// Observe notes ends that were read between began and ended.
func (w *TopicWatch) Observe(ends []Offset, began, ended int64) {
	var offsets []int64
	for _, end := range ends {
		if end.Err != nil {
			return
		}
		offsets = append(offsets, end.Offset)
	}

	changed := !slices.Equal(offsets, w.ends)
	w.observe(changed, began, ended)
	if changed {
		w.ends, w.History = offsets, nil
	}
}

// ObserveFence notes whether an ACL of the source denies all writes.
func (w *TopicWatch) ObserveFence(fenced bool, now int64) {
	if !fenced {
		w.fenced = 0
	} else if w.fenced == 0 {
		w.fenced = now
	}
}

// NeedsHistory tells whether Verdict waits for the History.
func (w *TopicWatch) NeedsHistory() bool { return w.History == nil && w.silence() >= minSilence }

// Verdict tells whether the producers have stopped, with the evidence for that or the obstacle.
func (w *TopicWatch) Verdict() (stopped bool, reason string) {
	fenceHolds := w.fenced != 0 && w.since <= w.fenced+fenceDelay
	switch {
	case fenceHolds && w.until >= w.fenced+fenceDelay && w.silence() >= fencedSilence:
		return true, "An ACL of the source denies writes to all but super users, and there was none for " + ago(w.silence()) + "."
	case fenceHolds:
		return false, "An ACL of the source denies writes. The link is watching for producers that pass it."
	}

	silence, longest := w.silence(), w.longestPause()
	if h := w.History; h != nil {
		longest = max(longest, h.longestPause)
		if w.changes == 0 && h.newest > 0 {
			silence = max(silence, w.until-h.newest)
		}
	}
	required := max(minSilence, pauseFactor*longest)
	switch {
	case w.History != nil && silence >= required:
		return true, "Nothing is known to bar writes in the source. By the topic's history its producers have stopped: there was no write for " +
			ago(silence) + "."
	case w.fenced != 0:
		return false, "It was written in the source although an ACL denies that. Stop the producers that are super users."
	}

	needed := ago(required)
	if w.History == nil {
		needed = "at least " + needed + " (its timestamps are not read yet)"
	}
	return false, fmt.Sprintf("A producer may still write to it in the source: it has been silent for %s, and its history calls for %s. "+
		"Stop its producers. Then wait, deny writes there with an ACL, or add --stopped.", ago(silence), needed)
}

// GroupWatch follows the commits of a group of the source while it has no members.
type GroupWatch struct {
	activity
	offsets    []GroupOffset
	standalone bool
	// hadMembers reports that the link has seen members, which explain the commits up to their leaving.
	hadMembers bool
}

// Observe notes a group that was read between began and ended.
func (w *GroupWatch) Observe(g *SourceGroup, began, ended int64) {
	switch {
	case g.Members || g.Share:
		*w = GroupWatch{hadMembers: true}
	case g.Err == nil && !g.Unstable:
		w.observe(!slices.Equal(g.Offsets, w.offsets), began, ended)
		w.offsets, w.standalone = g.Offsets, g.Standalone
	}
}

// Qualify withdraws the verdict "safe" from a group that may be committing without members.
func (w *GroupWatch) Qualify(link string, g linkstatus.Group) linkstatus.Group {
	if !g.Safe || (w.hadMembers && w.changes == 0) {
		return g
	}

	// Members that come and go between two rounds, or the parts of one checkpoint, leave single changes, which are no rhythm yet.
	intervalKnown := w.measured >= 3
	required := int64(minSilence)
	if w.standalone && !intervalKnown {
		required = standaloneSilence
	}
	if w.standalone || intervalKnown {
		required = max(required, pauseFactor*w.longestPause())
	}

	silence := ago(w.silence())
	switch {
	case w.silence() < required && w.changes > 0:
		g.State, g.Doubt = linkstatus.GroupRunning, linkstatus.NotSilent
		g.Advice = fmt.Sprintf("It has no members in the source, but committed there %s ago. Stop it. Then wait for %s without a commit, "+
			"or run gregor link sync %s with its name and --stopped.", silence, ago(required), link)
	case w.silence() < required:
		g.State, g.Doubt = linkstatus.GroupBehind, linkstatus.NotSilent
		g.Advice = fmt.Sprintf("It may be committing without members. The link has watched it for %s of %s.", silence, ago(required))
	case !intervalKnown && (w.standalone || w.changes > 0) && w.silence() < maxCommitInterval:
		g.Doubt = linkstatus.UnknownInterval
		g.Advice = "Whether it has stopped is unknown: it may commit without members, and less often than every " + silence + "."
	default:
		g.Advice = "It has no members in the source, has not committed for " + silence + ", and its offsets are copied. Start it here."
	}
	g.Safe = g.Doubt == ""
	return g
}
