// SPDX-License-Identifier: Apache-2.0

package store

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

// mockHDFS is a NameNode and a DataNode that answer as Hadoop's WebHDFS documentation describes. mu is held during each request.
type mockHDFS struct {
	mu      sync.Mutex
	entries map[string]string // The content by path. That of a directory is empty.
	batches bool              // It has LISTSTATUS_BATCH.
	listed  int               // It counts the names in all listings.
}

func newMockHDFS() *mockHDFS { return &mockHDFS{entries: map[string]string{}} }

func remoteException(w http.ResponseWriter, status int, exception, message string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"RemoteException":{"exception":%q,"message":%q}}`, exception, message)
}

func (m *mockHDFS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	name, query := strings.TrimPrefix(r.URL.Path, "/webhdfs/v1"), r.URL.Query()
	if query.Get("user.name") != "ann" || r.Header.Get("X-XSRF-HEADER") == "" {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	switch r.Method + " " + query.Get("op") {
	case "GET LISTSTATUS":
		m.list(w, name)
	case "GET LISTSTATUS_BATCH":
		m.listBatch(w, name, query.Get("startAfter"))
	case "PUT MKDIRS":
		for dir := name; dir != "/"; dir = path.Dir(dir) {
			m.entries[dir] = ""
		}
		fmt.Fprint(w, `{"boolean":true}`)
	case "DELETE DELETE":
		before := len(m.entries)
		maps.DeleteFunc(m.entries, func(entry, _ string) bool { return strings.HasPrefix(entry+"/", name+"/") })
		fmt.Fprintf(w, `{"boolean":%t}`, len(m.entries) < before)
	case "PUT RENAME":
		to := query.Get("destination")
		possible := m.has(name) && m.has(path.Dir(to)) && !m.has(to)
		if possible {
			m.entries[to] = m.entries[name]
			delete(m.entries, name)
		}
		fmt.Fprintf(w, `{"boolean":%t}`, possible)
	case "GET OPEN":
		if !query.Has("namenoderpcaddress") {
			http.Redirect(w, r, "http://"+r.Host+r.URL.RequestURI()+"&namenoderpcaddress=mock", http.StatusTemporaryRedirect)
			return
		}
		fmt.Fprint(w, m.entries[name])
	case "PUT CREATE":
		m.create(w, r, name)
	default:
		remoteException(w, http.StatusBadRequest, "IllegalArgumentException", "unknown operation")
	}
}

func (m *mockHDFS) has(name string) bool {
	_, ok := m.entries[name]
	return ok
}

// statuses returns up to limit entries behind a name, and how many more there are.
func (m *mockHDFS) statuses(dir, after string, limit int) (_ string, remaining int) {
	var names, statuses []string
	for entry := range m.entries {
		if parent, name := path.Split(entry); parent == dir+"/" && name > after {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names[:min(limit, len(names))] {
		statuses = append(statuses, fmt.Sprintf(`{"pathSuffix":%q,"modificationTime":%d}`, name, mockModified.UnixMilli()))
	}
	m.listed += len(statuses)
	return `{"FileStatuses":{"FileStatus":[` + strings.Join(statuses, ",") + `]}}`, len(names) - len(statuses)
}

func (m *mockHDFS) list(w http.ResponseWriter, dir string) {
	if !m.has(dir) {
		remoteException(w, http.StatusNotFound, "FileNotFoundException", dir)
		return
	}
	all, _ := m.statuses(dir, "", len(m.entries))
	fmt.Fprint(w, all)
}

func (m *mockHDFS) listBatch(w http.ResponseWriter, dir, after string) {
	switch {
	case !m.batches:
		remoteException(w, http.StatusBadRequest, "IllegalArgumentException", "unknown operation")
	case !m.has(dir):
		remoteException(w, http.StatusNotFound, "FileNotFoundException", dir)
	default:
		page, remaining := m.statuses(dir, after, 600)
		fmt.Fprintf(w, `{"DirectoryListing":{"partialListing":%s,"remainingEntries":%d}}`, page, remaining)
	}
}

func (m *mockHDFS) create(w http.ResponseWriter, r *http.Request, name string) {
	if !r.URL.Query().Has("namenoderpcaddress") {
		w.Header().Set("Location", "http://"+r.Host+r.URL.RequestURI()+"&namenoderpcaddress=mock")
		w.WriteHeader(http.StatusTemporaryRedirect)
		return
	}
	content, err := io.ReadAll(r.Body)
	if err != nil {
		remoteException(w, http.StatusForbidden, "IOException", err.Error())
		return
	}
	if m.has(name) {
		remoteException(w, http.StatusForbidden, "FileAlreadyExistsException", name)
		return
	}
	for dir := path.Dir(name); dir != "/"; dir = path.Dir(dir) { // The documentation has no createparent for CREATE.
		m.entries[dir] = ""
	}
	m.entries[name] = string(content)
	w.WriteHeader(http.StatusCreated)
}

func serve(t *testing.T, h http.Handler) *httptest.Server {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server
}

func openWeb(t *testing.T, authority string, reachable ...*httptest.Server) Store {
	t.Helper()
	c := connect.Config{"name": "sink", "hdfs.url": "webhdfs://" + authority + "/my lake", "topics.dir": "topics", "hdfs.user": "ann"}
	s, err := OpenHDFS(reachingOnly(t, reachable...), c, testNaming)
	assert.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	return s
}

func TestWebHDFS(t *testing.T) {
	t.Parallel()
	m := newMockHDFS()
	server := serve(t, m)
	address := server.Listener.Addr().String()
	later := openWeb(t, address, server)
	checkRenamingStore(t, openWeb(t, address, server), later)
	if got := wantListing(t, later, "0..4 5..9")[0].Modified; !got.Equal(mockModified) {
		t.Errorf("modified at %v, want %v", got, mockModified)
	}
	wantError(t, "put of an existing object", later.Put(t.Context(), object(5, 9), contentOf("again")), "refused op=RENAME")
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, want := range map[string]string{"orders+1+0000+0004.json": "first", "orders+1+0005+0009.json": "second"} {
		if got := m.entries["/my lake/topics/day=1/"+name]; got != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestWebHDFSFindsTheActiveNameNode(t *testing.T) {
	t.Parallel()
	down := serve(t, http.NotFoundHandler())
	standby := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		remoteException(w, http.StatusForbidden, "StandbyException", "in state standby")
	}))
	starting := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		remoteException(w, http.StatusForbidden, "RetriableException", "in startup mode")
	}))
	active := serve(t, newMockHDFS())
	inactive := down.Listener.Addr().String() + "," + standby.Listener.Addr().String()
	s := openWeb(t, inactive+","+starting.Listener.Addr().String()+","+active.Listener.Addr().String(), standby, starting, active)
	assert.NoError(t, s.Mark(t.Context(), "marks", "a"))
	wantMarks(t, s, "marks", "a")
	wantError(t, "claim without an active NameNode", openWeb(t, inactive, standby).Claim(t.Context(), orders), "in state standby")
}

func TestWebHDFSRefusals(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		query  string // Requests with this in their query get the answer.
		status int
		body   string
		want   string
	}{
		{"op=LISTSTATUS", http.StatusUnauthorized, "", "the credentials were refused"},
		{"op=LISTSTATUS", http.StatusOK, "<html>", "the response is not WebHDFS"},
		{"op=LISTSTATUS", http.StatusOK, "{}", "has no listing"},
		{"op=CREATE", http.StatusForbidden, `{"RemoteException":{"message":"Permission denied\n\tat a"}}`, "403 Forbidden Permission denied"},
		{"op=CREATE", http.StatusForbidden, `{"RemoteException":{"exception":"AccessControlException"}}`, "permission denied"},
		{"op=CREATE", http.StatusCreated, "", "expected a redirect to a DataNode"},
		{"namenoderpcaddress", http.StatusAccepted, "", "the DataNode answered with status 202"},
		{"op=RENAME", http.StatusOK, `{"boolean":false}`, "the NameNode refused op=RENAME"},
	} {
		m := newMockHDFS()
		server := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.Contains(r.URL.RawQuery, c.query) {
				m.ServeHTTP(w, r)
				return
			}
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		}))
		s := openWeb(t, server.Listener.Addr().String(), server)
		assert.NoError(t, s.Claim(t.Context(), orders))
		wantError(t, fmt.Sprintf("put with status %d for %s", c.status, c.query), s.Put(t.Context(), object(0, 4), contentOf("x")), c.want)
	}
}

func TestWebHDFSListsOnlyAroundTheOffset(t *testing.T) {
	t.Parallel()
	const dir, objects = "/my lake/topics/day=1", 9000
	for batches, most := range map[bool]int{true: objects / 3, false: objects + 2} {
		m := newMockHDFS()
		m.batches = batches
		server := serve(t, m)
		s := openWeb(t, server.Listener.Addr().String(), server)
		wantListing(t, s, "")
		m.mu.Lock()
		m.entries[dir], m.entries[dir+"/orders+0+8999+8999.json"], m.entries[dir+"/orders+2+9001+9001.json"] = "", "", ""
		for i := range objects {
			m.entries[fmt.Sprintf("%s/orders+1+%04d+%04[2]d.json", dir, i)] = ""
		}
		m.mu.Unlock()
		listing, err := s.List(t.Context(), orders, "day=1", objects-1)
		assert.NoError(t, err)
		m.mu.Lock()
		if got := offsetsOf(listing.Objects); !strings.HasSuffix(got, "8998..8998 8999..8999") || m.listed > most {
			t.Errorf("batches %t: …%s from %d names, want the last two objects from at most %d", batches, got[max(0, len(got)-40):], m.listed, most)
		}
		m.mu.Unlock()
	}
}
