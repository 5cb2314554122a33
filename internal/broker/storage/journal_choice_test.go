// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"
	"time"
)

// pausedShare runs a saturated committer for 100 s. The journal takes 100 MB/s, and direct commits take what rate returns
// for the number of the journal's pause.
func pausedShare(rate func(pause int) int64) float64 {
	const commit, commits = 10 * time.Millisecond, 10_000
	var choice journalChoice
	now := time.Now()
	pauses, paused := 0, 0.0
	for range commits {
		megabytes := int64(100)
		if choice.paused() {
			megabytes = rate(pauses)
			paused++
		}

		now = now.Add(commit)
		if choice.note(now, commit, megabytes*commit.Microseconds()) && choice.paused() {
			pauses++
		}
	}
	return paused / commits
}

func TestOneUnusualComparisonDoesNotDecideTheWayOfCommits(t *testing.T) {
	for unusual := 1; unusual <= 4; unusual++ {
		rates := func(usually, once int64) func(int) int64 {
			return func(pause int) int64 {
				if pause == unusual {
					return once
				}
				return usually
			}
		}

		if share := pausedShare(rates(50, 200)); share > 0.05 {
			t.Errorf("direct commits are faster only in comparison %d, and are used for %.2f of the time", unusual, share)
		}
		if share := pausedShare(rates(200, 50)); share < 0.93 {
			t.Errorf("direct commits are slower only in comparison %d, and are used for %.2f of the time", unusual, share)
		}
	}
}

// The rates are those of a disk that is limited to 125 MB/s.
func TestTheFastStartOfTheJournalDoesNotDecideTheChoice(t *testing.T) {
	const commit, commits = 10 * time.Millisecond, 6000
	var choice journalChoice
	now, direct, journalledInARow := time.Now(), 0.0, 0
	for range commits {
		rate := int64(62)
		journalledInARow++
		switch {
		case choice.paused():
			rate, direct, journalledInARow = 80, direct+1, 0
		case journalledInARow <= 15: // No segment is written yet.
			rate = 125
		}

		now = now.Add(commit)
		choice.note(now, commit, rate*commit.Microseconds())
	}

	if share := direct / commits; share < 0.9 {
		t.Errorf("%.2f of the commits are direct, want at least 0.9", share)
	}
}
