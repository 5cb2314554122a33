// SPDX-License-Identifier: Apache-2.0

package storehttp

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// earlyAnswer answers without reading the body, and keeps the request as the writing goroutine of net/http does.
type earlyAnswer struct {
	err  error
	kept *http.Request
}

func (e *earlyAnswer) RoundTrip(req *http.Request) (*http.Response, error) {
	e.kept = req
	if e.err != nil {
		return nil, e.err
	}
	return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
}

func TestEndedAttemptNoLongerReadsItsBody(t *testing.T) {
	for name, failure := range map[string]error{"refusal": nil, "broken connection": io.ErrClosedPipe} {
		t.Run(name, func(t *testing.T) {
			store := &earlyAnswer{err: failure}
			req := assert.Must(http.NewRequestWithContext(t.Context(), http.MethodPut, "http://store.invalid", strings.NewReader("abc")))
			resp, err := SeparateAttempts(store).RoundTrip(req)
			assert.Equal(t, "error", err, failure)

			if err == nil {
				n, _ := store.kept.Body.Read(make([]byte, 1))
				assert.Equal(t, "bytes read while the response is open", n, 1)
				assert.NoError(t, resp.Body.Close())
			}

			for _, body := range []io.Reader{store.kept.Body, assert.Must(store.kept.GetBody())} {
				late, err := io.ReadAll(body)
				assert.Equal(t, "content read after the end", string(late), "")
				assert.Equal(t, "error after the end", err, errAttemptEnded)
			}
		})
	}
}
