// SPDX-License-Identifier: Apache-2.0

package run

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/streams/internal/kafka"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

func TestWhoMayQuery(t *testing.T) {
	t.Parallel()
	const here, elsewhere = "192.0.2.1:4000", "192.0.2.2:4000"
	presented := &tls.ConnectionState{PeerCertificates: make([]*x509.Certificate, 1)}
	verified := &tls.ConnectionState{PeerCertificates: presented.PeerCertificates, VerifiedChains: make([][]*x509.Certificate, 1)}
	withTLS := Config{TLS: &tls.Config{}}
	verifiesItself := Config{TLS: &tls.Config{VerifyConnection: func(tls.ConnectionState) error { return nil }}}
	for name, c := range map[string]struct {
		logsIn    bool
		config    Config
		from      string
		tls       *tls.ConnectionState
		isRefused bool
	}{
		"brokers without a login":            {false, Config{}, elsewhere, nil, false},
		"another machine":                    {true, Config{}, elsewhere, nil, true},
		"OpenQueries":                        {true, Config{OpenQueries: true}, elsewhere, nil, false},
		"loopback":                           {true, Config{}, "[::1]:4000", nil, false},
		"the machine's own address":          {true, Config{}, here, nil, false},
		"TLS without a certificate":          {true, withTLS, elsewhere, &tls.ConnectionState{}, true},
		"an unverified certificate":          {true, withTLS, elsewhere, presented, true},
		"a verified certificate":             {true, withTLS, elsewhere, verified, false},
		"own verification":                   {true, verifiesItself, elsewhere, presented, false},
		"own verification, but none to show": {true, verifiesItself, elsewhere, &tls.ConnectionState{}, true},
	} {
		in := &Instance{config: c.config, cluster: kafka.Cluster{LogsIn: c.logsIn}, program: &task.Program{Plan: &plan.Plan{App: "app"}}}
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP("192.0.2.1"), Port: 8081})
		isRefused := func(method, path string) bool {
			r, w := httptest.NewRequestWithContext(ctx, method, path, nil), httptest.NewRecorder()
			r.RemoteAddr, r.TLS = c.from, c.tls
			in.routes().ServeHTTP(w, r)
			return w.Code == http.StatusForbidden
		}

		assert.Equal(t, name+": an instance's query is refused", isRefused(http.MethodPost, "/v1/state/app"), c.isRefused)
		assert.Equal(t, name+": the console's query is refused", isRefused(http.MethodGet, "/v1/state/app/counts?key=a"), c.isRefused)
		assert.Equal(t, name+": the topology is refused", isRefused(http.MethodGet, "/topology"), false)
	}
}
