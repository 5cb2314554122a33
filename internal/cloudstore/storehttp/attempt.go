// SPDX-License-Identifier: Apache-2.0

package storehttp

import (
	"errors"
	"io"
	"net/http"
	"sync"
)

// SeparateAttempts stops next from reading a request's body once the request has failed or its response is closed.
//
// A store may refuse an upload before it has received all of it, and net/http then goes on reading the body in the background.
// The libraries of S3 and Azure rewind that same body for their next attempt, which would lose bytes to the earlier one.
func SeparateAttempts(next http.RoundTripper) http.RoundTripper { return attemptTransport{next} }

type attemptTransport struct{ next http.RoundTripper }

func (t attemptTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Body == nil || req.Body == http.NoBody {
		return t.next.RoundTrip(req)
	}

	current := new(attempt)
	resp, err := t.next.RoundTrip(current.request(req))
	if err != nil {
		current.end()
		return nil, err
	}

	// A body that fails closes the connection, so the attempt lasts until the store's reason has been read.
	resp.Body = attemptResponse{resp.Body, current}
	return resp, nil
}

var errAttemptEnded = errors.New("the request ended before its content was sent")

type attempt struct {
	mu    sync.Mutex // It is held during a read of the body, so that end waits for that read.
	ended bool
}

func (a *attempt) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
}

// request returns a copy of original whose body can be read only until the attempt ends.
func (a *attempt) request(original *http.Request) *http.Request {
	req := original.WithContext(original.Context())
	req.Body = attemptBody{original.Body, a}
	if original.GetBody == nil {
		return req
	}

	req.GetBody = func() (io.ReadCloser, error) {
		body, err := original.GetBody()
		if err != nil {
			return nil, err
		}
		return attemptBody{body, a}, nil
	}
	return req
}

type attemptBody struct {
	io.ReadCloser
	attempt *attempt
}

func (b attemptBody) Read(p []byte) (int, error) {
	b.attempt.mu.Lock()
	defer b.attempt.mu.Unlock()

	if b.attempt.ended {
		return 0, errAttemptEnded
	}
	return b.ReadCloser.Read(p)
}

type attemptResponse struct {
	io.ReadCloser
	attempt *attempt
}

func (r attemptResponse) Close() error {
	defer r.attempt.end()
	return r.ReadCloser.Close()
}
