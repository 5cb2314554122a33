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

func TestOnlyAnOffsetThatNoReplicaHasIsBeyondTheEnd(t *testing.T) {
	m, reg := busy(t)
	s := *m.sources.Load()
	s.Groups = func() Groups {
		at := func(offset int64) []activity.Commit { return []activity.Commit{{Topic: "t", Offset: offset}} }
		return Groups{
			All: []activity.Group{
				{ID: "beyond", Commits: at(11)}, {ID: "healthy", Commits: at(10)}, {ID: "left", Commits: at(11), Left: []string{"t"}},
			},
			Ranges: func([]Partition) map[Partition]Range { return map[Partition]Range{{"t", 0}: {End: 8}} },
			LogEnds: func([]Partition) map[Partition]map[int32]int64 {
				return map[Partition]map[int32]int64{{"t", 0}: {1: 8, 2: 10, 3: 8}}
			},
		}
	}
	m.Observe(s)

	page := text(t, reg)
	const want = `gregor_group_beyond_end_partitions{consumergroup="beyond",topic="t"} 1`
	if !strings.Contains(page, want) || strings.Count(page, "gregor_group_beyond_end_partitions{") != 1 {
		t.Errorf("want %s as the only series of its name in\n%s", want, page)
	}
}
