// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"time"

	"gregor/streams/internal/format"
	"gregor/streams/internal/plan"
)

// newestSuffix follows the name of a store in the mark for the greatest time of a window or version.
const newestSuffix = "/n"

// StoreTime returns the time from which the retention of a store's windows counts at the committed positions, or -1.
// It is never beyond stream time, although a processor may write windows of the future.
func StoreTime(s *plan.Store, committed map[string]Position) int64 {
	newest, streamTime := int64(-1), int64(-1)
	for _, at := range committed {
		m := format.ParseOffsetMetadata(at.Metadata)
		streamTime = max(streamTime, m.Time)
		if mark, ok := m.Marks[s.Name+newestSuffix]; ok {
			newest = max(newest, mark)
		}
	}
	return min(newest, streamTime)
}

// noteLostWindows is called when a store of windows is opened. If neither the store nor its changelog has anything left
// of the committed windows, the brokers have deleted them. That is harmless as long as no record needs one.
func (s *State) noteLostWindows() {
	if len(s.segments) == 0 && s.task.config.Expired[s.Spec] {
		s.lostBefore = *s.newest + 1
	}
}

// requireWindows ends the task if a retained window from a time on is lost.
func (s *State) requireWindows(from int64) {
	if max(from, s.Oldest()) < s.lostBefore {
		Abort(fmt.Errorf("%s: a record needs the windows of store %q up to %s, but the brokers have deleted them from its changelog %q: to compute them again from the input, reset the application; to continue without them, give the store a new name", s.Spec.Site, s.Spec.Name, timeOf(s.lostBefore-1).Format(time.RFC3339), s.Spec.Changelog))
	}
}
