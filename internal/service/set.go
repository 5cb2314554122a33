// SPDX-License-Identifier: Apache-2.0

package service

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"
)

// Set has the services in the process of a broker.
//
// One goroutine calls Start for each service and then Stop. Only the maps are shared: the services read them
// in Sibling, also while later ones start. Each service that can fail has a goroutine that ends with Stop.
type Set struct {
	node     Node
	log      *slog.Logger
	running  []*Running
	handlers sync.Map // name to http.Handler
	urls     sync.Map // name to the first URL
	failed   chan error
	stopping context.Context
	stop     context.CancelFunc
}

// NewSet returns an empty set for a started node. log may be nil.
func NewSet(n Node, log *slog.Logger) *Set {
	s := &Set{node: n, log: cmp.Or(log, slog.New(slog.DiscardHandler)), failed: make(chan error)}
	s.stopping, s.stop = context.WithCancel(context.Background())
	return s
}

// Env returns the environment of a service.
func (s *Set) Env(name string) *Env {
	return &Env{
		Cluster: &ownCluster{node: s.node, clientID: "gregor-" + name},
		Name:    name, Settings: s.node.Settings().Service(name), Log: s.log.With("service", name),
		Metrics: s.node.Metrics(), Node: s.node, set: s,
	}
}

// Start starts a service. The result is nil if it is switched off.
func (s *Set) Start(ctx context.Context, name string, start Start) (*Running, error) {
	r, err := start(ctx, s.Env(name))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if r == nil {
		return nil, nil
	}
	s.running = append(s.running, r)
	if r.Handler != nil {
		s.handlers.Store(name, r.Handler)
	}
	if len(r.URLs) > 0 {
		s.urls.Store(name, r.URLs[0])
	}
	if r.Failed != nil {
		go s.watch(name, r.Failed)
	}
	return r, nil
}

// SiblingURL returns where another service of this process listens, or "" if it does not run.
func (e *Env) SiblingURL(name string) string {
	if e.set == nil {
		return ""
	}
	stored, _ := e.set.urls.Load(name)
	url, _ := stored.(string)
	return url
}

func (s *Set) watch(name string, failed <-chan error) {
	select {
	case err := <-failed:
		select {
		case s.failed <- fmt.Errorf("%s: %w", name, err):
		case <-s.stopping.Done():
		}
	case <-s.stopping.Done():
	}
}

// Failed delivers the reason why a service cannot continue.
func (s *Set) Failed() <-chan error { return s.failed }

// Stop stops the services, the last one first. It must be called before the node stops.
func (s *Set) Stop(ctx context.Context) error {
	s.stop()
	var errs []error
	for _, r := range slices.Backward(s.running) {
		errs = append(errs, r.Stop(ctx))
	}
	s.running = nil
	return errors.Join(errs...)
}

// Sibling returns a client that calls another service of this process in memory, as p. ok is false if that
// service has not been started.
func (e *Env) Sibling(name string, p Identity) (url string, client *http.Client, ok bool) {
	if e.set == nil {
		return "", nil, false
	}
	h, ok := e.set.handlers.Load(name)
	if !ok {
		return "", nil, false
	}
	return "http://" + name + ".localhost", &http.Client{Transport: &inMemory{h.(http.Handler), p}}, true
}

// inMemory is an http.RoundTripper that calls a handler. It does not stream responses.
type inMemory struct {
	handler  http.Handler
	identity Identity
}

func (m *inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	in := r.Clone(WithIdentity(r.Context(), m.identity))
	in.RequestURI, in.RemoteAddr = r.URL.RequestURI(), "127.0.0.1:0"
	in.URL.Scheme, in.URL.Host = "", ""
	if in.Body == nil {
		in.Body = http.NoBody
	}
	defer in.Body.Close()
	w := &bufferedResponse{header: http.Header{}}
	m.handler.ServeHTTP(w, in)
	w.WriteHeader(http.StatusOK)
	return &http.Response{
		StatusCode: w.status, Status: fmt.Sprint(w.status, " ", http.StatusText(w.status)), ProtoMajor: 1, ProtoMinor: 1,
		Header: w.header, Body: io.NopCloser(&w.Buffer), ContentLength: int64(w.Len()), Request: r,
	}, nil
}

type bufferedResponse struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *bufferedResponse) Header() http.Header    { return w.header }
func (w *bufferedResponse) WriteHeader(status int) { w.status = cmp.Or(w.status, status) }
