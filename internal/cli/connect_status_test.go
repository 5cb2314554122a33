// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestConnectStatus(t *testing.T) {
	t.Parallel()
	const good = `{"name":"good","type":"source","connector":{"state":"RUNNING"},"tasks":[{"id":0,"state":"RUNNING","worker_id":"w:1",
		"progress":{"waiting":"a.log does not exist","position_age_ms":61000,"records":7,"restarts":2}}]}`
	const bad = `{"name":"bad","type":"sink","connector":{"state":"FAILED","trace":"refused \u001b[2J\nsecond line"},"tasks":[]}`
	mux := http.NewServeMux()
	for path, body := range map[string]string{
		"/ours/gregor/status": "[" + bad + "," + good + "]",
		"/java/connectors":    `{"good":{"status":` + good + `}}`, "/empty/gregor/status": "[]",
	} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) })
	}
	worker := httptest.NewServer(mux)
	defer worker.Close()
	for _, c := range []struct {
		args   string
		status int
		want   string
	}{
		{"/ours good", 0, "good task 0 RUNNING w:1 7 1m1s waiting: a.log does not exist; 2 restarts"},
		{"/ours", 1, "bad sink FAILED refused"},
		{"/ours bad", 1, "second line"},
		{"/ours bad --json", 1, `"FAILED"`},
		{"/ours other", 1, `there is no connector "other"`},
		{"/java/", 0, "good source RUNNING"},
		{"/empty", 0, "there are no connectors"},
		{"/empty --json", 0, "[]"},
	} {
		var out strings.Builder
		status := Main(t.Context(), strings.Fields("gregor connect status --url "+worker.URL+c.args), &Env{Out: &out, Err: &out})
		got := strings.Join(strings.Fields(out.String()), " ")
		if status != c.status || !strings.Contains(got, c.want) || strings.Contains(got, "\x1b") ||
			strings.Contains(c.args, "--json") != json.Valid([]byte(got)) {
			t.Errorf("%s: status %d and %q, want %d and %q", c.args, status, got, c.status, c.want)
		}
	}
}
