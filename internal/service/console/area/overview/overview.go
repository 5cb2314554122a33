// SPDX-License-Identifier: Apache-2.0

// Package overview has the console's first screen: what is wrong, and what would go wrong next.
package overview

import (
	"cmp"
	"slices"

	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/service/console/area/brokers"
	"gregor/internal/service/console/area/groups"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

// Area returns the overview's route.
func Area() route.Area {
	return route.Area{Name: "overview", Routes: []route.Route{route.Read("overview", "Describe on what is shown", readOverview)}}
}

const (
	maxCauses       = 50
	maxGroupsBehind = 6
)

type overview struct {
	Problems, Warnings int
	Causes             []diagnose.Cause
	Limits             []brokers.NextLimit
	// Lost counts records. It is Unknown if not every broker tells.
	Lost                   int64
	Partitions, Leaderless int
	Unreachable            int // partitions whose leader does not respond
	Topics                 int // without internal ones
	Bootstrap              []bootstrapAddress
	FirstSteps             []string // commands, while there are no topics
	Groups, GroupsBehind   int
	Behind                 []groups.GroupRow

	// The following need Describe on the cluster.
	Traffic    *observe.Traffic
	Brokers    []brokers.BrokerRow
	Controller int32
	Reports    bool // the brokers report their activity
}

func readOverview(c *route.Call, _ route.None) (overview, error) {
	s, err := c.Snapshot()
	if err != nil {
		return overview{}, err
	}
	v := c.Visible()
	o := overview{Lost: observe.Unknown, Controller: observe.Unknown}
	o.setCauses(route.Causes(c, s))
	o.setGroups(slices.DeleteFunc(groups.Rows(s, v), func(g groups.GroupRow) bool { return s.Group(g.ID).OfService() }))
	o.Bootstrap = bootstrapAddresses(c.Env, s)
	isInternal := route.InternalTopics(c.Env, s)
	for _, t := range s.Topics {
		if !v.Topic(t.Name) {
			continue
		}
		o.Partitions += len(t.Partitions)
		o.Leaderless += t.Leaderless
		o.Unreachable += t.Unreachable
		if !isInternal(t) {
			o.Topics++
		}
	}
	if o.Topics == 0 && len(o.Bootstrap) > 0 {
		o.FirstSteps = firstSteps(o.Bootstrap[0])
	}
	if v.Cluster {
		o.setCluster(s)
	}
	return o, nil
}

func (o *overview) setCauses(all []diagnose.Cause) {
	o.Problems = view.CountOf(all, func(c diagnose.Cause) bool { return c.Severity == diagnose.Problem })
	o.Warnings = len(all) - o.Problems
	o.Causes = all[:min(len(all), maxCauses)]
}

func (o *overview) setGroups(rows []groups.GroupRow) {
	o.Groups = len(rows)
	behind := slices.DeleteFunc(rows, func(g groups.GroupRow) bool { return !g.Behind })
	slices.SortStableFunc(behind, func(a, b groups.GroupRow) int { return cmp.Or(b.Urgency-a.Urgency, cmp.Compare(b.Lag, a.Lag)) })
	o.GroupsBehind = len(behind)
	o.Behind = behind[:min(len(behind), maxGroupsBehind)]
}

func (o *overview) setCluster(s *observe.Snapshot) {
	o.Traffic = new(observe.TrafficOf(s.History))
	o.Brokers = brokers.Rows(s)
	o.Limits = brokers.NextLimits(s)
	if q := s.Facts.Quorum; len(q.Voters) > 0 && !q.Leaderless {
		o.Controller = q.Leader
	}
	o.Reports = s.HasReports()
	if o.Reports {
		o.Lost, _ = s.Facts.LostRecords()
	}
	if o.Lost == 0 && slices.ContainsFunc(s.Brokers, func(b observe.Broker) bool { return !b.Reporting() }) {
		o.Lost = observe.Unknown
	}
}
