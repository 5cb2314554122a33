// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Repository is a Maven repository on a web server or in a directory.
type Repository struct {
	url *url.URL // is nil for a directory
	dir string

	stallTimeout time.Duration // is how long the server may send nothing
	retryDelay   time.Duration
}

// ParseRepository accepts an http or https URL, which may have a login, or a directory.
func ParseRepository(address string) (Repository, error) {
	if strings.HasPrefix(address, "https://") || strings.HasPrefix(address, "http://") {
		parsed, err := url.Parse(address)
		if err != nil || parsed.Host == "" {
			return Repository{}, errors.New("--repository is not a valid URL") // The error would quote the password.
		}
		return Repository{url: parsed, stallTimeout: time.Minute, retryDelay: time.Second}, nil
	}

	dir := strings.TrimPrefix(address, "file://")
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return Repository{}, errors.New("--repository is neither a directory nor a URL that begins with https:// or http://")
	}
	return Repository{dir: dir}, nil
}

// String returns the address without the login.
func (r Repository) String() string {
	if r.url == nil {
		return r.dir
	}
	return r.url.Scheme + "://" + r.url.Host + r.url.Path
}

// forMaven returns an id, and the URL without the login.
func (r Repository) forMaven() (id, address string) {
	if r.url != nil {
		return strings.ReplaceAll(r.url.Hostname(), ":", "-"), r.url.Scheme + "://" + r.url.Host + r.url.EscapedPath()
	}
	dir, _ := filepath.Abs(r.dir) // It exists, so the working directory does.
	return "directory", (&url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(dir), "/")}).String()
}

// transferError is a failure of the network or the server, after which another attempt may succeed.
type transferError struct{ error }

// open returns a file with its size, which is -1 if it is unknown. A missing file is fs.ErrNotExist.
func (r Repository) open(ctx context.Context, path string) (io.ReadCloser, int64, error) {
	if r.url == nil {
		file, err := os.Open(filepath.Join(r.dir, path))
		return file, -1, err
	}

	ctx, cancel := context.WithCancelCause(ctx)
	body := &watchedBody{body: http.NoBody, cancel: cancel, timeout: r.stallTimeout}
	body.timer = time.AfterFunc(r.stallTimeout, func() { cancel(fmt.Errorf("nothing arrived for %s", r.stallTimeout)) })

	size, err := body.request(ctx, r.url.JoinPath(path).String())
	if err != nil {
		body.Close()
		return nil, 0, err
	}
	return body, size, nil
}

// watchedBody ends a download that stalls, and lets a slow one go on.
type watchedBody struct {
	body    io.ReadCloser
	cancel  context.CancelCauseFunc
	timer   *time.Timer
	timeout time.Duration
}

func (b *watchedBody) request(ctx context.Context, address string) (size int64, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return 0, err
	}
	request.Header.Set("User-Agent", "gregor")
	request.Header.Set("Accept-Encoding", "identity") // Otherwise a tar.gz may arrive decompressed, with another sum.

	response, err := http.DefaultClient.Do(request) //nolint:bodyclose // Close does it.
	if err != nil {
		return 0, transferError{errors.Unwrap(err)} // The outer error has the URL, whose user may be a token.
	}
	b.body = response.Body

	status := response.StatusCode
	switch {
	case status == http.StatusOK:
		return response.ContentLength, nil
	case status == http.StatusNotFound:
		return 0, fs.ErrNotExist
	case status >= http.StatusInternalServerError || status == http.StatusTooManyRequests:
		return 0, transferError{fmt.Errorf("status %d", status)}
	}
	return 0, fmt.Errorf("status %d. If it needs a login, use --repository https://USER:PASSWORD@HOST/PATH", status)
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.timeout)
	n, err := b.body.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		return n, transferError{err}
	}
	return n, err
}

func (b *watchedBody) Close() error {
	defer b.cancel(nil)
	b.timer.Stop()
	return b.body.Close()
}
