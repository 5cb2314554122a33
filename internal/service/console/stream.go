// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"reflect"
	"runtime/debug"
	"sync"
	"time"

	"gregor/internal/service/console/view"
)

const (
	maxViews      = 8
	maxFindLength = 500
	// reorderAfter is how long rows keep their places while their figures change.
	reorderAfter = 10 * time.Second
)

// viewRequest is a route that a page shows live.
type viewRequest struct {
	Route string
	Input json.RawMessage
	Query view.Query
}

// viewEvent has a difference (view.Patch) or an error. With View -1 it only shows that the server is there.
type viewEvent struct {
	View  int
	Patch any
	Error *failure
}

// streamViews sends the views of a page and then their differences. Each has a goroutine, so that a slow one
// does not hold up the others.
func streamViews(c *call, in struct{ Views []viewRequest }, send func(viewEvent) error) error {
	if len(in.Views) > maxViews {
		return invalid("A page may show at most %d views.", maxViews)
	}
	for _, v := range in.Views {
		if kind := routeTable()[v.Route].kind; kind != "read" && kind != "list" {
			return invalid("%.50q is not a view.", v.Route)
		}
	}
	page, end := c.within(sessionTime)
	var views sync.WaitGroup
	defer views.Wait()
	defer end()
	for i, v := range in.Views {
		views.Go(func() { page.followView(i, v, send) })
	}
	for send(viewEvent{View: -1}) == nil {
		if !sleep(page.ctx, heartbeat, nil) {
			break
		}
	}
	return nil
}

func (c *call) followView(index int, v viewRequest, send func(viewEvent) error) {
	defer func() { // net/http does not recover this goroutine, and the broker must survive
		if cause := recover(); cause != nil {
			c.env.Log.Error("a view of the console failed", "route", v.Route, "panic", cause, "stack", string(debug.Stack()))
			_ = send(viewEvent{View: index, Error: &failure{Status: http.StatusInternalServerError, Message: "Internal error; see the server's log."}})
		}
	}()
	r, rows := routeTable()[v.Route], steadyRows{query: v.Query}
	var shown view.Shown
	for {
		data, outdated, err := c.evaluate(r, v.Input)
		if len(v.Query.Find) > maxFindLength {
			err = invalid("The filter is longer than %d bytes.", maxFindLength)
		}
		event := viewEvent{View: index}
		if err != nil {
			event.Error, shown = c.explain(err), view.Shown{}
		} else if patch := shown.Update(rows.window(r, data)); !patch.Empty() {
			event.Patch = patch
		}
		if c.ctx.Err() != nil || (event.Patch != nil || err != nil) && send(event) != nil {
			return
		}
		wait := cmp.Or(r.period, heartbeat)
		if outdated != nil {
			wait = reorderAfter // keeps the source in use if snapshots are rare
		}
		if !sleep(c.ctx, wait, outdated) || !sleep(c.ctx, c.stagger(), nil) {
			return
		}
	}
}

// stagger returns a random delay, so that many pages do not occupy all cores when a snapshot arrives.
func (c *Console) stagger() time.Duration {
	const perStream, longest = 30 * time.Millisecond, time.Second
	return rand.N(min(time.Duration(c.streams.Load())*perStream, longest) + 1)
}

// steadyRows keeps the rows of a list in their places for a while, unless their number changes.
type steadyRows struct {
	query   view.Query
	keys    []string
	count   int
	ordered time.Time
	rounds  int
}

func (s *steadyRows) window(r route, data any) any {
	if r.kind != "list" {
		return data
	}
	q, count := s.query, reflect.ValueOf(data).Len()
	s.rounds++ // the first snapshot has no rates to order by
	if len(q.Hold) == 0 && q.Sort != "" && s.rounds > 2 && count == s.count && time.Since(s.ordered) < reorderAfter {
		q.Hold = s.keys
	} else {
		s.ordered, s.count = time.Now(), count
	}
	window := selectWindow(data, q)
	s.keys = window.Keys()
	return window
}

// selectors are reused, because each open page selects from each snapshot.
var selectors = sync.Pool{New: func() any { return new(view.Selector) }}

func selectWindow(rows any, q view.Query) view.Window {
	s := selectors.Get().(*view.Selector)
	defer selectors.Put(s)
	return s.Select(rows, q)
}
