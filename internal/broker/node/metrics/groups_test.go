// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/diagnose/activity"
)

func TestAbandonedGroupsLeaveRoomForLiveOnes(t *testing.T) {
	t.Parallel()
	const hour = 3_600_000
	committed := func(at int64) []activity.Commit { return []activity.Commit{{Topic: "t", Offset: 1, Advanced: at}} }
	all := []activity.Group{{ID: "stuck", Members: 1, Commits: committed(hour)}, {ID: "without-members", Commits: committed(9 * hour)}}
	for i := range 90 {
		all = append(all, activity.Group{ID: fmt.Sprint("abandoned-", i), Commits: committed(2 * hour)})
	}

	m, reg := busy(t)
	s := *m.sources.Load()
	s.PartitionLimit = func() int { return 10 }
	s.Groups = func() Groups {
		return Groups{All: all, Ranges: func([]Partition) map[Partition]Range { return map[Partition]Range{{"t", 0}: {End: 8}} }}
	}
	m.Observe(s)

	page := text(t, reg)
	for _, group := range []string{"stuck", "without-members"} {
		if want := `kafka_consumergroup_lag_sum{consumergroup="` + group + `",topic="t"} 7`; !strings.Contains(page, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
