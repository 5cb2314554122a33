// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/service/console/source"
)

func init() {
	areas = append(areas, area{name: "overview", routes: func() []route {
		return []route{read("overview", "Describe on what is shown", readOverview)}
	}})
}

const (
	maxCauses       = 50
	maxGroupsBehind = 6
)

type overview struct {
	Problems, Warnings int
	Causes             []diagnose.Cause
	Limits             []nextLimit
	// Lost records; Unknown if not every broker tells.
	Lost                   int64
	Partitions, Leaderless int
	Groups, GroupsBehind   int
	Behind                 []groupRow

	// The following need Describe on the cluster.
	Traffic    *traffic
	Brokers    []brokerRow
	Controller int32
	Reports    bool // the brokers report their activity
}

// nextLimit is what would become a cause first.
type nextLimit struct{ Title, Value, Detail string }

// traffic has a value for each Step, the last at End.
type traffic struct {
	End                             time.Time
	Step                            time.Duration
	Written, Read, Refused, Latency []float32
}

func trafficOf(h activity.History) *traffic {
	t := &traffic{End: time.UnixMilli(h.Last() * activity.Step.Milliseconds()), Step: activity.Step}
	for _, s := range h {
		t.Written, t.Read = append(t.Written, float32(int64(s.Written))), append(t.Read, float32(int64(s.Read)))
		t.Refused, t.Latency = append(t.Refused, s.Refused), append(t.Latency, s.Latency)
	}
	return t
}

func readOverview(c *call, _ none) (overview, error) {
	s, err := c.snapshot()
	if err != nil {
		return overview{}, err
	}
	v, causes := c.visible(), c.causes(s)
	o := overview{Problems: countOf(causes, isProblem), Causes: causes[:min(len(causes), maxCauses)], Lost: source.Unknown, Controller: source.Unknown}
	o.Warnings = len(causes) - o.Problems
	for _, t := range s.Topics {
		if v.Topic(t.Name) {
			o.Partitions, o.Leaderless = o.Partitions+len(t.Partitions), o.Leaderless+t.Leaderless
		}
	}
	groups := groupRows(s, v)
	o.Groups = len(groups)
	groups = slices.DeleteFunc(groups, func(g groupRow) bool { return !g.behind })
	slices.SortStableFunc(groups, func(a, b groupRow) int { return cmp.Or(b.Urgency-a.Urgency, cmp.Compare(b.Lag, a.Lag)) })
	o.GroupsBehind, o.Behind = len(groups), groups[:min(len(groups), maxGroupsBehind)]
	if !v.Cluster {
		return o, nil
	}
	o.Traffic, o.Brokers, o.Limits = trafficOf(s.History), brokerRows(s), nextLimits(s)
	if q := s.Facts.Quorum; len(q.Voters) > 0 && !q.Leaderless {
		o.Controller = q.Leader
	}
	o.Reports = slices.ContainsFunc(s.Brokers, func(b source.Broker) bool { return b.Reports })
	if o.Reports {
		o.Lost, _ = s.Facts.LostRecords()
	}
	return o, nil
}

func nextLimits(s *source.Snapshot) (limits []nextLimit) {
	var disk, certificate, files nextLimit
	var mostFiles float64
	first := diskRow{FullIn: source.Unknown}
	var firstExpiry time.Time
	for _, b := range s.Brokers {
		for _, d := range diskRows(&b, func(string) bool { return false }) {
			if d.fillsBefore(first) {
				first, disk = d, nextLimit{"Fullest disk", diagnose.Size(d.Free) + " free", fmt.Sprintf("%d %% used on broker %d", int(100*d.Used), b.ID)}
				if d.FullIn >= 0 {
					disk.Title = "Next disk to fill"
					disk.Detail += ", full in about " + diagnose.Duration(d.FullIn)
				}
			}
		}
		if listener, at := b.FirstExpiry(); listener != "" && (firstExpiry.IsZero() || at.Before(firstExpiry)) {
			firstExpiry, certificate = at, nextLimit{"Next certificate", diagnose.Duration(at.Sub(s.At)) + " left", fmt.Sprintf("%s on broker %d", listener, b.ID)}
		}
		if share := float64(b.OpenFiles) / float64(max(b.FileLimit, 1)); share > mostFiles {
			mostFiles, files = share, nextLimit{"Open files", diagnose.Number(b.OpenFiles), fmt.Sprintf("of %s on broker %d", diagnose.Number(b.FileLimit), b.ID)}
		}
	}
	return slices.DeleteFunc([]nextLimit{disk, certificate, files}, func(l nextLimit) bool { return l.Title == "" })
}

// fillsBefore compares the time until two disks are full, and their use if neither grows.
func (d diskRow) fillsBefore(other diskRow) bool {
	if d.FullIn == other.FullIn {
		return d.Used > other.Used
	}
	return other.FullIn < 0 || d.FullIn >= 0 && d.FullIn < other.FullIn
}

// health is the state of a row.
type health struct {
	State    string `find:""`
	Severity diagnose.Severity
	Urgency  int // to order by
}

func healthOf(severity diagnose.Severity, state string) health {
	return health{state, severity, slices.Index([]diagnose.Severity{idle, "", diagnose.Warning, diagnose.Problem}, severity)}
}

// idle is the severity of a state that is neither good nor bad.
const idle diagnose.Severity = "idle"
