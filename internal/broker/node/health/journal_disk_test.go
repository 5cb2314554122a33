// SPDX-License-Identifier: Apache-2.0

package health

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/diagnose/condition"
	"gregor/internal/testing/simvolume"
)

func newJournalVolume(rate int64) *simvolume.Volume {
	return simvolume.New(vfs.NewMem(), simvolume.Speed{BytesPerSecond: rate, Latency: ms})
}

func TestOnlyTheImpairedOneOfTwoDisksIsNamed(t *testing.T) {
	t.Parallel()
	for kind, delay := range map[condition.Kind]time.Duration{condition.DiskSlow: 1500 * ms, condition.DiskHangs: time.Minute} {
		for _, ofJournal := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				journal := newJournalVolume(volumeRate)
				r := newBusyRigWith(t, true, journal, usualCheckpoints)
				r.write(burst{writers: 1, megabytes: 10, admitted: true, durable: true, pause: 400 * ms})
				r.after(10 * time.Second)

				volume, path := r.volume, r.data.Path()
				if ofJournal {
					volume, path = journal, r.data.JournalDisk().Path()
				}
				defer volume.Add(vfs.Rule{Ops: vfs.OpSync, Before: func(vfs.Call) { time.Sleep(delay) }})()

				s := r.after(20 * time.Second)
				isNamed := len(s.Own) == 1 && s.Own[0].Kind == kind && s.Own[0].Dir == path && s.Own[0].DirID == r.data.ID()
				if !isNamed || !s.MetadataGivesWay {
					t.Errorf("state %+v, want only %s of %s, for which the log directory gives way", s, kind, path)
				}
			})
		}
	}
}

func TestWritersAreSlowedToTheSlowerOfTwoDisks(t *testing.T) {
	t.Parallel()
	for _, journalRate := range []int64{volumeRate / 2, 20 * volumeRate} {
		withSampledCheckpoints(t, func(t *testing.T, checkpoints time.Duration) {
			r := newBusyRigWith(t, true, newJournalVolume(journalRate), checkpoints)
			r.write(burst{writers: 8, megabytes: 30, admitted: true, durable: true, waits: true})

			const duration = 10 * time.Second
			var longest time.Duration
			for range duration / tick {
				s := r.after(tick)
				if since := r.data.CommitSince(); !since.IsZero() {
					longest = max(longest, time.Since(since))
				}
				for _, c := range s.Own {
					if c.Kind != condition.DiskSaturated || (journalRate > volumeRate && c.Dir != r.data.Path()) {
						t.Fatalf("journal with %d B/s: %v, want at most the saturation of the slower disk", journalRate, c)
					}
				}
			}

			rate := perSecond(r.data.Workload().Written, duration)
			if checkpoints == postponedCheckpoints && (rate < min(journalRate, volumeRate)*3/4 || rate > volumeRate*5/4) {
				t.Errorf("journal with %d B/s: writers got %d B/s with the conditions %v", journalRate, rate, r.State().Own)
			}
			if longest > unresponsiveAfter {
				t.Errorf("journal with %d B/s: a commit took %v, want at most %v", journalRate, longest, unresponsiveAfter)
			}
		})
	}
}
