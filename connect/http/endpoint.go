// SPDX-License-Identifier: Apache-2.0

package http

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"gregor/connect"
	"gregor/connect/internal/remote"
)

const (
	maxResponseBytes = 1 << 20
	maxRetryAfter    = 5 * time.Minute
)

// endpoint sends requests to one URL. It follows no redirects: they would turn a POST into a GET and lose its body.
// Its errors name only the host, because the path of a webhook is often a secret.
type endpoint struct {
	url       *url.URL
	transport *http.Transport
	timeout   time.Duration
}

func newEndpoint(access connect.Access, c connect.Config, setting string) (*endpoint, error) {
	u, err := url.Parse(c.String(setting))
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{DialContext: access.DialContext, IdleConnTimeout: time.Minute}
	if c.Has("http.proxy.host") {
		transport.Proxy = http.ProxyURL(&url.URL{
			Scheme: "http", Host: net.JoinHostPort(c.String("http.proxy.host"), c.String("http.proxy.port")),
		})
	}
	if u.Scheme == "https" {
		transport.TLSClientConfig, err = remote.TLS(access, c, "http.", u.Hostname())
	}
	return &endpoint{u, transport, time.Duration(c.Int("http.timeout")) * time.Second}, err
}

// send returns the status, 0 if there was no response, and an error for any status but 2xx.
func (e *endpoint) send(ctx context.Context, method string, header http.Header, body []byte) (status int, answer []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, e.url.String(), bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	req.Header = header.Clone()
	if password, ok := e.url.User.Password(); ok && header.Get("Authorization") == "" {
		req.SetBasicAuth(e.url.User.Username(), password)
	}
	resp, err := e.transport.RoundTrip(req)
	if err != nil {
		return 0, nil, remote.Retriable(fmt.Errorf("request to %s: %w", e.url.Host, err))
	}
	defer resp.Body.Close()
	answer, _ = io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes)) // The status decides.
	status = resp.StatusCode
	if status/100 == 2 {
		return status, answer, nil
	}
	err = fmt.Errorf("%s answered %d %s: %.200q", e.url.Host, status, http.StatusText(status), bytes.TrimSpace(answer))
	switch {
	case status/100 == 3:
		err = fmt.Errorf("%w; redirects are not followed, so configure the final URL", err)
	case status/100 == 5, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests:
		err = connect.RetryAfter(err, retryAfter(resp.Header.Get("Retry-After")))
	}
	return status, nil, err
}

func retryAfter(value string) time.Duration {
	seconds, _ := strconv.ParseInt(value, 10, 32)
	delay := time.Duration(seconds) * time.Second
	if date, err := http.ParseTime(value); err == nil {
		delay = time.Until(date)
	}
	return max(0, min(delay, maxRetryAfter))
}
