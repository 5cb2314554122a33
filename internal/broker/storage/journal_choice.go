// SPDX-License-Identifier: Apache-2.0

package storage

import "time"

// The journal writes records twice, which costs throughput where the disk's bandwidth is the limit. Whether
// direct commits are better then depends on the disk, the file system and the number of logs, so it is measured:
// while the committer is saturated, it now and then commits directly for one period, and compares the rate with
// that of the period before. The speed of a disk varies, so one comparison can confirm a choice but never make it.
const (
	choicePeriod = 300 * time.Millisecond
	// journalPeriod is longer, because the journal has the whole disk until the first segments are written.
	journalPeriod = 400 * time.Millisecond
	// burstPeriod is enough to notice a burst while direct commits are known to be faster.
	burstPeriod        = 50 * time.Millisecond
	saturatedShare     = 0.7      // of the time, spent in commits
	saturatedRate      = 16 << 20 // bytes a second
	directAdvantageMin = 1.1
	// If commits to the journal never pause, the disk is the limit, and one period overstates their rate: segments are
	// written later, and a throttled disk allows a burst. Direct commits then need not be faster to win.
	diskBoundShare        = 0.93
	diskBoundAdvantageMin = 0.9
	// leadToWin is the number of comparisons that a way must have won more than the other.
	leadToWin     = 2
	directFor     = 30 * time.Second
	trialDelayMin = 10 * time.Second
	trialDelayMax = 5 * time.Minute
)

// commitWay is the state of a journalChoice.
type commitWay int

const (
	wayJournal commitWay = iota
	// wayTrialBegins lasts for one commit. It also syncs what the journal has left unsynced, so it is not measured.
	wayTrialBegins
	wayTrial
	// wayDirectBegins is the same before wayDirect.
	wayDirectBegins
	wayDirect
)

// journalChoice decides whether the journal is paused. The zero value uses it.
type journalChoice struct {
	way commitWay

	began time.Time // of the period
	bytes int64
	busy  time.Duration

	directLead  int       // This is negative while the journal leads.
	rateToBeat  float64   // in the trial
	directUntil time.Time // the result of a trial that direct commits have won is valid until then
	nextTrial   time.Time // the earliest time
	trialDelay  time.Duration
}

func (c *journalChoice) paused() bool { return c.way != wayJournal }

// note takes a commit into account that has ended now, and returns whether the choice has changed.
func (c *journalChoice) note(now time.Time, took time.Duration, bytes int64) (changed bool) {
	c.bytes += bytes
	c.busy += took
	period := now.Sub(c.began)
	if period < c.periodLength(now) {
		return false
	}
	rate := float64(c.bytes) / period.Seconds()
	busyShare := c.busy.Seconds() / period.Seconds()
	saturated := rate > saturatedRate && busyShare > saturatedShare
	c.began, c.bytes, c.busy = now, 0, 0
	before := c.paused()
	switch {
	case c.way == wayTrialBegins:
		c.way = wayTrial
	case c.way == wayDirectBegins:
		c.way = wayDirect
	case c.way == wayTrial && period < 2*choicePeriod: // In a longer one the load has paused, which proves nothing.
		c.endTrial(now, rate)
	case saturated && c.way == wayJournal && now.Before(c.directUntil):
		c.way = wayDirectBegins
	case saturated && now.Before(c.directUntil):
		c.way = wayDirect
	case saturated && c.way == wayJournal && now.After(c.nextTrial):
		c.way, c.rateToBeat = wayTrialBegins, rate*advantageNeeded(busyShare)
	default:
		c.way = wayJournal
	}
	return c.paused() != before
}

func advantageNeeded(busyShare float64) float64 {
	if busyShare > diskBoundShare {
		return diskBoundAdvantageMin
	}
	return directAdvantageMin
}

func (c *journalChoice) periodLength(now time.Time) time.Duration {
	switch {
	case c.way == wayTrialBegins || c.way == wayDirectBegins:
		return 0
	case c.way == wayJournal && now.Before(c.directUntil):
		return burstPeriod
	case c.way == wayJournal:
		return journalPeriod
	}
	return choicePeriod
}

func (c *journalChoice) endTrial(now time.Time, directRate float64) {
	if directRate > c.rateToBeat {
		c.directLead++
	} else {
		c.directLead--
	}

	c.way = wayJournal
	switch c.directLead {
	case leadToWin:
		c.way = wayDirect
		c.directLead--
		c.directUntil = now.Add(directFor)
		c.trialDelay = 0
	case -leadToWin:
		c.directLead++
		c.postponeTrial(now)
	case 0:
		// The comparisons disagree. The first time, further ones follow at once.
		c.nextTrial = now.Add(c.trialDelay)
		c.trialDelay = max(c.trialDelay, trialDelayMin)
	}
}

func (c *journalChoice) postponeTrial(now time.Time) {
	c.trialDelay = min(max(2*c.trialDelay, trialDelayMin), trialDelayMax)
	c.nextTrial = now.Add(c.trialDelay)
}
