// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/service/console/source"
)

func init() {
	// The routes of the session set cookies, so they cannot be views.
	ofSession := func(r route, public bool) route {
		r.kind, r.public, r.maxBody = "session", public, 64<<10
		return r
	}
	areas = append(areas, area{name: "frame", routes: func() []route {
		return []route{
			ofSession(read("session", "nothing", describeSession), true),
			ofSession(read("login", "nothing", logIn), true),
			ofSession(read("logout", "nothing", logOut), true),
			ofSession(read("session/changes", "nothing", switchChanges), false),
			events("stream", "the rights of each view", streamViews),
			read("status", "Describe on what is counted", readStatus),
			read("find", "Describe on what is found", findByName),
			download("export", "the rights of the list", exportList),
		}
	}})
}

// status is what the frame shows on every screen.
type status struct {
	Counts     map[string]int // by screen; for the overview, the problems
	Notice     string
	StaleSince time.Time // zero while the cluster responds
}

// fromAreas calls an optional function of all areas: seldom, briefly, and at once, so that a service that hangs
// holds up little.
func fromAreas[T any](c *call, what string, pick func(area) func(*call) T) []T {
	results, _ := remember(c, what+" of areas", 10*time.Second, func() ([]T, error) {
		results := make([]T, len(areas))
		var asking sync.WaitGroup
		for i, a := range areas {
			if ask := pick(a); ask != nil {
				inner, release := c.within(2 * time.Second)
				asking.Go(func() {
					defer release()
					defer func() { // net/http does not recover this goroutine, and the broker must survive
						if cause := recover(); cause != nil {
							c.env.Log.Error("an area of the console failed", "area", a.name, "panic", cause, "stack", string(debug.Stack()))
						}
					}()
					results[i] = ask(inner)
				})
			}
		}
		asking.Wait()
		return results, nil
	})
	return results
}

// causes returns those that the person may see.
func (c *call) causes(s *source.Snapshot) []diagnose.Cause {
	causes := s.Causes(s.Facts.Restricted(c.visible()))
	for _, more := range fromAreas(c, "causes", func(a area) func(*call) []diagnose.Cause { return a.causes }) {
		causes = append(causes, more...)
	}
	diagnose.Sort(causes)
	return causes
}

func countOf[T any](all []T, counts func(T) bool) (n int) {
	for _, x := range all {
		if counts(x) {
			n++
		}
	}
	return n
}

func isProblem(c diagnose.Cause) bool { return c.Severity == diagnose.Problem }

func readStatus(c *call, _ none) (status, error) {
	s, err := c.snapshot()
	if err != nil {
		return status{}, err
	}
	v := c.visible()
	shared, _ := c.derive("counts", func() (any, error) {
		return map[string]int{
			"topics":       countOf(s.Topics, func(t *source.Topic) bool { return !t.Internal && v.Topic(t.Name) }),
			"groups":       countOf(s.Groups, func(g *source.Group) bool { return v.Group(g.ID) }),
			"behind":       countOf(s.Groups, func(g *source.Group) bool { return g.Lag > 0 && v.Group(g.ID) && groupRowOf(g, s.At, v.Topic).behind }),
			"transactions": countOf(s.Transactions, func(t source.Transaction) bool { return v.Transaction(t.TransactionalID) }),
		}, nil
	})
	st := status{Notice: noticeOf(s), Counts: map[string]int{"": countOf(c.causes(s), isProblem), "brokers": len(s.Brokers)}}
	maps.Copy(st.Counts, shared.(map[string]int))
	if v.Cluster {
		st.Counts["quorum"] = len(s.Facts.Quorum.Voters)
	}
	if s.Err != nil || time.Since(s.At) > 2*s.Interval+reorderAfter { // or the next snapshot is overdue
		st.StaleSince = s.At
	}
	for _, counts := range fromAreas(c, "counts", func(a area) func(*call) map[string]int { return a.counts }) {
		maps.Copy(st.Counts, counts)
	}
	return st, nil
}

// noticeOf says which figures are not current.
func noticeOf(s *source.Snapshot) string {
	var silent []string
	led := 0
	for _, b := range s.Brokers {
		if b.Silent {
			silent, led = append(silent, fmt.Sprint(b.ID)), led+b.Leaders
		}
	}
	switch {
	case len(silent) > 0:
		return fmt.Sprintf("No response from broker %s. The groups and %s there show their last known values.", diagnose.List(silent), diagnose.Count(led, "partition"))
	case s.Interval > 5*time.Second:
		return fmt.Sprintf("To limit the load on the brokers, figures are renewed every %s.", diagnose.Duration(s.Interval))
	}
	return ""
}

// match is a result of "Find".
type match struct {
	Kind, Name string
	Path       []string
}

func findByName(c *call, in struct{ Text string }) ([]match, error) {
	const maxMatches = 12
	s, err := c.snapshot()
	if err != nil {
		return nil, err
	}
	var found []match
	text, v := strings.ToLower(strings.TrimSpace(in.Text)), c.visible()
	matches := func(name string) bool { return strings.Contains(strings.ToLower(name), text) }
	for _, t := range s.Topics {
		if matches(t.Name) && v.Topic(t.Name) {
			found = append(found, match{"Topic", t.Name, []string{"topics", t.Name}})
		}
	}
	for _, g := range s.Groups {
		if matches(g.ID) && v.Group(g.ID) {
			found = append(found, match{"Group", g.ID, []string{"groups", g.ID}})
		}
	}
	for _, t := range s.Transactions {
		if matches(t.TransactionalID) && v.Transaction(t.TransactionalID) {
			found = append(found, match{"Transaction", t.TransactionalID, []string{"transactions"}})
		}
	}
	for _, names := range fromAreas(c, "names", func(a area) func(*call) []match { return a.names }) {
		found = append(found, slices.DeleteFunc(slices.Clone(names), func(m match) bool { return !matches(m.Name) })...)
	}
	slices.SortFunc(found, func(a, b match) int {
		return cmp.Or(len(a.Name)-len(b.Name), cmp.Compare(a.Name, b.Name), cmp.Compare(b.Kind, a.Kind))
	})
	return found[:min(len(found), maxMatches)], nil
}

// countNames makes the figure beside a screen in the menu the number of its names.
func countNames(screen string, names func(*call) []match) func(*call) map[string]int {
	return func(c *call) map[string]int { return map[string]int{screen: len(names(c))} }
}
