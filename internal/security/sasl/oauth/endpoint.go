// SPDX-License-Identifier: Apache-2.0

// Package oauth validates OAuth 2 access tokens with the keys of their provider, and gets tokens from a
// provider for clients (KIP-768). No error contains a token or a secret.
package oauth

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gregor/internal/base/textfile"
	"gregor/internal/base/wait"
	"gregor/internal/config"
	"gregor/internal/security/certs"
)

// maxDocument limits a response of a provider, and a file.
const maxDocument = 1 << 20

// endpoint is a URL of a provider: a file, or else a server.
type endpoint struct {
	url    string
	file   string
	client *http.Client
}

func newEndpoint(address string, s *config.OAuth) (endpoint, error) {
	u, err := url.Parse(address)
	if err != nil {
		return endpoint{}, err
	}
	if u.Scheme == "file" {
		path := cmp.Or(u.Path, u.Opaque, ".")
		if withDrive := strings.TrimPrefix(path, "/"); filepath.VolumeName(withDrive) != "" {
			path = withDrive
		}
		return endpoint{url: address, file: path}, nil
	}
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: s.ConnectTimeout}).DialContext,
		ResponseHeaderTimeout: s.ReadTimeout, DisableKeepAlives: true,
	}
	if u.Scheme == "https" {
		stores, err := certs.New(s.TLS)
		if err != nil {
			return endpoint{}, err
		}
		transport.TLSClientConfig = stores.Client(u.Hostname())
	}
	return endpoint{url: address, client: &http.Client{
		Transport: transport, Timeout: s.ConnectTimeout + s.ReadTimeout,
		// Secrets go to the configured address only, and keys come from there only.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// transientError is a failure that may not happen again.
type transientError struct{ error }

func (e transientError) Unwrap() error { return e.error }

func isTransient(err error) bool { return errors.As(err, new(transientError)) }

// do returns the body of a successful response.
func (e endpoint) do(req *http.Request) ([]byte, error) {
	req.Header.Set("Accept", "application/json")
	resp, err := e.client.Do(req)
	if err != nil {
		return nil, transientError{errors.Unwrap(err)} // without the URL, which callers add
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := readDocument(resp.Body)
	if resp.StatusCode/100 == 2 {
		return body, err
	}
	err = fmt.Errorf("HTTP status %d", resp.StatusCode)
	// Only the code is reported (RFC 6749, 5.2): a description may repeat the request.
	var refusal struct{ Error string }
	if json.Unmarshal(body, &refusal) == nil && refusal.Error != "" {
		err = fmt.Errorf("%w, %.40q", err, refusal.Error)
	}
	if resp.StatusCode >= 500 || resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode == http.StatusRequestTimeout {
		err = transientError{err}
	}
	return nil, err
}

func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return readDocument(f)
}

func readDocument(r io.Reader) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, maxDocument+1))
	if err != nil {
		return nil, err
	}
	if len(b) > maxDocument {
		return nil, fmt.Errorf("the content has more than %d bytes", maxDocument)
	}
	return textfile.Decode(b)
}

// retry repeats try after transient errors, with pauses that double, until b.Max has passed.
func retry(ctx context.Context, b config.Backoff, try func() error) error {
	began := time.Now()
	backoff := wait.Backoff{First: b.First, Longest: b.Max}
	for failures := 1; ; failures++ {
		err := try()
		left := b.Max - time.Since(began)
		if !isTransient(err) || left <= 0 || wait.Sleep(ctx, min(backoff.Delay(failures), left)) != nil {
			return err
		}
	}
}
