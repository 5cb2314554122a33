// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"context"
	"io"
	"time"
)

// Request is a request with its parsed header.
//
// The Request and its Body are valid until Serve returns. A Pending that needs them later must copy
// them.
type Request struct {
	Key, Version int16
	Correlation  int32
	ClientID     string // "" if null
	HasClientID  bool
	Body         []byte // without the header
	Size         int    // of the frame, without the length field
	Conn         *Conn
	Received     time.Time // when the frame was received completely
	// FromFollower is set by the handler if the request is a Fetch with a replica id.
	FromFollower bool
}

// Handler serves requests. Serve is called on the connection's reader goroutine, for one request at
// a time. While it blocks, no further request is read from the connection, like from a muted
// channel in Kafka. ctx ends when the connection or the server closes.
//
// Serve returns the response, or a Pending that will return it; then the Reply is ignored.
type Handler interface {
	Serve(ctx context.Context, r *Request) (Reply, Pending)
}

// Reply is a response without its length field and header. It must not point into the request's
// Body. The handler bounds its memory.
type Reply struct {
	// Body follows the response header; Parts follow Body, in order.
	Body  []byte
	Parts []Part
	// Flexible: the response has header v1, with tagged fields.
	Flexible bool
	// None: there is no response (Produce with acks=0).
	None bool
	// Close closes the connection after this and all earlier responses are written. Why is for the
	// log.
	Close bool
	Why   string
	// Owner is released when the response is written; may be nil.
	Owner Releaser
}

// Releaser releases the memory and files of a response.
type Releaser interface{ Release() }

// Part is a part of a response: Bytes, or N bytes of File from the offset Off.
type Part struct {
	Bytes []byte
	File  File
	Off   int64
	N     int
}

// File is a file to send from. SysFd returns the file descriptor for sendfile, or false if there is
// none. It must stay open until the response's Owner is released.
type File interface {
	io.ReaderAt
	SysFd() (fd uintptr, ok bool)
}

// Pending is a response that is not available yet.
type Pending interface {
	// Done is closed when the response is available. The Pending has its own timeout.
	Done() <-chan struct{}
	// Reply returns the response. It is called once, after Done is closed, unless Cancel is.
	Reply() Reply
	// ReadOn tells whether the connection reads further requests meanwhile. Produce with acks=all
	// and Ordered responses do; the responses are in the order of the requests.
	ReadOn() bool
	// Cancel is called instead of Reply if the connection has ended.
	Cancel()
}

// Kind tells how a connection handles the requests with an API key and version.
type Kind struct {
	// FlexibleHeader: the request has header v2, with tagged fields.
	FlexibleHeader bool
	// Parks: the handler may wait for long, as for JoinGroup, so its context ends when the server
	// begins to close.
	Parks bool
	// Quick: the handler does not block. The responses of pipelined quick requests are written
	// together. Before another request is served, they are flushed.
	Quick bool
}

// Software is the name and version of the client's software (KIP-511).
type Software struct{ Name, Version string }
