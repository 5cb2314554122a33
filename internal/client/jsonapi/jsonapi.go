// SPDX-License-Identifier: Apache-2.0

// Package jsonapi sends one request to an HTTP API that speaks JSON: a schema registry, or the same service
// on another node. What a status means, and whether to try again, is for the caller to decide.
package jsonapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"time"
)

// Request is a request with its limits.
type Request struct {
	Method, URL string
	// Header is added to Accept and Content-Type, which are application/json unless it has them.
	Header http.Header
	Body   []byte
	// Timeout limits the whole of Send, and MaxResponse the bytes of the body that it reads.
	Timeout     time.Duration
	MaxResponse int64
}

// Response is a complete response of any status.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// ErrTooLarge refuses a response of more than MaxResponse bytes, so that nobody takes a part for the whole.
var ErrTooLarge = errors.New("the response is too large")

// TransportError says that no complete response has arrived. The request may have taken effect nevertheless.
type TransportError struct{ Err error }

func (e *TransportError) Error() string { return e.Err.Error() }
func (e *TransportError) Unwrap() error { return e.Err }

// DialFailure returns why no connection could be made, or nil for any other error. Such a request has
// certainly had no effect.
func DialFailure(err error) error {
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Op == "dial" {
		return failure.Err
	}
	return nil
}

// Send sends a request and reads its response.
func Send(ctx context.Context, client *http.Client, r Request) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	response, err := Open(ctx, client, r)
	if err != nil {
		return Response{}, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, r.MaxResponse+1))
	if err != nil {
		return Response{}, &TransportError{err}
	}
	if int64(len(body)) > r.MaxResponse {
		return Response{}, fmt.Errorf("%w: it has more than %d bytes", ErrTooLarge, r.MaxResponse)
	}
	return Response{Status: response.StatusCode, Header: response.Header, Body: body}, nil
}

// Open is Send for a body that is passed on as it arrives. Only ctx limits it, and the caller closes the body.
func Open(ctx context.Context, client *http.Client, r Request) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, r.Method, r.URL, bytes.NewReader(r.Body))
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json"}}
	maps.Copy(request.Header, r.Header)
	response, err := client.Do(request)
	if err != nil {
		return nil, &TransportError{err}
	}
	return response, nil
}
