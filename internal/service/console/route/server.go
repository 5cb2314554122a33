// SPDX-License-Identifier: Apache-2.0

// Package route is what all areas of the console stand on: the table of routes, logins and sessions, calls in the name of
// an identity, plans, and live views. It knows no screen. See docs/architecture/console.md.
package route

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"gregor/internal/client/observe"
	"gregor/internal/service"
	"gregor/internal/service/console/view"
	"gregor/internal/service/httpd"
)

// Config has the settings of a Server, which the caller has checked.
type Config struct {
	Name  string
	Hosts httpd.Hosts
	// Page serves every path that is not a route. Build identifies the page that fits the routes.
	Page  http.Handler
	Build func() string

	ChangesNever bool
	Export       bool
	Tolerance    time.Duration
	MetricsURL   string

	Cookie string // the name of the session's cookie
	Key    []byte // signs cookies; nil: the node does
	OIDC   OIDC
}

// Server serves the routes of some areas for one cluster. It holds no connection and no goroutine until a page is opened.
//
// The exported fields may be set only before the first request. Close ends every call, and no call succeeds afterwards.
type Server struct {
	// Clusters has the names of all consoles of this process, if there are several.
	Clusters []string
	// Certificate returns the credentials of a client certificate. It is nil without TLS.
	Certificate func(*http.Request) (service.Credentials, bool)

	env    *service.Env
	config Config
	areas  []Area
	routes map[string]Route

	source   *observe.Source
	sessions sessions
	clients  clients
	results  results
	failures loginFailures
	streams  atomic.Int32

	life context.Context
	end  context.CancelFunc
}

// NewServer returns a server for the cluster of env. It expects paths without a prefix.
func NewServer(env *service.Env, config Config, areas []Area) (*Server, error) {
	routes := map[string]Route{}
	for _, a := range areas {
		for _, r := range a.Routes {
			if _, taken := routes[r.Name]; taken {
				return nil, fmt.Errorf("the area %s has a second route %s", a.Name, r.Name)
			}
			routes[r.Name] = r
		}
	}
	own, err := env.ClientOptions(env.Self())
	if err != nil {
		return nil, err
	}
	s := &Server{
		env: env, config: config, areas: areas, routes: routes,
		source:   observe.New(own, localMetadata(env), config.Tolerance),
		sessions: sessions{env: env, cookie: config.Cookie, key: config.Key, logouts: metadataLogouts{env}},
	}
	s.life, s.end = context.WithCancel(context.Background())
	return s, nil
}

// Close ends the requests in progress and closes all connections.
func (s *Server) Close() {
	s.end()
	for _, a := range s.areas {
		if a.Wait != nil {
			a.Wait()
		}
	}
	s.source.Close()
	s.clients.close()
}

// Refresh takes a new snapshot and forgets all kept results, so that the next call sees the cluster as it is now.
func (s *Server) Refresh(ctx context.Context) error {
	_, err := s.source.Refresh(ctx)
	s.results.forget()
	return err
}

// LoginRequired tells whether callers log in. Those of a standalone console never do.
func LoginRequired(env *service.Env) bool { return env.Node != nil && env.LoginRequired() }

const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; " +
	"connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'"

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")

	w, r, release := httpd.Metered(w, r)
	defer release()
	ctx, cancel := context.WithCancel(service.WithUnauditedReads(r.Context()))
	defer cancel()
	stop := context.AfterFunc(s.life, cancel)
	defer stop()
	c := &Call{Ctx: ctx, Env: s.env, server: s, w: w, r: r}
	defer c.release()
	if err := s.serve(c); err != nil {
		c.Explain(err).Write(c.w)
	}
}

func (s *Server) serve(c *Call) error {
	// With TLS the browser has checked the name of the host.
	if c.r.TLS == nil && !s.config.Hosts.Allows(c.r.Host) {
		return Fail(http.StatusMisdirectedRequest, "This server is not known as %.100q. Add the name to gregor.console.hosts.", c.r.Host)
	}
	if s.life.Err() != nil {
		return Fail(http.StatusServiceUnavailable, "The console's server is stopping.")
	}
	path := c.r.URL.Path
	if name, isRoute := strings.CutPrefix(path, "/api/"); isRoute {
		return s.serveRoute(c, name)
	}
	if strings.HasPrefix(path, "/oidc/") && s.config.OIDC.Issuer != "" {
		s.config.OIDC.serve(c)
		return nil
	}
	if path == "/" && s.sessions.identify(c) {
		s.source.Prepare()
	}
	s.config.Page.ServeHTTP(c.w, c.r)
	return nil
}

// checkRequest refuses what this server's page would not have sent.
func (s *Server) checkRequest(w http.ResponseWriter, r *http.Request) error {
	switch build := r.Header.Get("Gregor-Build"); {
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		return Fail(http.StatusMethodNotAllowed, "The console's routes take only POST.")
	case new(http.CrossOriginProtection).Check(r) != nil:
		return Fail(http.StatusForbidden, "Pages of other sites may not call the console.")
	case httpd.MediaType(r) != "application/json":
		return Fail(http.StatusUnsupportedMediaType, "The body must be application/json.")
	case build != "" && build != s.config.Build():
		return Fail(http.StatusPreconditionFailed, "The server has another version than this page. Reload the page.")
	}
	return nil
}

func (s *Server) serveRoute(c *Call, name string) error {
	if err := s.checkRequest(c.w, c.r); err != nil {
		return err
	}
	r, ok := s.routes[name]
	if !ok {
		return NotFound("There is no such route.")
	}
	c.route = r
	identified := s.sessions.identify(c)
	if !r.public && (!identified || !c.isOfShownUser()) {
		return errNoSession
	}
	c.w.Header().Set(changesHeader, strconv.FormatBool(changesFor(c) > 0))
	input, err := io.ReadAll(http.MaxBytesReader(c.w, c.r.Body, r.maxBody))
	if err != nil {
		return httpd.BodyError(err)
	}
	// The listener's deadline would end a long response. A writer without deadlines has none to remove.
	_ = http.NewResponseController(c.w).SetReadDeadline(time.Time{})
	if r.Kind == KindEvents || r.Kind == KindDownload {
		_, err = r.load(c, input)
		return err
	}
	if r.Kind == KindChange {
		c.w = &clickResponse{ResponseWriter: c.w}
	}
	data, _, err := r.evaluate(c, input)
	if err != nil {
		return err
	}
	if r.Kind == KindList {
		data = selectWindow(data, view.Query{Count: view.MaxRows})
	}
	httpd.WriteJSON(c.w, http.StatusOK, view.Tree(data))
	return nil
}
