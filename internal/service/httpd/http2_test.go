// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"testing"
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
	for i := range connection.Available() - 1 {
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
