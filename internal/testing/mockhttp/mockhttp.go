// SPDX-License-Identifier: Apache-2.0

// Package mockhttp has the servers for tests of the stores' clients, and keeps these clients from reaching any other.
package mockhttp

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Network is the servers of one test.
type Network struct {
	t         *testing.T
	addresses sync.Map
	// Tunnels counts the connections through the proxy.
	Tunnels atomic.Int64
}

// New also hides the machine's own credentials from the test, which therefore cannot be parallel.
func New(t *testing.T) *Network {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		switch family, _, _ := strings.Cut(name, "_"); family {
		case "AWS", "AZURE", "IDENTITY", "MSI", "IMDS":
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "none"))
	return &Network{t: t}
}

// Dial fails the test for a foreign address, such as that of a cloud's metadata service, without connecting to it.
func (n *Network) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if _, own := n.addresses.Load(address); !own {
		err := fmt.Errorf("%s is not a server of the test", address)
		n.t.Error(err)
		return nil, err
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (n *Network) add(server *httptest.Server) string {
	n.t.Cleanup(server.Close)
	n.addresses.Store(server.Listener.Addr().String(), true)
	return server.URL
}

// Serve starts a server, and returns its URL.
func (n *Network) Serve(handler http.HandlerFunc) string { return n.add(httptest.NewServer(handler)) }

// ServeTLS also returns a file with the authority of all such servers.
func (n *Network) ServeTLS(handler http.HandlerFunc) (url, truststore string) {
	server := httptest.NewTLSServer(handler)
	return n.add(server), n.File(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
}

// File returns the path of a new file.
func (n *Network) File(content string) string {
	path := filepath.Join(n.t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		n.t.Fatal(err)
	}
	return path
}

// Proxy starts a proxy that accepts only tunnels, and returns its URL.
func (n *Network) Proxy() string {
	return n.Serve(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			n.t.Errorf("the proxy is asked for %s", r.URL)
			return
		}
		server, err := n.Dial(r.Context(), "tcp", r.Host)
		if err != nil {
			return
		}
		defer server.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()

		n.Tunnels.Add(1)
		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(server, client) }()
		_, _ = io.Copy(client, server)
	})
}
