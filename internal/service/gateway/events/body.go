// SPDX-License-Identifier: Apache-2.0

package events

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"

	"gregor/internal/service/httpd"
)

// unpackedLimit returns the limit of a body after decompression.
func unpackedLimit(limit int) int { return min(16*limit, max(limit, 64<<20)) }

// body returns the decompressed body of a request.
func (r *request) body(limit int) ([]byte, error) {
	if r.ContentLength > int64(limit) {
		return nil, httpd.TooLarge(int64(limit))
	}
	packed, err := r.read(bodyReader{r}, limit)
	if err != nil {
		return nil, err
	}
	switch strings.ToLower(r.Header.Get("Content-Encoding")) {
	case "", "identity":
		return packed, nil
	case "gzip":
		unpacked, err := gzip.NewReader(bytes.NewReader(packed))
		if err != nil {
			return nil, httpd.BodyError(err)
		}
		return r.read(unpacked, unpackedLimit(limit))
	case "snappy":
		return r.decodeSnappy(packed, unpackedLimit(limit))
	}
	return nil, httpd.Errorf(http.StatusUnsupportedMediaType, "Content-Encoding must be gzip or snappy")
}

// bodyReader reads the body of a request, and extends the body's deadline by the waits for memory,
// which are not the sender's fault.
type bodyReader struct{ request *request }

func (b bodyReader) Read(p []byte) (int, error) {
	if r := b.request; r.isDeadlineLifted || r.memory.waited > r.extension+time.Second/10 {
		r.extension, r.isDeadlineLifted = r.memory.waited, false
		// This fails only for a connection that is closed, which the read then reports.
		_ = http.NewResponseController(r.w).SetReadDeadline(r.received.Add(bodyTimeout + r.extension))
	}
	return b.request.Body.Read(p)
}

// liftDeadline comes before a possible wait for memory. In HTTP/2, a deadline that passes during the
// wait would end the body for good, so bodyReader could not extend that deadline afterwards.
func (r *request) liftDeadline() {
	if r.ProtoMajor == 2 && !r.isDeadlineLifted {
		r.isDeadlineLifted = true
		_ = http.NewResponseController(r.w).SetReadDeadline(time.Time{}) // It cannot fail in HTTP/2.
	}
}

// read takes memory as bytes arrive, not as they are announced.
func (r *request) read(from io.Reader, limit int) ([]byte, error) {
	var b []byte
	for {
		if len(b) == cap(b) {
			size := min(max(2*len(b), int(min(r.ContentLength+1, reservationStep)), 256), limit+1)
			r.liftDeadline()
			if err := r.memory.grow(size - len(b)); err != nil {
				return nil, err
			}
			b = append(make([]byte, 0, size), b...)
		}
		n, err := from.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		switch {
		case len(b) > limit:
			return nil, httpd.TooLarge(int64(limit))
		case errors.Is(err, io.EOF):
			return b, nil
		case err != nil:
			return nil, httpd.BodyError(err)
		}
	}
}

func (r *request) decodeSnappy(packed []byte, limit int) ([]byte, error) {
	size, _ := snappy.DecodedLen(packed) // Decode reports the error
	if size > limit {
		return nil, httpd.TooLarge(int64(limit))
	}
	if err := r.memory.grow(size); err != nil {
		return nil, err
	}
	unpacked, err := snappy.Decode(nil, packed)
	if err != nil {
		return nil, fmt.Errorf("the body is not in Snappy's block format: %w", err)
	}
	return unpacked, nil
}
