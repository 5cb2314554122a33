// SPDX-License-Identifier: Apache-2.0

package finished

import (
	"cmp"
	"slices"
	"time"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/activity"
)

// figures is what one round has found. It does not change once it is published.
type figures struct {
	held []held
	free map[*storage.Dir]int64 // bytes; negative if unknown
}

// held is what one group holds in one partition.
type held struct {
	records, bytes int64
	overdue        bool
	why            activity.UnknownPosition
	replica        *replica.Partition
	epoch          int32
	dir            *storage.Dir
	group          string
	problem        error
	waitingSince   time.Time
}

func newFigures() *figures { return &figures{free: map[*storage.Dir]int64{}} }

// add measures what each group holds of a log, whose segments below expiredEnd are older than retention.ms.
func (f *figures) add(l *ledPartition, log *storage.Log, expiredEnd int64, now time.Time) error {
	dir := log.Dir()
	if _, known := f.free[dir]; !known {
		f.free[dir] = -1
		if usage, err := dir.Usage(); err == nil {
			f.free[dir] = usage.Free
		}
	}

	start, end := log.Start(), l.HighWatermark()
	for _, h := range l.holders {
		x := held{replica: l.Partition, epoch: l.epoch, dir: dir, group: h.key.Group, problem: h.position.problem}
		x.why = h.position.why
		first := start
		if x.why == "" {
			first = max(h.position.offset, start)
		}
		if first < end {
			bytes, err := log.SizeFrom(first)
			if err != nil {
				return err
			}
			x.records, x.bytes, x.overdue = end-first, bytes, first < expiredEnd
		}

		if x.why == "" || x.records == 0 {
			h.waitingSince = time.Time{}
		} else if h.waitingSince.IsZero() {
			h.waitingSince = now
		}
		x.waitingSince = h.waitingSince
		f.held = append(f.held, x)
	}
	return nil
}

// isCurrent tells whether this broker still leads the partition, and its topic still names the group.
func (x *held) isCurrent() bool {
	epoch, leads := x.replica.LeaderEpoch()
	return leads && epoch == x.epoch && slices.Contains(x.replica.Config().GroupRetention.Groups, x.group)
}

// Unfinished returns what each named group holds of each topic. Entries that need attention come first, and then the largest.
// s may be nil.
func (s *Service) Unfinished() (all []activity.Unfinished) {
	if s == nil {
		return nil
	}
	type entry struct{ topic, group string }
	type entryInDir struct {
		entry
		dir *storage.Dir
	}
	f, wall := s.figures.Load(), s.cfg.Now().Round(0)
	indexOf, bytesIn := map[entry]int{}, map[entryInDir]int64{}
	for i := range f.held {
		x := &f.held[i]
		e := entry{x.replica.Topic(), x.group}
		if !x.isCurrent() {
			continue
		}
		if _, has := indexOf[e]; !has {
			indexOf[e] = len(all)
			all = append(all, activity.Unfinished{Topic: e.topic, Group: e.group})
		}

		u := &all[indexOf[e]]
		x.addTo(u, wall)
		bytesIn[entryInDir{e, x.dir}] += x.bytes
		if free := f.free[x.dir]; free >= 0 && bytesIn[entryInDir{e, x.dir}] > free {
			u.ExceedsFreeSpace = true
		}
	}
	slices.SortFunc(all, compareUrgency)
	return all
}

func (x *held) addTo(u *activity.Unfinished, wall time.Time) {
	u.Led++
	u.Records += x.records
	u.Bytes += x.bytes
	u.Overdue = u.Overdue || x.overdue
	if limit := x.replica.Config().RetentionBytes; limit >= 0 {
		u.LimitPercent = max(u.LimitPercent, 100*x.bytes/max(limit, 1))
	}
	if x.why == "" {
		return
	}

	u.UnknownIn++
	var since time.Time
	if !x.waitingSince.IsZero() {
		since = wall.Add(-time.Since(x.waitingSince))
	}
	waitsLongest := !since.IsZero() && (u.UnknownSince.IsZero() || since.Before(u.UnknownSince))
	if u.Why == "" || waitsLongest {
		u.UnknownSince, u.Why, u.Problem = since, x.why, ""
		if x.problem != nil {
			u.Problem = x.problem.Error()
		}
	}
}

func compareUrgency(a, b activity.Unfinished) int {
	switch {
	case a.NeedsAttention() == b.NeedsAttention():
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
	case a.NeedsAttention():
		return -1
	}
	return 1
}
