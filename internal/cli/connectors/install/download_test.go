// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

// serve puts the repository behind a login. The first requests for second.jar get the fault.
func (m *machine) serve(faults int32, fault http.HandlerFunc) {
	var requests atomic.Int32
	files := http.FileServer(http.Dir(m.Repositories[0].dir))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		switch {
		case password != "secret":
			w.WriteHeader(http.StatusUnauthorized)
		case strings.HasSuffix(r.URL.Path, "second.jar") && requests.Add(1) <= faults:
			fault(w, r)
		default:
			files.ServeHTTP(w, r)
		}
	}))
	m.Cleanup(server.Close)

	m.Repositories[0] = assert.Must(ParseRepository(strings.Replace(server.URL, "//", "//secret:secret@", 1)))
	m.Repositories[0].retryDelay = 0
}

func cutOff(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Length", "100")
	io.WriteString(w, "PK")
	w.(http.Flusher).Flush()
}

func TestAFailedDownloadIsContinued(t *testing.T) {
	t.Parallel()
	status := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
	}
	endless := func(w http.ResponseWriter, r *http.Request) {
		for r.Context().Err() == nil {
			w.Write(make([]byte, 4096))
		}
	}

	for _, c := range []struct {
		faults int32
		fault  http.HandlerFunc
		want   string
	}{
		{2*attempts - 1, cutOff, "failed 3 times (unexpected EOF). Run the command again"},
		{attempts, status(http.StatusServiceUnavailable), "failed 3 times (status 503)"},
		{1, status(http.StatusNotFound), "has no file g/second.jar"},
		{1, status(http.StatusForbidden), "If it needs a login"},
		{1, endless, "its checksum is"},
	} {
		m := newMachine(t)
		first := filepath.Join(m.Repositories[0].dir, "g", "first.jar")
		m.serve(c.faults, c.fault)
		m.refuses(mongodb, c.want)

		assert.NoError(t, os.Remove(first)) // It must not be needed again.
		m.install(mongodb)
	}
}

func TestAStalledDownloadEndsAndHidesTheLogin(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	var log strings.Builder
	m.Log = &log
	m.serve(attempts, func(w http.ResponseWriter, r *http.Request) {
		cutOff(w, r)
		<-r.Context().Done()
	})
	m.Repositories[0].stallTimeout = 30 * time.Millisecond

	_, err := m.Install(t.Context(), mongodb)
	assert.Result(t, "a stalled download", "", err, "error: nothing arrived for 30ms")
	assert.Equal(t, "the login is shown", strings.Contains(log.String()+err.Error(), "secret"), false)
}

func TestAnInterruptedInstallationLeavesNoPlugin(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	ctx, interrupt := context.WithCancel(t.Context())
	m.serve(1, func(http.ResponseWriter, *http.Request) { interrupt() })

	_, err := m.Install(ctx, mongodb)
	assert.Result(t, "Ctrl-C", "", err, "error: interrupted before the plug-in was installed")
	assert.Equal(t, "plug-ins", len(m.read().Plugins), 0)

	// After kill -9, the staging folder and a part of a file stay.
	assert.NoError(t, os.MkdirAll(filepath.Join(m.Dir, stagingFolder, "plugin", "first.jar"), 0o755))
	assert.NoError(t, os.Truncate(filepath.Join(m.Dir, firstMatch(os.DirFS(m.Dir), downloadsFolder+"/*")), 5))
	m.install(mongodb)
}
