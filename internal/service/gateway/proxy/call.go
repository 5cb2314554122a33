// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"

	"gregor/internal/service"
	"gregor/internal/service/httpd"
)

// route returns the body of its response; nil is 204.
type route func(*call) (any, error)

// written is the result of a route that has written its response.
type written struct{}

type object = map[string]any

// call is one request.
type call struct {
	*proxy
	*session
	w         http.ResponseWriter
	r         *http.Request
	ctx       context.Context // ends after requestTimeout
	identity  service.Identity
	status    int
	unlimited io.Reader // the body, for streams
}

func (p *proxy) handler(serve route) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		c := &call{proxy: p, w: w, r: r, ctx: ctx, identity: service.IdentityOf(ctx), status: http.StatusOK, unlimited: r.Body}
		r.Body = http.MaxBytesReader(w, r.Body, int64(p.maxBytes))
		result, err := c.run(serve)
		if err != nil {
			refusal := apiErrorOf(err)
			result = refusal
			c.status = refusal.status()
		}
		switch result.(type) {
		case written:
		case nil:
			w.WriteHeader(http.StatusNoContent)
		default:
			isV2 := !strings.HasPrefix(r.URL.Path, "/v3/")
			if isV2 && w.Header().Get("Content-Type") == "" && r.Header.Get("Accept") != "application/json" {
				w.Header().Set("Content-Type", "application/vnd.kafka.v2+json")
			}
			httpd.WriteJSON(w, c.status, result)
		}
	}
}

func (c *call) run(serve route) (result any, err error) {
	if c.session, err = c.sessions.acquire(c.identity); err != nil {
		return nil, err
	}
	defer c.sessions.release(c.session)
	if named := c.path("cluster"); named != "" {
		id, err := c.clusterID(c.ctx)
		if err != nil {
			return nil, err
		}
		if named != id && named != "-" {
			return nil, errorf(http.StatusNotFound, "Cluster %.100s cannot be found; this is %s.", named, id)
		}
		c.r.SetPathValue("cluster", id)
	}
	return serve(c)
}

func (c *call) path(name string) string { return c.r.PathValue(name) }

// query returns a parameter that is a number. -1 means the default too.
func (c *call) query(name string, byDefault int) (int, error) {
	text := c.r.URL.Query().Get(name)
	if text == "" || text == "-1" {
		return byDefault, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return 0, errorf(http.StatusBadRequest, "The parameter %s must be a whole number, 0 or more.", name)
	}
	return n, nil
}

// baseURL is this server as the client knows it.
func (c *call) baseURL() string {
	if c.r.TLS != nil || c.r.Header.Get("X-Forwarded-Proto") == "https" {
		return "https://" + c.r.Host
	}
	return "http://" + c.r.Host
}

// lasting returns the context of a long request. It ends with the client, its login, or the server.
func (c *call) lasting() (context.Context, context.CancelFunc) {
	ctx, cancel := c.env.WhileLoggedIn(c.r.Context(), c.identity)
	forget := context.AfterFunc(c.stopping, cancel)
	return ctx, func() {
		forget()
		cancel()
	}
}
