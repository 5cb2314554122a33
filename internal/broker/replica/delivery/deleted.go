// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"maps"
	"sync"
	"time"
)

// deletedLifetime is how long deleted records are reported after the last of them.
const deletedLifetime = time.Hour

// GroupTopic names a share group and the id of one of its topics.
type GroupTopic struct {
	Group string
	Topic [16]byte
}

// deletedJobs counts the records that were deleted before their group had finished them. The group's start offset passes such
// records, so its stored state keeps no evidence of them.
type deletedJobs struct {
	mu     sync.Mutex // a leaf
	counts map[GroupTopic]deletedCount
	pruned time.Time
}

type deletedCount struct {
	records int64
	last    time.Time
}

func (d *deletedJobs) add(of GroupTopic, records int64, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.counts == nil {
		d.counts = map[GroupTopic]deletedCount{}
	}
	d.prune(now)
	d.counts[of] = deletedCount{d.counts[of].records + records, now}
}

func (d *deletedJobs) prune(now time.Time) {
	if now.Sub(d.pruned) >= time.Minute {
		d.pruned = now
		maps.DeleteFunc(d.counts, func(_ GroupTopic, c deletedCount) bool { return now.Sub(c.last) >= deletedLifetime })
	}
}

func (d *deletedJobs) recent(now time.Time) map[GroupTopic]int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.prune(now)
	all := make(map[GroupTopic]int64, len(d.counts))
	for of, c := range d.counts {
		all[of] = c.records
	}
	return all
}

// Deleted returns how many unfinished records the groups have lately had to skip on this broker, because the log no longer had them.
func (s *Service) Deleted() map[GroupTopic]int64 { return s.deleted.recent(s.cfg.Now()) }
