// SPDX-License-Identifier: Apache-2.0

package console

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gregor/internal/service"
)

func TestStreamSendsDifferences(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	for _, topic := range []string{"a1", "a2", "a3", "b"} {
		f.broker.Topic(topic, 1)
	}
	_, stream := f.visit().open("stream", `{"views":[{"route":"topics","input":{},"query":{"find":"a2","count":2}}]}`)
	lines := bufio.NewScanner(stream)
	next := func(part string) string {
		for lines.Scan() {
			if strings.Contains(lines.Text(), part) {
				break
			}
		}
		return lines.Text()
	}
	if first := next(`"view":0`); lacksAny(first, []string{`"name":"a2"`, `"total":1`}) {
		t.Fatalf("the first event is %s", first)
	}
	f.produce("a2", "x")
	f.refresh()
	if later := next(`"size"`); !strings.Contains(later, `"patch":{"rows":{"0":{`) || strings.Contains(later, "a2") {
		t.Errorf("the later event is %s", later)
	}
}

func TestRequestLimits(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	v := f.visit().withChanges()
	v.with("Gregor-Build", "other").expect(412, "topics", `{}`)
	v.with("Gregor-Build", buildID()).call("topics", `{}`)
	v.with("Content-Type", "text/plain").expect(415, "topics", `{}`)
	v.with("Sec-Fetch-Site", "same-site").expect(403, "topics", `{}`)
	v.expect(413, "login", strings.Repeat(" ", 65<<10))
	v.expect(400, "stream?apply", `{"views":[{"route":"topic/create","input":{"topic":"t"}}]}`, "not a view")
	v.expect(400, "stream", `{"views":[{},{},{},{},{},{},{},{},{},{},{},{},{}]}`, "at most 12")

	size := 0
	for name, file := range pageFiles() {
		size += len(file.content)
		for tag, want := range map[string]int{"": 200, file.tag: 304} {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://localhost/"+name, nil)
			r.Header.Set("If-None-Match", tag)
			f.console.ServeHTTP(w, r)
			if w.Code != want || w.Header().Get("Content-Security-Policy") == "" || strings.HasPrefix(w.Body.String(), "\x1f\x8b") {
				t.Errorf("%s: %d %v", name, w.Code, w.Header())
			}
		}
	}
	if size > 200_000 {
		t.Errorf("the page has %d bytes compressed", size)
	}
}

func TestExposure(t *testing.T) {
	t.Parallel()
	open, secured := startFixture(t), startSecured(t)
	for _, c := range []struct {
		address       string
		open, secured bool
	}{
		{"http://[::1]:1", true, true},
		{"http://0.0.0.0:1", false, false},
		{"https://0.0.0.0:1", false, true},
	} {
		if got := open.console.checkExposure(c.address, false) == nil; got != c.open {
			t.Errorf("%s is allowed without security: %v, want %v", c.address, got, c.open)
		}
		if got := secured.console.checkExposure(c.address, false) == nil; got != c.secured {
			t.Errorf("%s is allowed with security: %v, want %v", c.address, got, c.secured)
		}
		open.check(open.console.checkExposure(c.address, true))
	}
}

func TestWrongSettingsAreNamed(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	for name, value := range map[string]string{
		"enable": "true", "changes": "no", "secret": "short", "metrics.url": "javascript:1", "oidc.client.id": "x", "tolerance.ms": "0",
		"listeners": "https://127.0.0.1:0", "streams.networks": "all", "streams.tls": "all", "search.bytes.per.second": "-1",
	} {
		env := f.services.Env("console")
		env.Settings = service.Settings{settingPrefix + name: value}
		if _, err := (Options{}).Start(t.Context(), env); err == nil || !strings.Contains(err.Error(), settingPrefix+name) {
			t.Errorf("%s=%s: got %v, want an error that names the setting", name, value, err)
		}
	}
}

func TestStandaloneNeedsItsKey(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	settings := map[string]string{settingPrefix + "name": "a:1"}
	env, err := service.Standalone("console", settings, map[string]string{"bootstrap.servers": f.broker.Addr()}, nil)
	f.check(err)
	if _, err := (Options{}).StartStandalone(":0", nil); err == nil {
		t.Error("it listens on all addresses")
	}
	running, err := (Options{}).StartStandalone("127.0.0.1:0", []*service.Env{env})
	f.check(err)
	defer func() { f.check(running.Stop(t.Context())) }()
	root, _, _ := strings.Cut(running.URLs[0], "?")
	v := f.visit()
	v.url = root + "console/a:1"
	v.expect(403, "overview?key=wrong", `{}`)
	resp, err := v.http.Get(running.URLs[0])
	f.check(err)
	f.check(resp.Body.Close())
	v.await("overview", `{}`, `"reports":true`)
}
