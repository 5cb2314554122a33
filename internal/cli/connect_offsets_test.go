// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"gregor/internal/service/connect/rest"
)

func TestConnectorOffsetsAndRestarts(t *testing.T) {
	t.Parallel()
	const failed = "/restart?includeTasks=true&onlyFailed=true"
	responses := map[string]string{
		"GET " + rest.ProgressPath: `[{"name":"a","connector":{"state":"FAILED"}}, {"name":"sound","tasks":[{"state":"RUNNING"}]},
			{"name":"java","connector":{"worker_failed":true}}, {"name":"b","tasks":[{"state":"RUNNING"},{"state":"FAILED"}]}]`,
		"GET /connectors/a":            "{}",
		"GET /connectors/a/offsets":    `{"offsets":[{"partition":{"server":"s"},"offset":{"lsn":9007199254740993}}]}`,
		"GET /connectors/a/status":     `{"connector":{"state":"STOPPED"}}`,
		"GET /connectors/b/offsets":    `{"offsets":[]}`,
		"GET /connectors/b/status":     `{"connector":{"state":"PAUSED"}}`,
		"DELETE /connectors/a/offsets": `{"message":"Other systems may have more."}`,
		"POST /connectors/a" + failed:  "{}",
		"POST /connectors/b" + failed:  "{}",
	}
	changes := make(chan string, 10)
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			changes <- r.URL.Path
		}
		response, known := responses[r.Method+" "+r.URL.RequestURI()]
		if !known {
			http.Error(w, `{"error_code":400,"message":"refused"}`, http.StatusBadRequest)
		}
		_, _ = io.WriteString(w, response)
	}))
	t.Cleanup(worker.Close)

	for _, c := range []struct {
		line, want string
		changes    int
	}{
		{"offsets a", `0 .*{"server":"s"} +{"lsn":9007199254740993}`, 0},
		{"offsets a --json", `0 .*"lsn": 9007199254740993`, 0},
		{"reset-offsets a", `0 .*lsn.*nothing is changed without --execute\n$`, 0},
		{"reset-offsets b --dry-run", "0 b has no committed offsets.*gregor connect stop b", 0},
		{"reset-offsets b --execute", "1 .*refused.*gregor connect stop b", 1},
		{"reset-offsets a --execute", "0 a: Other systems may have more", 1},
		{"restart", "2 .*--failed", 0},
		{"restart --failed", `1 restarting a\nrestarting b\ngregor: java: its Java worker has failed`, 2},
		{"delete a gone --dry-run", `1 would delete a\ngregor: gone: refused`, 0},
	} {
		out, errs, status := typed(t.Context(), nil, "connect "+c.line+" --url "+worker.URL)
		got := fmt.Sprint(status, " ", out, errs)
		if !regexp.MustCompile("(?s)^"+c.want).MatchString(got) || len(changes) != c.changes {
			t.Errorf("%s: got %q with %d changes, want %q with %d", c.line, got, len(changes), c.want, c.changes)
		}
		for len(changes) > 0 {
			<-changes
		}
	}
}
