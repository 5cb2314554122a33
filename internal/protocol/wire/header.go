// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"errors"
	"fmt"

	"gregor/internal/protocol/fields"
)

// A frame and its header, v1 or (flexible) v2:
//
//	0        4     6         8             12          14         14+n
//	+--------+-----+---------+-------------+-----------+----------+--------+------
//	| length | key | version | correlation | n (i16,   | client   | tags,  | body
//	| (i32)  | i16 | (i16)   | id (i32)    | -1: null) | id       | v2     |
//	+--------+-----+---------+-------------+-----------+----------+--------+------
//
// length does not include itself. The client id has a two-byte length in both header versions.

var (
	errShortHeader = errors.New("request header is truncated")
	errBadTags     = errors.New("request header has malformed tagged fields")
)

// UnknownAPIError is the error for a request whose API key or version is not served.
type UnknownAPIError struct{ Key, Version int16 }

func (e *UnknownAPIError) Error() string {
	return fmt.Sprintf("api key %d version %d is not served", e.Key, e.Version)
}

// FrameSizeError is the error for a frame with a negative size or one above the maximum.
type FrameSizeError struct{ Size, Max int }

// IsTLS tells whether the size is the beginning of a TLS handshake.
func (e *FrameSizeError) IsTLS() bool { return uint32(e.Size)>>16 == 0x1603 }

func (e *FrameSizeError) Error() string {
	hint := ""
	switch first := uint32(e.Size); {
	case e.IsTLS():
		hint = " (a TLS client on a plaintext listener?)"
	case first == 0x47455420 || first == 0x504f5354 || first == 0x48454144:
		hint = " (an HTTP client?)"
	}
	return fmt.Sprintf("invalid frame size %d, must be 0 to %d%s", e.Size, e.Max, hint)
}

// header has the fields of a request header, without tagged fields.
type header struct {
	key, version int16
	correlation  int32
	clientID     []byte // nil when null; borrowed
}

// parseHeader reads the header of a frame and returns the body after it.
func parseHeader(frame []byte, kind func(key, version int16) (Kind, bool)) (header, Kind, []byte, error) {
	r := fields.Reader{B: frame}
	h := header{key: r.Int16(), version: r.Int16(), correlation: r.Int32()}
	if r.Bad {
		return header{}, Kind{}, nil, errShortHeader
	}
	// The client id is read first, so that the log can name a client whose request is not served.
	if n := r.Int16(); n != -1 {
		h.clientID = r.Take(int(n))
	}
	k, ok := kind(h.key, h.version)
	if !ok {
		return h, k, nil, &UnknownAPIError{h.key, h.version}
	}
	if r.Bad {
		return h, k, nil, errShortHeader
	}
	if k.FlexibleHeader {
		r.Tags(nil)
		if r.Bad {
			return h, k, nil, errBadTags
		}
	}
	return h, k, r.B, nil
}
