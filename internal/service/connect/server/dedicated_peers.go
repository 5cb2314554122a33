// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/base/release"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/httpd"
)

// noAddress begins what a process without a listener advertises. Java's advertise just this word.
const noAddress = "NOTUSED"

// peers is how the dedicated processes of a group reach each other (KIP-710): by Connect's requests between workers,
// below /SOURCE/TARGET.
type peers struct {
	server  *httpd.Server // It is nil without a listener.
	metrics prometheus.Registerer
	flows   map[string]http.Handler // The key is the prefix of the flow's paths. It is complete before the server serves.
}

func (d Dedicated) listen(workers []*flowWorker) (p *peers, err error) {
	env := *workers[0].env
	env.Settings, env.Log = d.Listener, d.Log
	p = &peers{metrics: env.Metrics, flows: map[string]http.Handler{}}
	if d.Listener == nil {
		return p, nil
	}
	for _, w := range workers {
		if w.settings.String("connect.protocol") != plan.Sessioned {
			return nil, fmt.Errorf("%s: only signed requests are served; set %s.connect.protocol=sessioned", w.name(), w.Target)
		}
	}
	isPublic := func(r *http.Request) bool {
		handler, _ := p.route(r)
		return handler != nil
	}
	if p.server, err = httpd.Listen(&env, httpd.Options{Default: DefaultURL, Public: isPublic}); err != nil {
		return nil, err
	}
	d.Log.Info("listening for other MirrorMaker processes", "url", p.server.Advertised())
	return p, nil
}

func (f Flow) path() string { return "/" + url.PathEscape(f.Source) + "/" + url.PathEscape(f.Target) }

// route returns the handler of a request's flow, and the request as that expects it. The handler is nil for all but
// health probes and signed requests, so nobody can read or change a connector.
func (p *peers) route(r *http.Request) (http.Handler, *http.Request) {
	for prefix, handler := range p.flows {
		path, found := strings.CutPrefix(r.URL.EscapedPath(), prefix+"/")
		unescaped, err := url.PathUnescape(path)
		if !found || err != nil {
			continue
		}
		inner := r.Clone(r.Context())
		inner.URL.Path, inner.URL.RawPath = "/"+unescaped, "/"+path
		inner.URL.RawQuery = "forward=false" // The sender repeats its request when it knows the new leader.
		if rest.IsPublic(inner) {
			return handler, inner
		}
	}
	return nil, nil
}

func (p *peers) serve(workers []*flowWorker, version string) {
	if p.server == nil {
		return
	}
	for _, w := range workers {
		api := &rest.API{Herder: w.herder, Env: w.env, Server: p.server, Version: version}
		p.flows[w.path()] = w.unhealthyIfInvalid(api.Handler(true, false))
	}
	p.server.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler, inner := p.route(r)
		if handler == nil {
			httpd.WriteError(w, http.StatusNotFound, "MirrorMaker serves only /metrics, /SOURCE/TARGET/health and its other processes")
			return
		}
		handler.ServeHTTP(w, inner)
	}))
}

func (p *peers) close() {
	if p.server != nil {
		ctx, cancel := context.WithTimeout(context.Background(), requestGrace)
		defer cancel()
		_ = p.server.Close(ctx) // The workers have stopped, so no request matters any more.
	}
}

// flowLeader implements herder.LeaderClient.
type flowLeader struct {
	client rest.LeaderClient // Its HTTP is nil without a listener.
	path   string
}

func (p *peers) leaderClient(w *flowWorker) flowLeader {
	algorithm := w.settings.String("inter.worker.signature.algorithm")
	l := flowLeader{client: rest.LeaderClient{Algorithm: algorithm, Version: release.Version}, path: w.path()}
	if p.server != nil {
		l.client.HTTP = p.server.Client()
	}
	return l
}

func (l flowLeader) address(leader string) (string, error) {
	if l.client.HTTP == nil || strings.HasPrefix(leader, noAddress) {
		return "", errors.New("another MirrorMaker process leads this flow and cannot be reached; " +
			"set dedicated.mode.enable.internal.rest=true and listeners for all of them")
	}
	return strings.TrimSuffix(leader, "/") + l.path, nil
}

func (l flowLeader) PutTasks(ctx context.Context, leader string, key store.SessionKey, connector string, tasks []map[string]string) error {
	address, err := l.address(leader)
	if err != nil {
		return err
	}
	return l.client.PutTasks(ctx, address, key, connector, tasks)
}

func (l flowLeader) Fence(ctx context.Context, leader string, key store.SessionKey, connector string) error {
	address, err := l.address(leader)
	if err != nil {
		return err
	}
	return l.client.Fence(ctx, address, key, connector)
}

func (l flowLeader) Release(ctx context.Context, worker string) string {
	address, err := l.address(worker)
	if err != nil {
		return ""
	}
	return l.client.Release(ctx, address)
}
