// SPDX-License-Identifier: Apache-2.0

package console

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/service/console/route"
)

var update = flag.Bool("update", false, "write the generated types and route tables")

// routeExample is a valid request. Those of an area are applied in their order.
type routeExample struct{ route, input, confirm string }

// canary is a secret in the broker's settings.
const canary = "canary-0123456789-0123456789-0123456789"

// TestRoutes compares the status of each route for each kind of caller with testdata/routes.
func TestRoutes(t *testing.T) {
	t.Parallel()
	f := startSecured(t,
		brokertest.Override("gregor.console.secret="+canary),
		brokertest.Override("delegation.token.secret.key="+canary),
		brokertest.Override("gregor.console.audit.topic=audit"))
	examples := f.prepareExamples()
	allowed, stranger := f.logIn("admin").withChanges(), f.logIn("stranger")
	f.refresh()
	for _, a := range f.console.areas {
		const line = "%-26v %-9v %-13v %-15v %-11v %-10v %-7v %-8v %v\n"
		table := fmt.Sprintf(line,
			"route", "kind", "foreign-host", "foreign-origin", "no-session", "view-only", "denied", "allowed", "rights")
		untried := map[string]route.Route{}
		for _, r := range a.Routes {
			untried[r.Name] = r
		}
		for _, e := range examples[a.Name] {
			r := untried[e.route]
			delete(untried, e.route)
			// Each example gets browsers of its own, because some end their session.
			changer, viewer := allowed.anew().withChanges(), allowed.anew().withChanges()
			viewer.call("session/changes", `{"allow":false}`)
			table += fmt.Sprintf(line, r.Name, r.Kind,
				e.try(changer.with("Host", "other.example")),
				e.try(changer.with("Origin", "https://other.example")),
				e.try(f.visit(), "orders", "billing"),
				e.try(viewer),
				e.try(stranger.anew().withChanges(), "orders", "billing"),
				e.try(changer),
				r.Rights)
		}
		for name := range untried {
			t.Errorf("route %s of the area %s has no example in prepareExamples", name, a.Name)
		}
		compareGenerated(t, "testdata/routes/"+a.Name+".txt", table)
	}
}

// try returns the status, and checks that the response has no secret and none of the hidden names.
func (e routeExample) try(v *visitor, hidden ...string) int {
	status, body := v.open(e.route+"?apply="+url.QueryEscape(e.confirm), e.input)
	defer body.Close()
	text := e.read(v, body)
	for _, word := range append(hidden, canary) {
		if strings.Contains(text, word) && !strings.Contains(e.input, word) {
			v.t.Errorf("%s reveals %q: %.500s", e.route, word, text)
		}
	}
	if status == http.StatusBadRequest || status >= http.StatusInternalServerError {
		v.t.Logf("%s: %s", e.route, text)
	}
	return status
}

// read returns the whole body. Of a stream that does not end, it returns the events up to the first of each view,
// or the first if it follows records.
func (e routeExample) read(v *visitor, body io.Reader) (text string) {
	var in struct{ Views []json.RawMessage }
	v.check(json.Unmarshal([]byte(e.input), &in))
	var awaited []string
	for i := range in.Views {
		awaited = append(awaited, fmt.Sprintf(`"view":%d`, i))
	}
	for lines := bufio.NewReader(body); ; {
		line, err := lines.ReadString('\n')
		text += line
		if err != nil {
			if !errors.Is(err, io.EOF) {
				v.t.Errorf("%s: %v after %.500s", e.route, err, text)
			}
			return text
		}
		if (len(awaited) > 0 || e.route == "records/follow") && strings.HasPrefix(line, "data:") && !lacksAny(text, awaited) {
			return text
		}
	}
}

func TestExamplesAreReadBeyondTheFirstLine(t *testing.T) {
	v := &visitor{fixture: &fixture{t: t}}
	for e, body := range map[routeExample]string{
		{"export", `{}`, ""}:         "name,value\r\na," + canary,
		{"records/search", `{}`, ""}: "data: {}\n\ndata: " + canary + "\n\n",
		{"stream", `{"views":[{},{}]}`, ""}: "data: {\"view\":-1}\n\ndata: {\"view\":1}\n\n" +
			`data: {"patch":"` + canary + `","view":0}` + "\n",
	} {
		if got := e.read(v, strings.NewReader(body)); got != body {
			t.Errorf("%s: got %q, want %q", e.route, got, body)
		}
	}
}

func compareGenerated(t *testing.T, file, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := os.ReadFile(file); strings.ReplaceAll(string(got), "\r", "") != want {
		t.Errorf("%s differs. If the following is right, run the test with -update:\n%s", file, want)
	}
}
