// SPDX-License-Identifier: Apache-2.0

package rest_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/registrytest"
)

func TestClientFailsOverAndCaches(t *testing.T) {
	var requests atomic.Int32
	registry := registrytest.Handler()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if _, password, _ := r.BasicAuth(); password != "secret" || strings.HasPrefix(r.URL.Path, "/down") {
			http.Error(w, "<html>", http.StatusBadGateway)
			return
		}
		registry.ServeHTTP(w, r)
	}))
	defer server.Close()
	settings := map[string]string{"schema.registry.url": server.URL + "/down, " + server.URL, "basic.auth.user.info": "u:secret"}
	c, err := registryclient.FromProperties(settings, registryclient.Config{})
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		registered, err := c.Register(t.Context(), "a/b?", schema.Source{Text: `"int"`}, false)
		if err != nil {
			t.Fatal(err)
		}
		data, _ := registered.Encode([]byte("21"), nil)
		if v, err := c.Split(t.Context(), data, nil); err != nil || string(v.Payload) != "\x2a" || v.Text != `"int"` {
			t.Errorf("%+v, %v", v, err)
		}
	}
	if _, err := c.ByID(t.Context(), 9); !registryclient.IsNotFound(err) || requests.Load() != 4 {
		t.Errorf("%v after %d requests, want 4", err, requests.Load())
	}
}
