// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/diagnose/activity"
)

func TestUnfinishedCauses(t *testing.T) {
	type report = activity.Unfinished
	now := time.Unix(1_800_000_000, 0)
	unknown := func(why activity.UnknownPosition, since time.Duration) report {
		return report{UnknownIn: 1, UnknownSince: now.Add(-since), Why: why}
	}
	for name, c := range map[string]struct {
		first, second report
		want          []string // nil: no cause
	}{
		"an ordinary backlog":      {report{LimitPercent: 79}, report{}, nil},
		"an empty partition":       {report{UnknownIn: 1, Why: activity.PositionMissing}, report{}, nil},
		"a coordinator that moves": {unknown(activity.PositionUnanswered, time.Minute), report{}, nil},
		"old records":              {report{}, report{Overdue: true}, []string{"held 20 records", "older than retention.ms"}},
		"near the limit":           {report{LimitPercent: 10}, report{LimitPercent: 80}, []string{"80 % of retention.bytes"}},
		"little free space":        {report{}, report{ExceedsFreeSpace: true}, []string{"more space than is still free"}},
		"denied for an hour":       {report{}, unknown(activity.PositionDenied, time.Hour), []string{"lack Describe"}},
		"a new group": {
			unknown(activity.PositionMissing, 0), unknown(activity.PositionMissing, 0),
			[]string{"no offset in 2 partitions", "may skip the waiting records", "just start its workers", "gregor topic show jobs"},
		},
		"offsets in one partition": {report{}, unknown(activity.PositionMissing, 0), []string{"no offset in 1 partition", "gregor topic show jobs"}},
	} {
		var brokers []Broker
		for i, u := range []report{c.first, c.second} {
			u.Topic, u.Group, u.Led, u.Records = "jobs", "workers", 1, 10
			brokers = append(brokers, Broker{ID: int32(i), Responds: true, Node: activity.Node{Now: now, Unfinished: []report{u}}})
		}

		causes := unfinishedCauses(brokers, now)
		if want := min(len(c.want), 1); len(causes) != want {
			t.Errorf("%s: got the causes %v, want %d", name, causes, want)
			continue
		}
		for _, want := range c.want {
			if got := causes[0].Detail.String() + " " + causes[0].Command; !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q in it", name, got, want)
			}
		}
	}
}
