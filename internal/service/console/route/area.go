// SPDX-License-Identifier: Apache-2.0

package route

import (
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
)

// An Area is a part of the console, such as topics. All its functions may be nil. The results of Counts, Causes
// and Names are kept for ten seconds for each identity.
type Area struct {
	Name   string
	Routes []Route
	// Counts returns the numbers in the menu, by the path of the screen.
	Counts func(*Call) map[string]int
	// Causes returns further causes for the overview.
	Causes func(*Call) []diagnose.Cause
	// Names returns everything that "Find" can find.
	Names func(*Call) []Match
	// Wait returns when the goroutines that the area has started with Call.Life have ended.
	Wait func()
}

// Match is a result of "Find".
type Match struct {
	Kind, Name string
	Path       []string
}

// CountNames makes the figure beside a screen in the menu the number of its names.
func CountNames(screen string, names func(*Call) []Match) func(*Call) map[string]int {
	return func(c *Call) map[string]int { return map[string]int{screen: len(names(c))} }
}

const (
	areaPeriod  = 10 * time.Second
	areaTimeout = 2 * time.Second
)

// fromAreas calls an optional function of all areas: seldom, briefly, and at once, so that a service that hangs
// holds up little.
func fromAreas[T any](c *Call, what string, pick func(Area) func(*Call) T) []T {
	// The error is ignored because the function below returns none.
	results, _ := Remember(c, what+" of areas", areaPeriod, func() ([]T, error) {
		results := make([]T, len(c.server.areas))
		var asking sync.WaitGroup
		for i, a := range c.server.areas {
			if ask := pick(a); ask != nil {
				asking.Go(func() { results[i] = askArea(c, a.Name, ask) })
			}
		}
		asking.Wait()
		return results, nil
	})
	return results
}

// askArea recovers from a panic, because net/http does not do that for its goroutine and the broker must survive.
func askArea[T any](c *Call, area string, ask func(*Call) T) T {
	inner, release := c.Within(areaTimeout)
	defer release()
	defer func() {
		if cause := recover(); cause != nil {
			c.Env.Log.Error("an area of the console failed", "area", area, "panic", cause, "stack", string(debug.Stack()))
		}
	}()
	return ask(inner)
}

// Counts returns the numbers in the menu that the areas have.
func Counts(c *Call) map[string]int {
	all := map[string]int{}
	for _, counts := range fromAreas(c, "counts", func(a Area) func(*Call) map[string]int { return a.Counts }) {
		maps.Copy(all, counts)
	}
	return all
}

// Names returns what the areas offer to "Find".
func Names(c *Call) []Match {
	return slices.Concat(fromAreas(c, "names", func(a Area) func(*Call) []Match { return a.Names })...)
}

// Causes returns those of the snapshot and of the areas that the caller may see.
func Causes(c *Call, s *observe.Snapshot) []diagnose.Cause {
	causes := s.Causes(s.Facts.Restricted(c.Visible()))
	more := fromAreas(c, "causes", func(a Area) func(*Call) []diagnose.Cause { return a.Causes })
	return diagnose.Merge(causes, slices.Concat(more...))
}

// CausesAffecting returns those that link to a page or below it, without the link to the page itself.
func CausesAffecting(all []diagnose.Cause, page ...string) (causes []diagnose.Cause) {
	isPage := func(l diagnose.Link) bool { return slices.Equal(l.Path, page) }
	isWithin := func(l diagnose.Link) bool { return slices.Equal(l.Path[:min(len(l.Path), len(page))], page) }
	for _, c := range all {
		if slices.ContainsFunc(c.Affects, isWithin) {
			c.Affects = slices.DeleteFunc(slices.Clone(c.Affects), isPage)
			causes = append(causes, c)
		}
	}
	return causes
}
