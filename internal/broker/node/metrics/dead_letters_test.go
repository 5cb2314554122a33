// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strings"
	"testing"

	"gregor/internal/config/dlq"
	"gregor/internal/diagnose/activity"
)

func TestTheSeriesOfAQueue(t *testing.T) {
	t.Parallel()
	m, reg := busy(t)
	s := *m.sources.Load()
	s.Groups = func() Groups {
		return Groups{
			All:         []activity.Group{{ID: "workers", Type: shareType, Commits: []activity.Commit{{Topic: "t", Offset: 1}}}},
			DeletedJobs: []activity.DeletedJobs{{Group: "workers", Topic: "t", Records: 3}},
			DeadLetters: []DeadLetters{
				{"workers", "dlq.t", []dlq.Progress{{Next: 1, Sent: []int64{6}}, {}}}, {"others", "dlq.offline", []dlq.Progress{{}}},
			},
			SkipMarkers: func(p Partition, from int64) int64 { return max(from, int64(p.Index)) }, // Partition 1 begins with a marker.
			Ranges: func([]Partition) map[Partition]Range {
				return map[Partition]Range{{"t", 0}: {5, 8}, {"dlq.t", 0}: {2, 8}, {"dlq.t", 1}: {0, 10}}
			},
		}
	}
	m.Observe(s)

	page := text(t, reg)
	for _, want := range []string{
		`kafka_consumergroup_lag_sum{consumergroup="workers",topic="t"} 7`,
		`gregor_group_deleted_unread_records{consumergroup="workers",topic="t"} 3`,
		`gregor_group_dead_letter_records{consumergroup="workers",topic="dlq.t"} 14`,
	} {
		if name, _, _ := strings.Cut(want, "{"); !strings.Contains(page, want) || strings.Count(page, name+"{") != 1 {
			t.Errorf("want %s as the only series of its name in\n%s", want, page)
		}
	}
}
