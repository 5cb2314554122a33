// SPDX-License-Identifier: Apache-2.0

package run

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"gregor/internal/base/descriptors"
	"gregor/internal/protocol/accept"
	"gregor/streams/internal/member"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/query"
	"gregor/streams/internal/status"
)

// Handler serves the status, the metrics and the topology.
func (in *Instance) Handler() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(in.Status())
	})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		_, _ = io.WriteString(w, status.Metrics(in.Status()))
	})
	mux.HandleFunc("GET /topology", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, in.program.Describe())
	})
	return mux
}

// ServeLookups makes h answer the console's queries for the keys of a store.
func (in *Instance) ServeLookups(s *plan.Store, h http.Handler) {
	in.local.AddLookup(s.Name, s.Changelog, h)
}

// serveState tells the console the status, and the stores that it can query.
func (in *Instance) serveState(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(struct {
		status.Instance
		Stores map[string]string `json:"stores"`
	}{in.Status(), in.local.Lookups()})
}

// restrictsQueries keeps the listener from giving away, as state, the records that the brokers protect.
func (in *Instance) restrictsQueries() bool { return in.cluster.LogsIn && !in.config.OpenQueries }

// routes adds the queries of other instances and of the console to Handler.
func (in *Instance) routes() http.Handler {
	mux, path := in.Handler(), query.Path(in.program.App)
	mux.HandleFunc("GET "+path, in.serveState)
	queries := map[string]http.HandlerFunc{"POST " + path: in.local.ServeHTTP, "GET " + path + "/{store}": in.local.ServeLookup}
	for pattern, h := range queries {
		if in.restrictsQueries() {
			h = query.Restrict(h, in.config.TLS).ServeHTTP
		}
		mux.Handle(pattern, h)
	}
	return mux
}

// listen serves the routes at Config.Listen.
func (in *Instance) listen(ctx context.Context) error {
	c := &in.config
	if c.Listen == "" {
		return nil
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", c.Listen)
	if err != nil {
		return fmt.Errorf("cannot use Config.Listen: %w", err)
	}
	c.Advertise = cmp.Or(c.Advertise, l.Addr().String())
	if _, _, err := member.SplitEndpoint(c.Advertise); err != nil {
		return errors.Join(err, l.Close())
	}
	l = accept.Within(l, descriptors.Limit.Clients, c.Log)
	if c.TLS != nil {
		l = tls.NewListener(l, c.TLS)
	}
	asksForCertificates := c.TLS != nil && (c.TLS.ClientAuth != tls.NoClientCert || c.TLS.GetConfigForClient != nil)
	if in.restrictsQueries() && !asksForCertificates && !l.Addr().(*net.TCPAddr).IP.IsLoopback() {
		c.Log.Warn("queries from other machines are refused", "reason", query.ErrRefused)
	}
	server := &http.Server{
		Handler: in.routes(), ReadTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute,
		ErrorLog: slog.NewLogLogger(c.Log.Handler(), slog.LevelWarn),
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			c.Log.Error("cannot answer the queries of other instances", "error", err)
		}
	}()
	in.closers = append(in.closers, func() {
		_ = server.Close() // Nothing depends on it.
		<-done
	})
	return nil
}
