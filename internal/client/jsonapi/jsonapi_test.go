// SPDX-License-Identifier: Apache-2.0

package jsonapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestSend(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/cut" {
			w.Header().Set("Content-Length", "1000")
		}
		body, _ := io.ReadAll(r.Body)
		w.WriteHeader(http.StatusConflict)
		fmt.Fprint(w, r.Method, " ", r.Header.Get("Accept"), " ", r.Header.Get("Content-Type"), " ", string(body))
	}))
	defer server.Close()
	const want = "PUT text/plain application/json {}"
	request := Request{
		Method: http.MethodPut, URL: server.URL, Header: http.Header{"Accept": {"text/plain"}}, Body: []byte("{}"),
		Timeout: time.Minute, MaxResponse: int64(len(want)),
	}
	got, err := Send(t.Context(), server.Client(), request)
	if err != nil || got.Status != http.StatusConflict || string(got.Body) != want {
		t.Errorf("a response at the limit: %d %s, %v; want 409 %s", got.Status, got.Body, err, want)
	}

	small := request
	small.MaxResponse--
	if _, err := Send(t.Context(), server.Client(), small); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a response beyond the limit: error %v, want %v", err, ErrTooLarge)
	}

	request.URL += "/cut"
	_, err = Send(t.Context(), server.Client(), request)
	if _, lost := errors.AsType[*TransportError](err); !lost || DialFailure(err) != nil {
		t.Errorf("a response that is cut off: error %v, want a TransportError that is no failure to dial", err)
	}
}

func dialing(dial func(context.Context) error) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return nil, dial(ctx)
	}}}
}

func TestFailureToDial(t *testing.T) {
	refused := errors.New("refused")
	client := dialing(func(context.Context) error { return &net.OpError{Op: "dial", Err: refused} })
	_, err := Send(t.Context(), client, Request{URL: "http://peer.invalid", Timeout: time.Minute})
	if got := DialFailure(err); !errors.Is(got, refused) {
		t.Errorf("DialFailure(%v) = %v, want %v", err, got, refused)
	}
}

func TestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := dialing(func(context.Context) error {
			<-t.Context().Done()
			return io.EOF
		})
		start := time.Now()
		_, err := Send(t.Context(), client, Request{URL: "http://peer.invalid", Timeout: time.Minute})
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Minute {
			t.Errorf("error %v after %v, want an exceeded deadline after a minute", err, time.Since(start))
		}
	})
}
