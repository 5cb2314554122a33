// SPDX-License-Identifier: Apache-2.0

package query

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"gregor/streams/internal/store"
)

const (
	maxRequestBytes = 2 << 20
	dialTimeout     = 2 * time.Second
	answerTimeout   = 5 * time.Second
	idleConnections = 32
)

// Path is where the instances of an application post a Request as JSON.
func Path(app string) string { return "/v1/state/" + app }

// line is a line of a response. The last one has no entry.
type line struct {
	Entry *store.Entry `json:",omitempty"`
	Error string       `json:",omitempty"`
}

// ServeHTTP answers the request of another instance. It never forwards one.
func (l *Local) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q Request
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/jsonl")
	out, last := json.NewEncoder(w), line{}
	if err := l.Read(q, func(e store.Entry) bool { return out.Encode(line{Entry: &e}) == nil }); err != nil {
		last.Error = err.Error()
	}
	_ = out.Encode(last) // The client notices its absence.
}

// lookup answers for the keys of a store with its own types.
type lookup struct {
	changelog string
	handler   http.Handler
}

// AddLookup adds the handler of a store. It gets the path value "key".
func (l *Local) AddLookup(store, changelog string, h http.Handler) {
	l.lookups.Store(store, lookup{changelog, h})
}

// Lookups returns the changelog of each store that has a handler.
func (l *Local) Lookups() map[string]string {
	changelogs := map[string]string{}
	for name, found := range l.lookups.Range {
		changelogs[name.(string)] = found.(lookup).changelog
	}
	return changelogs
}

// ServeLookup answers for the path value "store" and the parameter "key".
func (l *Local) ServeLookup(w http.ResponseWriter, r *http.Request) {
	found, ok := l.lookups.Load(r.PathValue("store"))
	r.SetPathValue("key", r.URL.Query().Get("key"))
	if !ok || r.PathValue("key") == "" {
		http.Error(w, "name a store of the application, and a key", http.StatusBadRequest)
		return
	}
	found.(lookup).handler.ServeHTTP(w, r)
}

// Remote asks other instances. It is safe for concurrent use.
type Remote struct {
	scheme, path string
	transport    *http.Transport
}

// NewRemote returns a client for the instances of an application. config may be nil.
func NewRemote(app string, config *tls.Config) *Remote {
	r := &Remote{"http://", Path(app), &http.Transport{
		DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, TLSClientConfig: config.Clone(), TLSHandshakeTimeout: answerTimeout,
		ResponseHeaderTimeout: answerTimeout, MaxIdleConnsPerHost: idleConnections, IdleConnTimeout: time.Minute,
	}}
	if config != nil {
		r.scheme = "https://"
	}
	return r
}

// Close closes idle connections.
func (r *Remote) Close() { r.transport.CloseIdleConnections() }

// Read is Local.Read at an endpoint.
func (r *Remote) Read(ctx context.Context, endpoint string, q Request, yield func(store.Entry) bool) error {
	err := r.read(ctx, endpoint, q, yield)
	if errors.Is(err, ErrRefused) {
		return fmt.Errorf("the instance at %s refuses the query: %w", endpoint, err)
	}
	if err != nil {
		return fmt.Errorf("%w at %s: %w", ErrUnavailable, endpoint, err)
	}
	return nil
}

func (r *Remote) read(ctx context.Context, endpoint string, q Request, yield func(store.Entry) bool) error {
	body, err := json.Marshal(q)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.scheme+endpoint+r.path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := r.transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode == http.StatusForbidden {
		return ErrRefused
	}
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	for in := json.NewDecoder(resp.Body); ; {
		var l line
		switch err := in.Decode(&l); {
		case err != nil:
			return err
		case l.Error != "":
			return errors.New(l.Error)
		case l.Entry == nil:
			_, err := io.Copy(io.Discard, resp.Body) // Reading to the end lets the connection be reused.
			return err
		case !yield(*l.Entry):
			return nil
		}
	}
}
