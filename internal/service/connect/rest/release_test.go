// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"gregor/internal/base/release"
	"gregor/internal/testing/assert"
)

func TestReleaseOfAnotherWorker(t *testing.T) {
	for _, c := range []struct{ name, own, server, header, want string }{
		{"a worker without the header", release.Version, "Gregor/0.9.0", "", "0.9.0"},
		{"a program with its own versions", "0.3.1", "Gregor/0.3.0", "", ""},
		{"such a program with the header", release.Version, "Gregor/0.3.0", "0.11.0", "0.11.0"},
		{"another server", release.Version, "0.1.0", "", ""},
	} {
		other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			assert.Equal(t, "the request needs no login", IsPublic(r), true)
			w.Header().Set("Server", c.server)
			w.Header().Set(releaseHeader, c.header)
			w.WriteHeader(http.StatusMethodNotAllowed)
		}))
		client := LeaderClient{HTTP: other.Client(), Version: c.own}
		assert.Equal(t, c.name, client.Release(t.Context(), other.URL+"/"), c.want)

		other.Close()
		assert.Equal(t, c.name+" that has stopped", client.Release(t.Context(), other.URL+"/"), "")
	}
}
