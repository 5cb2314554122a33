// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"io"
	"net/http"
	"reflect"
	"sync"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/service/console/view"
	"gregor/internal/service/httpd"
)

// An area is a part of the console. Its file adds it to areas in an init function. All functions but routes
// may be nil; their results are kept for ten seconds for each person.
type area struct {
	name   string
	routes func() []route
	// counts returns the numbers in the menu, by the path of the screen.
	counts func(*call) map[string]int
	// causes returns further causes for the overview.
	causes func(*call) []diagnose.Cause
	// names returns everything that "Find" can find.
	names func(*call) []match
}

var areas []area

// A route is a POST to api/NAME with a JSON body. The functions below make the kinds of routes.
type route struct {
	name, kind string
	// rights are those that the brokers or the handler require, in words. A refusal names them.
	rights  string
	in, out reflect.Type
	public  bool          // it needs no session
	maxBody int64         // 0: defaultMaxBody
	period  time.Duration // see every
	shared  bool          // see ofSnapshot
	// handle returns the data, of which a list shows a window.
	handle func(c *call, in reflect.Value) (any, error)
}

const (
	defaultMaxBody = 1 << 20
	callTimeout    = 30 * time.Second
)

// none is the input of a route that needs none.
type none struct{}

// read makes a route that changes nothing. A page calls it once (useCall) or shows it live (useView).
//
// The handler is a func(*call, In) (Out, error). It is called by reflection, because type parameters would
// put a copy of this code into the binary for each route. TestRoutes calls every handler.
func read(name, rights string, handler any) route {
	f := reflect.ValueOf(handler)
	r := route{name: name, kind: "read", rights: rights, in: f.Type().In(1), out: f.Type().Out(0)}
	r.handle = func(c *call, in reflect.Value) (any, error) {
		out := f.Call([]reflect.Value{reflect.ValueOf(c), in})
		err, _ := out[1].Interface().(error)
		return out[0].Interface(), err
	}
	return r
}

func (r route) load(c *call, input []byte) (any, error) {
	in := reflect.New(r.in)
	if err := httpd.DecodeJSON(input, in.Interface()); err != nil {
		return nil, err
	}
	return r.handle(c, in.Elem())
}

// list makes a route for a List of the page. The handler is that of read, and returns a slice of all rows; see
// view.Query.
func list(name, rights string, handler any) route {
	r := read(name, rights, handler)
	r.kind, r.out = "list", view.RowType(r.out)
	return r
}

// change makes a route for a ChangeDialog. The handler is that of read. It only reads, and returns a *plan; with
// ?apply the plan is carried out, if the session allows changes.
func change(name, rights string, handler any) route {
	r := read(name, rights, handler)
	makePlan := r.handle
	r.kind, r.out = "change", r.out.Elem()
	r.handle = func(c *call, in reflect.Value) (any, error) {
		return c.planAndApply(func() (*plan, error) {
			p, err := makePlan(c, in)
			return p.(*plan), err
		})
	}
	return r
}

// events makes a route that sends server-sent events without a time limit. send may be called by several
// goroutines, until the handler returns.
func events[In, Event any](name, rights string, handle func(c *call, in In, send func(Event) error) error) route {
	r := read(name, rights, func(c *call, in In) (none, error) {
		return none{}, c.serveEvents(func(w *eventWriter) error {
			return handle(c, in, func(e Event) error { return w.send("", e) })
		})
	})
	r.kind, r.out = "events", reflect.TypeFor[Event]()
	return r
}

// download makes a route that sends a file without a time limit, unless gregor.console.export is false.
// An error after the first write aborts the response, so that the browser saves nothing.
func download[In any](name, rights string, handle func(c *call, in In, w io.Writer) error) route {
	r := read(name, rights, func(c *call, in In) (none, error) {
		if !c.settings.export {
			return none{}, fail(http.StatusForbidden, "Downloads are switched off (gregor.console.export).")
		}
		w := &fileWriter{w: c.w}
		err := handle(c, in, w)
		if err != nil && w.begun {
			panic(http.ErrAbortHandler)
		}
		return none{}, err
	})
	r.kind = "download"
	return r
}

type fileWriter struct {
	w     http.ResponseWriter
	begun bool
}

func (f *fileWriter) Write(b []byte) (int, error) {
	if !f.begun {
		f.begun = true
		f.w.Header().Set("Content-Type", "application/octet-stream")
		f.w.Header().Set("Content-Disposition", "attachment")
	}
	return f.w.Write(b)
}

// every is for a route that sends requests of its own: its result is kept so long for each person and input,
// or until a change. Without it a live view is computed for each snapshot, filter and scroll position.
func (r route) every(period time.Duration) route {
	r.period = period
	return r
}

// ofSnapshot is for a long list that depends only on its input, the snapshot and the rights. It is made once
// for all pages in which these are the same.
func (r route) ofSnapshot() route {
	r.shared = true
	return r
}

var routeTable = sync.OnceValue(func() map[string]route {
	table := map[string]route{}
	for _, a := range areas {
		for _, r := range a.routes() {
			table[r.name] = r
		}
	}
	return table
})

func (c *call) serveRoute(name string) error {
	r, ok := routeTable()[name]
	switch build := c.r.Header.Get("Gregor-Build"); {
	case c.r.Method != http.MethodPost:
		c.w.Header().Set("Allow", http.MethodPost)
		return fail(http.StatusMethodNotAllowed, "The console's routes take only POST.")
	case new(http.CrossOriginProtection).Check(c.r) != nil:
		return fail(http.StatusForbidden, "Pages of other sites may not call the console.")
	case httpd.MediaType(c.r) != "application/json":
		return fail(http.StatusUnsupportedMediaType, "The body must be application/json.")
	case build != "" && build != buildID():
		return fail(http.StatusPreconditionFailed, "The server has another version than this page. Reload the page.")
	case !ok:
		return notFound("There is no such route.")
	}
	c.route = r
	if !c.readSession() && !r.public {
		return errNoSession
	}
	input, err := io.ReadAll(http.MaxBytesReader(c.w, c.r.Body, cmp.Or(r.maxBody, defaultMaxBody)))
	if err != nil {
		return httpd.BodyError(err)
	}
	_ = http.NewResponseController(c.w).SetReadDeadline(time.Time{}) // the server's would end a long response
	if r.kind == "events" || r.kind == "download" {
		_, err = r.load(c, input)
		return err
	}
	data, _, err := c.evaluate(r, input)
	if err != nil {
		return err
	}
	if r.kind == "list" {
		data = selectWindow(data, view.Query{Count: view.MaxRows})
	}
	httpd.WriteJSON(c.w, http.StatusOK, view.Tree(data))
	return nil
}

// evaluate runs a route with a time limit. If it has used a snapshot, outdated is closed with the next one.
func (c *call) evaluate(r route, input []byte) (data any, outdated <-chan struct{}, err error) {
	inner, release := c.within(callTimeout)
	defer release()
	inner.route = r
	name, load := r.name+string(input), func() (any, error) { return r.load(inner, input) }
	if r.shared {
		data, err = inner.derive(name, load)
	} else {
		data, err = remember(inner, name, r.period, load)
	}
	if err != nil {
		err = inner.explain(err)
	}
	if inner.seen != nil && r.period == 0 {
		outdated = inner.seen.Replaced
	}
	return data, outdated, err
}
