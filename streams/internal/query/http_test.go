// SPDX-License-Identifier: Apache-2.0

package query

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gregor/streams/internal/store"
)

// ask returns the entries, at most limit, that a server with the handler gives over TLS.
func ask(t *testing.T, h http.Handler, q Request, limit int) (string, error) {
	mux := http.NewServeMux()
	mux.Handle("POST /v1/state/app", h)
	server := httptest.NewTLSServer(mux)
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	remote := NewRemote("app", &tls.Config{RootCAs: roots})
	defer remote.Close()
	var entries []string
	err := remote.Read(t.Context(), server.Listener.Addr().String(), q, func(e store.Entry) bool {
		entries = append(entries, fmt.Sprintf("%s=%s@%d", e.Key, e.Value, e.Time))
		return len(entries) < limit
	})
	return strings.Join(entries, " "), err
}

func TestRemoteRead(t *testing.T) {
	t.Parallel()
	var l Local
	offerEntries(&l, 3, 1, false)
	for _, c := range []struct {
		name  string
		q     Request
		limit int
		want  string
		err   error
	}{
		{"all", Request{Store: "counts"}, 9, "000=v@0 001=v@1 002=v@2", nil},
		{"stopped early", Request{Store: "counts"}, 2, "000=v@0 001=v@1", nil},
		{"one key", Request{Store: "counts", Key: []byte("001")}, 9, "001=v@1", nil},
		{"missing key", Request{Store: "counts", Key: []byte("x")}, 9, "", nil},
		{"empty key", Request{Store: "counts", Key: []byte{}}, 9, "", nil},
		{"other partition", Request{Store: "counts", Partition: 1}, 9, "", ErrUnavailable},
		{"other store", Request{Store: "sums"}, 9, "", ErrUnavailable},
	} {
		if got, err := ask(t, &l, c.q, c.limit); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %q (%v), want %q (%v)", c.name, got, err, c.want, c.err)
		}
	}
}

func TestIncompleteAnswerIsAnError(t *testing.T) {
	t.Parallel()
	const entry = `{"Entry":{"Key":"YQ==","Value":"Yg==","Time":1}}` + "\n"
	for _, c := range []struct {
		name       string
		status     int
		body, want string
	}{
		{"empty", http.StatusOK, "", "EOF"},
		{"cut off after a line", http.StatusOK, entry, "EOF"},
		{"cut off within a line", http.StatusOK, entry + entry[:20], "unexpected EOF"},
		{"error after an entry", http.StatusOK, entry + `{"Error":"disk failed"}`, "disk failed"},
		{"not JSON", http.StatusOK, "<html>", "invalid character"},
		{"refused", http.StatusServiceUnavailable, "{}", "503 Service Unavailable"},
	} {
		_, err := ask(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		}), Request{}, 9)
		if !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %v with %q", c.name, err, ErrUnavailable, c.want)
		}
	}
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	for name, body := range map[string]string{
		"empty":      "",
		"wrong type": `{"Partition":"one"}`,
		"too large":  `{"Store":"` + strings.Repeat("s", maxRequestBytes) + `"}`,
	} {
		w := httptest.NewRecorder()
		new(Local).ServeHTTP(w, httptest.NewRequest(http.MethodPost, Path("app"), strings.NewReader(body)))
		if w.Code != http.StatusBadRequest {
			t.Errorf("%s: status %d, want 400", name, w.Code)
		}
	}
}

func TestLookups(t *testing.T) {
	t.Parallel()
	var l Local
	l.AddLookup("counts", "counts-changelog", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.PathValue("key"))
	}))
	if got, want := l.Lookups(), map[string]string{"counts": "counts-changelog"}; !maps.Equal(got, want) {
		t.Errorf("lookups %v, want %v", got, want)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/{store}", l.ServeLookup)
	const refusal = "400 name a store of the application, and a key\n"
	for target, want := range map[string]string{"/counts?key=a%2Fb": "200 a/b", "/counts": refusal, "/sums?key=a": refusal} {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
		if got := fmt.Sprint(w.Code, " ", w.Body); got != want {
			t.Errorf("%s: %q, want %q", target, got, want)
		}
	}
}

// A view repeats a query for as long as the error is ErrUnavailable.
func TestARefusalIsFinal(t *testing.T) {
	t.Parallel()
	fromElsewhere := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = "192.0.2.2:4000"
		Restrict(&Local{}, &tls.Config{}).ServeHTTP(w, r)
	})
	if _, err := ask(t, fromElsewhere, Request{Store: "counts"}, 9); !errors.Is(err, ErrRefused) || errors.Is(err, ErrUnavailable) {
		t.Errorf("got %v, want only ErrRefused", err)
	}
}
