// SPDX-License-Identifier: Apache-2.0

package route

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/security/acl"
	"gregor/internal/service"
	"gregor/internal/service/httpd"
)

func TestRequestsThatThePageWouldNotSend(t *testing.T) {
	b := open(t, nil, areaOf(whoAmI.WithMaxBody(10)))
	for _, c := range []struct {
		name   string
		change func(*http.Request)
		want   int
	}{
		{"a request of the page", func(r *http.Request) { r.Header.Set("Gregor-Build", "build") }, 200},
		{"another host", func(r *http.Request) { r.Host = "other.example" }, 421},
		{"another site", func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "same-site") }, 403},
		{"GET", func(r *http.Request) { r.Method = http.MethodGet }, 405},
		{"a form", func(r *http.Request) { r.Header.Set("Content-Type", "text/plain") }, 415},
		{"another build", func(r *http.Request) { r.Header.Set("Gregor-Build", "other") }, 412},
		{"no such route", func(r *http.Request) { r.URL.Path += "x" }, 404},
		{"a large body", func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader(`{         }`)) }, 413},
		{"broken JSON", func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader(`{`)) }, 400},
		{"a closed server", func(*http.Request) { b.server.Close() }, 503},
	} {
		r := b.request(http.MethodPost, "/api/who", `{}`)
		c.change(r)
		if got := b.send(r).Code; got != c.want {
			t.Errorf("%s: status %d, want %d", c.name, got, c.want)
		}
	}
}

func TestRouteNamesAreUnique(t *testing.T) {
	if _, err := NewServer(nil, Config{}, []Area{areaOf(whoAmI), areaOf(whoAmI)}); err == nil {
		t.Error("two routes have the same name")
	}
}

func TestListAndItsExport(t *testing.T) {
	type row struct {
		Name string
		Age  time.Duration
	}
	list := List("rows", "nothing", func(_ *Call, in struct{ Last string }) ([]row, error) {
		return []row{{"b", time.Second}, {in.Last, 0}}, nil
	})
	b := open(t, nil, areaOf(list, whoAmI))
	b.expect(200, "rows", `{"last":"a"}`, `"rows":[{"age":1000,"name":"b"},{"age":0,"name":"a"}],"total":2`)
	b.expect(200, "export", `{"route":"rows","input":{"last":"=1"},"query":{"sort":"name"},"format":"csv"}`, "name,age\n'=1,0\nb,1000\n")
	b.expect(400, "export", `{"route":"who","format":"csv"}`, "Name a list")
	b.server.config.Export = false
	b.expect(403, "export", `{"route":"rows","input":{},"format":"csv"}`, "switched off")
}

func TestDownloadThatFailsHalfwayIsAborted(t *testing.T) {
	b := open(t, nil, areaOf(Download("file", "nothing", func(_ *Call, _ None, w io.Writer) error {
		fmt.Fprint(w, "half")
		return io.EOF
	})))
	defer func() {
		if got := recover(); got != http.ErrAbortHandler {
			t.Errorf("the handler ends with %v, want %v", got, http.ErrAbortHandler)
		}
	}()
	b.send(b.request(http.MethodPost, "/api/file", `{}`))
}

// counter returns a route whose result is the number of its calls.
func counter(name string) Route {
	var calls atomic.Int32
	return Read(name, "nothing", func(*Call, None) (int32, error) { return calls.Add(1), nil })
}

func TestResultIsKeptForItsPeriodAndIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := open(t, &fakeNode{}, areaOf(counter("count").Every(time.Minute)))
		b.expect(200, "login", `{"user":"ann","password":"ann"}`, "")
		b.expect(200, "count", `{}`, "1")
		b.expect(200, "count", `{}`, "1")
		time.Sleep(time.Minute)
		b.expect(200, "count", `{}`, "2")
		b.server.results.forget()
		b.expect(200, "count", `{}`, "3")
		b.expect(200, "login", `{"user":"bob","password":"bob"}`, "")
		b.expect(200, "count", `{}`, "4")
	})
}

func TestStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		panics := Read("panic", "nothing", func(*Call, None) (None, error) { panic("a fault") })
		b := open(t, nil, areaOf(counter("count"), whoAmI, panics))
		events := b.watch(`{"views":[{"route":"count","input":{}},{"route":"who","input":{}},{"route":"panic","input":{}}]}`, 3*time.Second)
		for part, want := range map[string]int{`"patch":[1],"view":0`: 1, `"patch":[2],"view":0`: 1, `"view":1`: 1, `"status":500`: 1} {
			if got := strings.Count(events, part); got != want {
				t.Errorf("the stream has %s %d times, want %d:\n%s", part, got, want, events)
			}
		}
		b.expect(400, "stream", `{"views":[{"route":"logout"}]}`, "not a view")
		b.server.streams.Add(maxStreams)
		b.expect(503, "stream", `{}`, "200 open pages")
	})
}

func TestAreaThatPanicsLosesOnlyItsOwnResult(t *testing.T) {
	a := areaOf(Read("names", "nothing", func(c *Call, _ None) ([]Match, error) { return Names(c), nil }))
	a.Names = func(*Call) []Match { return []Match{{Name: "found"}} }
	b := open(t, nil, a)
	b.server.areas[0].Names = func(*Call) []Match { panic("a fault") }
	b.expect(200, "names", `{}`, `"name":"found"`)
}

func TestExplain(t *testing.T) {
	c := &Call{Env: &service.Env{}, route: Route{Rights: "some right"}}
	if err := c.Need(acl.Group, acl.Read, "g"); err != nil {
		t.Fatal(err)
	}
	for _, e := range []struct {
		err     error
		status  int
		message string
	}{
		{fmt.Errorf("wrapped: %w", Invalid("Wrong.")), 400, "Wrong."},
		{ServiceError(httpd.Errorf(401, "who?")), 502, "refuses the console's credentials"},
		{context.DeadlineExceeded, 504, "in time"},
		{&net.OpError{Op: "dial", Err: net.ErrClosed}, 502, "The connection failed"},
		{kerr.GroupAuthorizationFailed, 403, "The console's user needs the permission READ on group g."},
		{kerr.TopicAuthorizationFailed, 403, "It needs some right."},
		{kerr.GroupIDNotFound, 404, ""},
		{WithMessage(kerr.InvalidConfig, "too long"), 400, "too long"},
		{kerr.NotLeaderForPartition, 502, ""},
	} {
		if got := c.Explain(e.err); got.Status != e.status || !strings.Contains(got.Message, e.message) {
			t.Errorf("%v: got %d %q, want %d with %q", e.err, got.Status, got.Message, e.status, e.message)
		}
	}
}
