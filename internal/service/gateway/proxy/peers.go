// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"gregor/internal/client/jsonapi"
	"gregor/internal/service"
	"gregor/internal/service/httpd"
)

const (
	peersSetting = "gregor.gateway.peers"
	// hopHeader marks a forwarded request, which is not forwarded again.
	hopHeader     = "Gregor-Gateway-Hop"
	searchTimeout = 5 * time.Second
	maxLocations  = 10_000
)

// peers are the other gateways: those beside the cluster's brokers, and those in peersSetting. A request
// never decides where it is forwarded to, because its credentials go with it.
//
// Concurrency: mu guards locations.
type peers struct {
	env    *service.Env
	client *http.Client

	mu        sync.Mutex
	locations map[instanceKey]*url.URL
}

func newPeers(env *service.Env, server *httpd.Server) (*peers, error) {
	for _, peer := range env.Settings.List(peersSetting) {
		if u, err := url.Parse(peer); err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
			return nil, fmt.Errorf("%s: %q is not http://HOST:PORT or https://HOST:PORT", peersSetting, peer)
		}
	}
	if env.Node != nil {
		env.Node.Advertise(env.Name, server.Advertised())
	}
	return &peers{env: env, client: server.Client(), locations: map[instanceKey]*url.URL{}}, nil
}

func (p *peers) urls(ctx context.Context) []string {
	listed := p.env.Settings.List(peersSetting)
	if p.env.Node == nil {
		return listed
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	return slices.Concat(listed, p.env.Node.Advertised(ctx, p.env.Name))
}

// search asks all peers at once for an instance; nil if none has it.
func (p *peers) search(ctx context.Context, key instanceKey) *url.URL {
	urls := p.urls(ctx)
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	answers := make(chan *url.URL, len(urls))
	for _, peer := range urls {
		go func() { answers <- p.probe(ctx, peer, key) }()
	}
	for range urls {
		if found := <-answers; found != nil {
			return found
		}
	}
	return nil
}

func (p *peers) probe(ctx context.Context, peer string, key instanceKey) *url.URL {
	u, err := url.Parse(peer)
	if err != nil {
		return nil
	}
	resp, err := p.send(ctx, u, jsonapi.Request{Method: http.MethodHead, URL: key.path()})
	if err != nil {
		return nil
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusNoContent {
		return nil
	}
	return u
}

// send takes a URL without scheme and host. It passes on only the headers that choose a format; the
// client adds the identity.
func (p *peers) send(ctx context.Context, peer *url.URL, r jsonapi.Request) (*http.Response, error) {
	r.URL = peer.Scheme + "://" + peer.Host + r.URL
	r.Header = http.Header{hopHeader: {"1"}, "Accept": r.Header["Accept"], "Content-Type": r.Header["Content-Type"]}
	return jsonapi.Open(ctx, p.client, r)
}

// locate checks the last known place of an instance, before it searches.
func (p *peers) locate(ctx context.Context, key instanceKey) *url.URL {
	p.mu.Lock()
	peer := p.locations[key]
	p.mu.Unlock()
	checking, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	if peer != nil && p.probe(checking, peer.String(), key) != nil {
		return peer
	}
	peer = p.search(ctx, key)
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.locations) >= maxLocations {
		clear(p.locations)
	}
	delete(p.locations, key)
	if peer != nil {
		p.locations[key] = peer
	}
	return peer
}

// forward has written the response if it returns nil.
func (p *peers) forward(c *call) error {
	if c.r.Header.Get(hopHeader) != "" {
		return errNoInstance
	}
	body, err := io.ReadAll(c.r.Body)
	if err != nil {
		return httpd.BodyError(err)
	}
	peer := p.locate(c.ctx, c.instanceKey())
	if peer == nil {
		return errNoInstance
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), 2*requestTimeout)
	defer cancel()
	resp, err := p.send(ctx, peer, jsonapi.Request{Method: c.r.Method, URL: c.r.URL.RequestURI(), Header: c.r.Header, Body: body})
	if err != nil {
		return fmt.Errorf("the gateway that has this consumer instance does not answer: %w", err)
	}
	defer resp.Body.Close()
	for _, name := range []string{"Content-Type", "Cache-Control"} {
		c.w.Header()[name] = resp.Header[name]
	}
	c.w.WriteHeader(resp.StatusCode)
	if _, err := io.Copy(c.w, resp.Body); err != nil {
		panic(http.ErrAbortHandler) // The client must not take a part for the whole.
	}
	return nil
}
