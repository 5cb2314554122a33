// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/service"
	"gregor/internal/service/console/view"
	"gregor/internal/service/httpd"
)

// StartStandalone serves a console for each cluster on one loopback address, for one person. Each needs a
// distinct gregor.console.name. They act as the users of their client properties, so the URL has a key
// that keeps other users of the machine out.
func (o Options) StartStandalone(address string, clusters []*service.Env) (*service.Running, error) {
	if strings.ContainsAny(address, ",/") || !isLoopback("http://"+address) {
		return nil, fmt.Errorf("%q is not a loopback address with a port, such as 127.0.0.1:9645: this console has no login", address)
	}
	mux := http.NewServeMux()
	var consoles []*Console
	var names []string
	for _, env := range clusters {
		warnOfUnknownSettings(env)
		c, err := New(env, o)
		if err != nil {
			return nil, err
		}
		if c.settings.Text("listeners") != "" || slices.Contains(names, c.settings.name) {
			return nil, errors.New("each cluster needs a name of its own, and none may have gregor.console.listeners")
		}
		consoles, names = append(consoles, c), append(names, c.settings.name)
	}
	for _, c := range consoles {
		c.clusters = names
	}
	mux.HandleFunc(basePath+"/{cluster}/{rest...}", func(w http.ResponseWriter, r *http.Request) {
		i := slices.Index(names, r.PathValue("cluster"))
		if i < 0 {
			http.NotFound(w, r)
			return
		}
		r = r.Clone(r.Context())
		r.URL.Path = "/" + r.PathValue("rest")
		consoles[i].ServeHTTP(w, r)
	})
	mux.Handle("/{$}", http.RedirectHandler(basePath+"/"+url.PathEscape(names[0])+"/", http.StatusFound))
	server, err := listen(clusters[0], address)
	if err != nil {
		return nil, err
	}
	key, root := rand.Text(), server.URLs()[0]
	server.Serve(requireKey("gregor-key-"+root[strings.LastIndex(root, ":")+1:], key, mux))
	return &service.Running{URLs: []string{root + "/?key=" + key}, Stop: func(ctx context.Context) error {
		for _, c := range consoles {
			c.Close()
		}
		return server.Close(ctx)
	}}, nil
}

// requireKey moves the key from the URL to a cookie, and refuses requests that have neither.
func requireKey(name, key string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hmac.Equal([]byte(r.URL.Query().Get("key")), []byte(key)) {
			http.SetCookie(w, &http.Cookie{Name: name, Value: key, Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode})
		} else if cookie, err := r.Cookie(name); err != nil || !hmac.Equal([]byte(cookie.Value), []byte(key)) {
			httpd.WriteJSON(w, http.StatusForbidden, view.Tree(fail(http.StatusForbidden, "Open the address that gregor console has printed, with its key.")))
			return
		}
		next.ServeHTTP(w, r)
	})
}
