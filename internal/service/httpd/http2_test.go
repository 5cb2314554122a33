// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/service"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
)

func TestUnreadBodiesDoNotStallTheirConnection(t *testing.T) {
	env := &service.Env{Cluster: onePassword{}, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()}
	s := assert.Must(Listen(env, Options{Default: "127.0.0.1:0", Unguarded: true, GRPC: true, BodyTimeout: time.Hour}))
	t.Cleanup(func() { _ = s.Close(t.Context()) })
	s.Serve(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/waits" {
			<-r.Context().Done()
		}
		_, _ = io.Copy(io.Discard, r.Body)
	}))

	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	connection := assert.Must(transport.NewClientConn(ctx, "http", s.urls[0].Host))
	post := func(path string, body io.Reader) error {
		response, err := connection.RoundTrip(assert.Must(http.NewRequestWithContext(ctx, http.MethodPost, s.URLs()[0]+path, body)))
		if err != nil {
			return err
		}
		return response.Body.Close()
	}

	large := make([]byte, 4<<20+seeds.Random(t).IntN(1<<20))
	assert.NoError(t, post("/", nil)) // Now the client has the server's settings.
	if got := connection.Available(); got < 100 {
		t.Errorf("a connection takes %d requests, want at least the 100 that clients assume", got)
	}
	for i := range unreadPerConnection / requestWindow {
		beginning, sender := io.Pipe()
		go func() {
			_ = beginning.CloseWithError(post("/waits", io.MultiReader(beginning, bytes.NewReader(large))))
		}()
		if _, err := sender.Write(large[:requestWindow]); err != nil {
			t.Fatalf("%d waiting requests have stalled the connection: %v", i, err)
		}
		assert.NoError(t, sender.Close())
	}
	assert.NoError(t, post("/", bytes.NewReader(large)))
}

func TestWaitingRequestsLeaveFewBytesUnread(t *testing.T) {
	poolMiB := 20 + seeds.Random(t).IntN(60)
	for name, c := range map[string]struct {
		protocol, connections int
		length                int64
		isRead                bool
		waiting               int
	}{
		"large bodies on one connection":   {protocol: 2, connections: 1, length: 2 * mib, waiting: 16},
		"bodies of unknown length":         {protocol: 2, connections: 1, length: -1, waiting: 16},
		"large bodies on many connections": {protocol: 2, connections: 100, length: 2 * mib, waiting: poolMiB},
		"small bodies":                     {protocol: 2, connections: 1, length: 100_000, waiting: 100},
		"bodies that have been read":       {protocol: 2, connections: 1, length: -1, isRead: true, waiting: 100},
		"HTTP/1":                           {protocol: 1, connections: 100, length: 2 * mib, waiting: 100},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := NewPool(budgetUsing(0), int64(poolMiB)*mib, 0)
			first, results := holding(t, p, 1, 100*mib), make(chan error, 100)
			for i := range cap(results) {
				r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader("body"))
				r.ProtoMajor, r.ContentLength = c.protocol, c.length
				r.RemoteAddr = fmt.Sprint("127.0.0.1:", i%c.connections)
				_, r = Paced(httptest.NewRecorder(), r)
				if c.isRead {
					assert.Must(io.ReadAll(r.Body))
				}
				go func() {
					h := p.Open(r, networkNumber(1), mib)
					defer h.Release()
					results <- h.Resize(mib)
				}()
			}
			synctest.Wait()

			first.Release()
			served := 0
			for range cap(results) {
				if <-results == nil {
					served++
				}
			}
			assert.Equal(t, name+": requests that were served after a wait", served, c.waiting)
		})
	}
}

func TestBodiesThatNobodyReadsAreClosed(t *testing.T) {
	for method, want := range map[string]error{http.MethodGet: io.ErrClosedPipe, http.MethodPost: io.EOF} {
		body, sender := io.Pipe()
		assert.NoError(t, sender.Close())
		r := httptest.NewRequest(method, "/", body)
		r.ProtoMajor = 2

		discardUnread(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			_, err := body.Read(nil)
			assert.Equal(t, "a read in the handler of "+method, err, want)
		})).ServeHTTP(httptest.NewRecorder(), r)
		_, err := body.Read(nil)
		assert.Equal(t, "a read after the handler of "+method, err, io.ErrClosedPipe)
	}
}
