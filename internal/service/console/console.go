// SPDX-License-Identifier: Apache-2.0

// Package console is the web console's server: a table of routes, sessions, and live views. It is a client
// of the Kafka protocol, and acts as the person who uses it. See docs/architecture/console.md.
//
// Each area of the console, such as topics, has its routes in files of its own, its screens in
// web/src/screens, generated types in web/src/types, and its route table in testdata/routes.
package console

import (
	"context"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/service"
	"gregor/internal/service/console/source"
)

// Options are what the program gives to every console that it starts.
type Options struct {
	// InternalRecordJSON converts the records of the coordinators' topics, and returns nil for any other record.
	// Without it, these records are shown as bytes.
	InternalRecordJSON func(*kgo.Record) (key, value []byte)
}

// Console serves one cluster. It holds no connection and no goroutine until a page is opened.
type Console struct {
	env      *service.Env
	options  Options
	settings settings
	clusters []string // the names of all consoles of this process, if there are several
	// certificate returns the credentials of a client certificate; nil without TLS.
	certificate func(*http.Request) (service.Credentials, bool)

	source   *source.Source
	clients  clients
	results  results
	failures loginFailures
	mover    mover
	streams  atomic.Int32
	state    sync.Map // see stateOf

	life context.Context
	end  context.CancelFunc
}

// New returns a console for the cluster of env. Its handler expects paths without a prefix.
func New(env *service.Env, options Options) (*Console, error) {
	s, err := readSettings(env)
	if err != nil {
		return nil, err
	}
	own, err := env.ClientOptions(env.Self())
	if err != nil {
		return nil, err
	}
	local, _ := env.Node.(source.Local)
	c := &Console{env: env, options: options, settings: s, source: source.New(own, local, s.tolerance)}
	c.life, c.end = context.WithCancel(context.Background())
	return c, nil
}

// Close ends the requests in progress and closes all connections.
func (c *Console) Close() {
	c.end()
	c.mover.wait()
	c.source.Close()
	c.clients.close()
}

// stateOf returns the console's one value of a type, in which an area keeps what its requests share.
func stateOf[T any](c *Console) *T {
	state, _ := c.state.LoadOrStore(reflect.TypeFor[T](), new(T))
	return state.(*T)
}

const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; " +
	"connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'"

func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	call := &call{Console: c, ctx: ctx, w: w, r: r}
	defer call.release()

	var err error
	name, isAPI := strings.CutPrefix(r.URL.Path, "/api/")
	switch {
	case r.TLS == nil && !c.settings.hosts.Allows(r.Host): // with TLS the browser has checked the name
		err = fail(http.StatusMisdirectedRequest, "This server is not known as %.100q. Add the name to gregor.console.hosts.", r.Host)
	case c.life.Err() != nil:
		err = fail(http.StatusServiceUnavailable, "The console's server is stopping.")
	case isAPI:
		err = call.serveRoute(name)
	case strings.HasPrefix(name, "/oidc/") && c.settings.issuer != "":
		call.serveOIDC()
	default:
		if name == "/" && call.readSession() {
			c.source.Prepare()
		}
		serveFile(w, r)
	}
	if err != nil {
		call.writeFailure(err)
	}
}
