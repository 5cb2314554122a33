// SPDX-License-Identifier: Apache-2.0

package storehttp

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"time"
)

// credentialsDialTimeout is short, so that a missing metadata service is named before the request to the store times out.
const credentialsDialTimeout = 5 * time.Second

// CredentialsClient returns the client that fetches temporary credentials for the store that a transport reaches.
//
// Metadata services speak plain HTTP and belong to the machine, so they are never asked through the proxy. Token services
// speak HTTPS, and are asked like the store. The trust store and the proxy may be meant for the store alone, so if no response
// comes, the system's authorities are tried, and then a direct connection.
func CredentialsClient(store *http.Transport) *http.Client {
	direct := &http.Transport{DisableKeepAlives: true}
	direct.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, credentialsDialTimeout)
		defer cancel()
		return store.DialContext(ctx, network, address)
	}

	var all routes
	if store.TLSClientConfig != nil || store.DialTLSContext != nil {
		trusting := direct.Clone()
		trusting.DialTLSContext = store.DialTLSContext
		trusting.Proxy = store.Proxy
		trusting.TLSClientConfig = store.TLSClientConfig.Clone()
		all = append(all, trusting)
	}
	if store.Proxy != nil {
		proxied := direct.Clone()
		proxied.Proxy = store.Proxy
		all = append(all, proxied)
	}
	return &http.Client{Transport: append(all, direct), Timeout: time.Minute}
}

// routes are tried in order, and the last is direct. If all fail, the error is that of the first, which the settings describe.
type routes []*http.Transport

func (r routes) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Scheme != "https" {
		return r[len(r)-1].RoundTrip(req)
	}

	content, err := readBody(req)
	if err != nil {
		return nil, err
	}

	var failures []error
	for _, route := range r {
		attempt := req.Clone(req.Context())
		attempt.Body = http.NoBody
		if len(content) > 0 {
			attempt.Body = io.NopCloser(bytes.NewReader(content))
		}

		resp, err := route.RoundTrip(attempt)
		if err == nil {
			return resp, nil
		}
		failures = append(failures, err)
	}
	return nil, failures[0]
}

func readBody(req *http.Request) ([]byte, error) {
	if req.Body == nil {
		return nil, nil
	}
	defer req.Body.Close()
	return io.ReadAll(req.Body)
}
