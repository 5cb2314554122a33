//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"bytes"
	"context"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// fault is what happens to one request.
type fault string

const (
	noFault     fault = ""
	lostRequest fault = "lost request"
	lostAnswer  fault = "lost answer"
	falseError  fault = "error after success"
	// repeated sends the request twice, as a proxy may, so that a commit conflicts with itself.
	repeated fault = "repeated request"
	// late breaks the connection, and delivers the request when its sender has moved on.
	late fault = "late request"
)

var allFaults = []fault{lostRequest, lostAnswer, falseError, repeated, late}

// faults is a proxy in front of a server of the test. Its zero value passes everything on.
type faults struct {
	mu sync.Mutex
	// random is nil while there are no faults.
	random *rand.Rand
	// commits counts the faults that have hit commits.
	commits map[fault]int
	turn    int

	lateRequests sync.WaitGroup
}

func (f *faults) begin(seed uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.random, f.commits = rand.New(rand.NewPCG(seed, 2)), map[fault]int{}
}

// end returns when the late requests have arrived.
func (f *faults) end() {
	f.mu.Lock()
	f.random = nil
	f.mu.Unlock()
	f.lateRequests.Wait()
}

func (f *faults) ofCommits() map[fault]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.commits)
}

// choose hits a third of the commits, with each fault in turn, and a few of the other requests.
func (f *faults) choose(r *http.Request) fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	isToCatalog := r.Method == http.MethodPost && strings.Contains(r.URL.Path, "/tables/")
	isCommit := isToCatalog || (r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".metadata.json"))

	chosen := noFault
	switch {
	case f.random == nil:
	case isCommit && f.random.IntN(3) == 0:
		chosen = allFaults[f.turn%len(allFaults)]
		f.turn++
		f.commits[chosen]++
	case !isCommit && f.random.IntN(40) == 0:
		chosen = allFaults[f.random.IntN(len(allFaults))]
	}
	if chosen == late {
		f.lateRequests.Add(1)
	}
	return chosen
}

// before returns the URL of the proxy for a server. Requests keep their Host, which their signatures cover.
func (f *faults) before(t *testing.T, server string) string {
	transport := &http.Transport{DisableCompression: true}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		forward := func() (*http.Response, error) {
			out := r.Clone(context.Background())
			out.RequestURI, out.URL.Scheme, out.URL.Host = "", "http", server
			out.Body = http.NoBody
			if len(body) > 0 {
				out.Body = io.NopCloser(bytes.NewReader(body))
			}
			return transport.RoundTrip(out)
		}
		f.serve(w, f.choose(r), forward)
	}))

	t.Cleanup(func() {
		f.end()
		proxy.Close()
		transport.CloseIdleConnections()
	})
	return proxy.URL
}

func (f *faults) serve(w http.ResponseWriter, chosen fault, forward func() (*http.Response, error)) {
	forwardUnheard := func() {
		if response, err := forward(); err == nil {
			io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
	}

	switch chosen {
	case lostRequest:
		panic(http.ErrAbortHandler)
	case lostAnswer:
		forwardUnheard()
		panic(http.ErrAbortHandler)
	case falseError:
		forwardUnheard()
		w.WriteHeader(http.StatusGatewayTimeout)
		return
	case late:
		time.AfterFunc(700*time.Millisecond, func() {
			defer f.lateRequests.Done()
			forwardUnheard()
		})
		panic(http.ErrAbortHandler)
	case repeated:
		forwardUnheard()
	}

	response, err := forward()
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	defer response.Body.Close()
	maps.Copy(w.Header(), response.Header)
	w.WriteHeader(response.StatusCode)
	io.Copy(w, response.Body)
}
