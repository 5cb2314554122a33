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
	"gregor/internal/service/console/route"
)

// StartStandalone serves a console for each cluster on one loopback address, for one user. Each needs a
// distinct gregor.console.name. They act as the users of their client properties, so the URL has a key
// that keeps other users of the machine out.
func (o Options) StartStandalone(address string, clusters []*service.Env) (*service.Running, error) {
	if strings.ContainsAny(address, ",/") || !route.IsLoopback("http://"+address) {
		return nil, fmt.Errorf("%q is not a loopback address with a port, such as 127.0.0.1:9645: this console has no login", address)
	}
	consoles, err := o.newConsoles(clusters)
	if err != nil {
		return nil, err
	}
	server, err := listen(clusters[0], address)
	if err != nil {
		return nil, err
	}
	key := rand.Text()
	root := server.URLs()[0]
	port := root[strings.LastIndex(root, ":")+1:]
	server.Serve(requireKey("gregor-key-"+port, key, byClusterName(consoles)))
	return &service.Running{URLs: []string{root + "/?key=" + key}, Stop: func(ctx context.Context) error {
		for _, c := range consoles {
			c.Close()
		}
		return server.Close(ctx)
	}}, nil
}

// newConsoles need not close those that it has made before an error, because they hold nothing yet.
func (o Options) newConsoles(clusters []*service.Env) (consoles []*Console, _ error) {
	var names []string
	for _, env := range clusters {
		env.WarnOfUnknown(properties)
		c, err := New(env, o)
		if err != nil {
			return nil, err
		}
		if c.settings.hasListeners || slices.Contains(names, c.name()) {
			return nil, errors.New("each cluster needs a name of its own, and none may have gregor.console.listeners")
		}
		consoles = append(consoles, c)
		names = append(names, c.name())
	}
	for _, c := range consoles {
		c.Clusters = names
	}
	return consoles, nil
}

func (c *Console) name() string { return c.settings.server.Name }

// byClusterName serves each console below its name, and sends the root to the first.
func byClusterName(consoles []*Console) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc(route.BasePath+"/{cluster}/{rest...}", func(w http.ResponseWriter, r *http.Request) {
		i := slices.IndexFunc(consoles, func(c *Console) bool { return c.name() == r.PathValue("cluster") })
		if i < 0 {
			http.NotFound(w, r)
			return
		}
		r = r.Clone(r.Context())
		r.URL.Path = "/" + r.PathValue("rest")
		consoles[i].ServeHTTP(w, r)
	})
	mux.Handle("/{$}", http.RedirectHandler(route.BasePath+"/"+url.PathEscape(consoles[0].name())+"/", http.StatusFound))
	return mux
}

// requireKey moves the key from the URL to a cookie, and refuses requests that have neither.
func requireKey(name, key string, next http.Handler) http.Handler {
	refusal := &route.Failure{Status: http.StatusForbidden, Message: "Open the address that gregor console has printed, with its key."}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hmac.Equal([]byte(r.URL.Query().Get("key")), []byte(key)) {
			http.SetCookie(w, &http.Cookie{Name: name, Value: key, Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode})
		} else if cookie, err := r.Cookie(name); err != nil || !hmac.Equal([]byte(cookie.Value), []byte(key)) {
			refusal.Write(w)
			return
		}
		next.ServeHTTP(w, r)
	})
}
