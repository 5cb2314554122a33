// SPDX-License-Identifier: Apache-2.0

// Package frame has the routes of what surrounds every screen: the session, the menu, "Find", live views and exports.
package frame

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/service/console/area/groups"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

// Area returns the frame's routes.
func Area() route.Area {
	return route.Area{Name: "frame", Routes: append(route.Session(),
		route.Stream(),
		route.Read("status", "Describe on what is counted", readStatus),
		route.Read("find", "Describe on what is found", findByName),
		route.Export(),
	)}
}

// status is what the frame shows on every screen.
type status struct {
	Counts     map[string]int // by screen; for the overview, the problems
	Notice     string
	Incomplete []string  // "groups" and "transactions", if a coordinator could not be asked
	StaleSince time.Time // zero while the cluster responds
}

func readStatus(c *route.Call, _ route.None) (status, error) {
	s, err := c.Snapshot()
	if err != nil {
		return status{}, err
	}
	v := c.Visible()
	shared, err := route.Derive(c, "counts", func() (map[string]int, error) { return countVisible(c, s, v), nil })
	if err != nil {
		return status{}, err
	}
	st := status{Notice: noticeOf(s), Incomplete: incompleteLists(s), Counts: maps.Clone(shared)}
	st.Counts[""] = view.CountOf(route.Causes(c, s), func(c diagnose.Cause) bool { return c.Severity == diagnose.Problem })
	maps.Copy(st.Counts, route.Counts(c))
	for _, list := range st.Incomplete {
		delete(st.Counts, list)
	}
	overdue := time.Since(s.At) > 2*s.Interval+route.ReorderAfter
	if s.Err != nil || overdue {
		st.StaleSince = s.At
	}
	return st, nil
}

// countVisible returns the numbers in the menu that depend only on the snapshot and the rights.
func countVisible(c *route.Call, s *observe.Snapshot, v diagnose.Visible) map[string]int {
	isInternal := route.InternalTopics(c.Env, s)
	isBehind := func(g *observe.Group) bool {
		return (g.Lag > 0 || g.Uncommitted) && v.Group(g.ID) && groups.RowOf(g, s.At, v.Topic).Behind
	}
	counts := map[string]int{
		"brokers":      len(s.Brokers),
		"topics":       view.CountOf(s.Topics, func(t *observe.Topic) bool { return !isInternal(t) && v.Topic(t.Name) }),
		"groups":       view.CountOf(s.Groups, func(g *observe.Group) bool { return !g.OfService() && v.Group(g.ID) }),
		"behind":       view.CountOf(s.Groups, isBehind),
		"transactions": view.CountOf(s.Transactions, func(t observe.Transaction) bool { return v.Transaction(t.TransactionalID) }),
	}
	if v.Cluster {
		counts["quorum"] = len(s.Facts.Quorum.Voters)
	}
	return counts
}

func incompleteLists(s *observe.Snapshot) (lists []string) {
	if s.GroupsIncomplete {
		lists = append(lists, "groups")
	}
	if s.TransactionsIncomplete {
		lists = append(lists, "transactions")
	}
	return lists
}

// noticeOf says which figures are not current.
func noticeOf(s *observe.Snapshot) string {
	var silent []string
	led := 0
	for _, b := range s.Brokers {
		if b.Silent {
			silent = append(silent, fmt.Sprint(b.ID))
			led += b.Leaders
		}
	}
	switch {
	case len(silent) > 0:
		return fmt.Sprintf("No response from broker %s. The groups, transactions and %s there are unknown, or show their last known values.",
			diagnose.List(silent), diagnose.Count(led, "partition"))
	case s.GroupsIncomplete || s.TransactionsIncomplete:
		return fmt.Sprintf("Not every coordinator could be asked, so some %s may be missing.", strings.Join(incompleteLists(s), " and "))
	case s.Interval > 5*time.Second:
		return fmt.Sprintf("To limit the load on the brokers, figures are renewed every %s.", diagnose.Duration(s.Interval))
	}
	return ""
}

func findByName(c *route.Call, in struct{ Text string }) ([]route.Match, error) {
	const maxMatches = 12
	s, err := c.Snapshot()
	if err != nil {
		return nil, err
	}
	var found []route.Match
	v := c.Visible()
	text := strings.ToLower(strings.TrimSpace(in.Text))
	matches := func(name string) bool { return strings.Contains(strings.ToLower(name), text) }
	for _, t := range s.Topics {
		if matches(t.Name) && v.Topic(t.Name) {
			found = append(found, route.Match{Kind: "Topic", Name: t.Name, Path: []string{"topics", t.Name}})
		}
	}
	for _, g := range s.Groups {
		if matches(g.ID) && v.Group(g.ID) {
			found = append(found, route.Match{Kind: "Group", Name: g.ID, Path: []string{"groups", g.ID}})
		}
	}
	for _, t := range s.Transactions {
		if matches(t.TransactionalID) && v.Transaction(t.TransactionalID) {
			found = append(found, route.Match{Kind: "Transaction", Name: t.TransactionalID, Path: []string{"transactions"}})
		}
	}
	for _, m := range route.Names(c) {
		if matches(m.Name) {
			found = append(found, m)
		}
	}
	// The shortest names come first, because the text covers most of them.
	slices.SortFunc(found, func(a, b route.Match) int {
		return cmp.Or(len(a.Name)-len(b.Name), cmp.Compare(a.Name, b.Name), cmp.Compare(b.Kind, a.Kind))
	})
	return found[:min(len(found), maxMatches)], nil
}
