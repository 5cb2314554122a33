// SPDX-License-Identifier: Apache-2.0

package storehttp

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"unicode"

	"gregor/internal/base/objstore"
)

// causes has the errors of package objstore for refusals whose code says nothing more.
var causes = map[int]error{
	http.StatusUnauthorized:        objstore.ErrDenied,
	http.StatusForbidden:           objstore.ErrDenied,
	http.StatusMethodNotAllowed:    objstore.ErrUnsupported,
	http.StatusNotImplemented:      objstore.ErrUnsupported,
	http.StatusInsufficientStorage: objstore.ErrFull,
	http.StatusRequestTimeout:      objstore.ErrBusy,
	http.StatusTooManyRequests:     objstore.ErrBusy,
	http.StatusServiceUnavailable:  objstore.ErrBusy,
	http.StatusGatewayTimeout:      objstore.ErrBusy,
}

// Refusal returns the error for a response, which always has the store's own words. If cause is nil, the status decides.
func Refusal(cause error, status int, code, message string) error {
	reason := strings.TrimSpace(fmt.Sprint(status, " ", strings.TrimPrefix(code, fmt.Sprint(status, " "))))
	if strings.TrimSpace(message) != "" {
		reason += ": " + message
	}

	if cause == nil {
		cause = causes[status]
	}
	if cause == nil {
		return fmt.Errorf("the store answers with an error (%s)", oneLine(reason))
	}
	return fmt.Errorf("%w (%s)", cause, oneLine(reason))
}

// NoCredentials returns the error for a failure to get temporary credentials.
func NoCredentials(err error) error {
	return fmt.Errorf("%w (%s)", objstore.ErrCredentials, oneLine(err.Error()))
}

// oneLine makes a server's text fit for a log and a terminal. Its limit leaves room for a refusal with three of Amazon's ARNs.
func oneLine(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return fmt.Sprintf("%.700s", strings.Join(words, " "))
}

// ErrBrokenResponse keeps a connection that breaks from looking like an object that is too short.
var ErrBrokenResponse = errors.New("the connection to the store ended within a response")

// Content returns what Get returns for n bytes, given a response of a length, or of -1 if that is unknown. HTTP has no empty
// range, so for n = 0 one byte was asked for.
func Content(body io.ReadCloser, length, n int64) (io.ReadCloser, error) {
	switch {
	case n == 0:
		return http.NoBody, body.Close()
	case n > 0 && length > n:
		// These are not the bytes that were asked for, so they would be reported as damaged.
		_ = body.Close()
		return nil, fmt.Errorf("%w (it, or a proxy, ignores the header Range)", objstore.ErrUnsupported)
	}
	return responseBody{body}, nil
}

type responseBody struct{ io.ReadCloser }

func (b responseBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = ErrBrokenResponse
	}
	return n, err
}
