// SPDX-License-Identifier: Apache-2.0

// Package storehttp has what the clients of all object stores share: connections, buffers and the wording of errors.
package storehttp

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/base/textfile"
	"gregor/internal/config"
)

// NewTransport returns a transport with the proxy and the trust store of a store's settings.
func NewTransport(c config.ObjectStore) (*http.Transport, error) {
	dialer := &net.Dialer{Control: limitUnsent}
	t := &http.Transport{DialContext: dialer.DialContext, MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute, DisableCompression: true}
	if proxy, err := url.Parse(c.Proxy); err == nil && proxy.Host != "" {
		if c.ProxyUser != "" {
			proxy.User = url.UserPassword(c.ProxyUser, c.ProxyPassword.Reveal())
		}
		t.Proxy = http.ProxyURL(proxy)
	}
	if c.Truststore == "" {
		return t, nil
	}

	authorities, err := readAuthorities(c.Truststore)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.Setting("ssl.truststore.location"), err)
	}

	t.TLSClientConfig = &tls.Config{RootCAs: authorities, MinVersion: tls.VersionTLS12}
	return t, nil
}

func readAuthorities(path string) (*x509.CertPool, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	content, err = textfile.Decode(content)
	if err != nil {
		return nil, err
	}

	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%s has no certificate in PEM format", path)
	}
	return pool, nil
}

// WithProgress reports all bytes that move to objstore.Progress, so that a slow but steady request is not cancelled.
func WithProgress(next http.RoundTripper) http.RoundTripper { return progressTransport{next} }

type progressTransport struct{ next http.RoundTripper }

func (t progressTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	if req.Body != nil && req.Body != http.NoBody {
		req = req.WithContext(ctx) // A transport must not change its caller's request.
		req.Body = progressBody{req.Body, ctx}
	}

	resp, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}

	objstore.Progress(ctx)
	resp.Body = progressBody{resp.Body, ctx}
	return resp, nil
}

type progressBody struct {
	io.ReadCloser
	ctx context.Context //nolint:containedctx // It is that of the body's request.
}

func (b progressBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n > 0 {
		objstore.Progress(b.ctx)
	}
	return n, err
}
