// SPDX-License-Identifier: Apache-2.0

package store

import (
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

// tunnelTo is a proxy that leads to one server, whichever host is asked for.
func tunnelTo(t *testing.T, server *httptest.Server) *httptest.Server {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		back, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			return
		}
		defer back.Close()

		front, _, _ := http.NewResponseController(w).Hijack()
		defer front.Close()
		io.WriteString(front, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(front, back)
		io.Copy(back, front)
	}))
	t.Cleanup(proxy.Close)
	return proxy
}

func TestS3UsesItsTrustStoreBehindAProxy(t *testing.T) {
	t.Parallel()
	m := startS3(t)
	secure := httptest.NewTLSServer(m)
	t.Cleanup(secure.Close)
	proxy := tunnelTo(t, secure)
	trusted := filepath.Join(t.TempDir(), "ca.pem")
	assert.NoError(t, os.WriteFile(trusted, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600))

	for _, c := range []struct{ url, trust, refusal string }{
		{secure.URL, trusted, ""},
		{"https://example.com", trusted, ""},
		{"https://other.test", trusted, "certificate"},
		{"https://127.0.0.2", trusted, "certificate"},
		{secure.URL, "", "unknown authority"},
	} {
		settings := connect.Config{"store.url": c.url, "s3.proxy.url": proxy.URL, "ssl.truststore.location": c.trust}
		s, err := OpenS3(reachingOnly(t, proxy), m.config(settings), testNaming)
		if c.refusal != "" {
			wantError(t, c.url, err, c.refusal)
			continue
		}
		assert.NoError(t, err)
		assert.NoError(t, s.Close())
	}
}
