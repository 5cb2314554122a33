// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/acl"
)

// Call describes a request to its handler: the client, the listener and the version.
type Call struct {
	Key, Version int16
	Correlation  int32
	ClientID     string // "" when null
	HasClientID  bool
	Size         int // the size of the request in bytes, without its length field
	Conn         *wire.Conn
	Received     time.Time
	// Throttle is the throttle time of the response: how long the client must wait before its
	// next request.
	Throttle time.Duration

	ListenerKinds Listeners   // the kinds of the listener that received the request
	rights        *acl.Rights // the client's rights; nil allows everything
	watch         Stopwatch
	fromFollower  bool      // the handler of Fetch has found a replica id
	pace          wire.Pace // selects the lane of Memory
	response      claim     // the memory that admitResponse has granted, until the encoded response owns it
}

// identityWithoutConn is the identity of a Call without a connection.
var identityWithoutConn = wire.Identity{Principal: wire.Anonymous, Host: "/"}

// Identity returns who the client is, and how it has authenticated.
func (c *Call) Identity() *wire.Identity {
	if c.Conn == nil {
		return &identityWithoutConn
	}
	return c.Conn.Identity()
}

// Principal returns the client's principal, in Kafka's notation.
func (c *Call) Principal() string { return c.Identity().Principal }

// Listener returns the name of the listener that received the request. The client gets the brokers'
// addresses on that listener.
func (c *Call) Listener() string { return c.Identity().Listener }

// Host returns the client's address without port, in the notation of Kafka's group descriptions
// ("/127.0.0.1").
func (c *Call) Host() string { return c.Identity().Host }

// Software returns the client's software name and version from ApiVersions.
func (c *Call) Software() wire.Software {
	if c.Conn == nil {
		return wire.Software{}
	}
	return c.Conn.Software()
}

// ErrClose closes the connection without a response if a handler returns it, or an error that wraps
// it.
var ErrClose = errors.New("api: close the connection")

// CloseAfter closes the connection after the response has been written, if a handler returns it
// together with that response. Why is the reason that is logged.
type CloseAfter struct{ Why string }

func (e *CloseAfter) Error() string { return e.Why }

// Route connects an API key and the served versions with a handler. Families return their routes
// from a method Routes() []Route, and package node passes all of them to New:
//
//	func (t *Topics) Routes() []Route {
//		return []Route{
//			On(kmsg.CreateTopics, 2, 7, t.create),
//			On(kmsg.DeleteTopics, 1, 6, t.delete),
//		}
//	}
//
//	func (t *Topics) create(ctx context.Context, c *Call, req *kmsg.CreateTopicsRequest) (kmsg.Response, error)
//
// A handler may block, and its ctx ends with the connection. If the handler may wait for a long
// time, the route needs Parks. The handler returns a response or an error. A *kerr.Error, also a
// wrapped one, becomes the response's top-level error code. Any other error is a bug or a failing
// disk and becomes UNKNOWN_SERVER_ERROR. If the response has no top-level error code, an error
// closes the connection, as ErrClose does; such handlers set the error codes of the elements
// themselves. API sets the response's version. The handler may keep strings and byte slices of the
// request. A handler whose request only waits to be stored may return a Later.
type Route struct {
	Key      kmsg.Key
	Min, Max int16
	// AdvertiseMin differs from Min for Produce only (KAFKA-18659).
	AdvertiseMin int16
	// ParksLong is set by Parks, for a handler that may wait for a long time.
	ParksLong bool
	// Denied applies to private keys. It returns the response for a node that lacks the right to
	// send the request. If Denied or its result is nil, the connection is closed.
	Denied func(c *Call, body []byte) []byte
	// Offered reports whether ApiVersions lists the key at present. If Offered is nil, the key is
	// always listed. The request is served whether or not it is listed.
	Offered func() bool
	// isSmall replaces the rule of describesState for this route. It may be nil.
	isSmall func(kmsg.Request) bool
	// quick is set if the handler does not block. Such a handler may return a wire.Pending (see
	// wire.Kind).
	quick bool
	// access and hasPriority are set by New.
	access      Access
	hasPriority bool
	// A route has exactly one of the handlers raw and typed. raw decodes the body itself, and keeps
	// neither c nor body. typed gets a kmsg request.
	raw   func(ctx context.Context, c *Call, body []byte) (wire.Reply, wire.Pending)
	typed func(ctx context.Context, c *Call, req kmsg.Request) (kmsg.Response, error)
}

// On returns a route that serves the versions from first to last.
func On[R kmsg.Request](key kmsg.Key, first, last int16, h func(ctx context.Context, c *Call, req R) (kmsg.Response, error)) Route {
	return Route{Key: key, Min: first, Max: last, AdvertiseMin: first,
		typed: func(ctx context.Context, c *Call, req kmsg.Request) (kmsg.Response, error) {
			return h(ctx, c, req.(R))
		}}
}

// FirstPrivate is the first of our own API keys, for requests between Gregor's nodes that Kafka
// does not have.
const FirstPrivate kmsg.Key = extension.FirstKey

// Private returns a route for one of our own API keys, with version 0 and flexible headers.
// ApiVersions does not list the key, and client listeners do not accept the request. The handler
// borrows the body, and must validate the body before allocating memory for its content.
func Private(key kmsg.Key, h func(ctx context.Context, c *Call, body []byte) (wire.Reply, wire.Pending)) Route {
	return Route{Key: key, raw: h}
}

// Parks marks a route whose handler may wait for a long time, as JoinGroup does.
func (r Route) Parks() Route { r.ParksLong = true; return r }

// SeenSet holds the names that a handler has already seen in a request. A large description is
// returned only once, even if the request repeats its name. Otherwise a small request could cause a
// response of gigabytes.
type SeenSet[K comparable] map[K]struct{}

// Add adds k to the set, and reports whether k is new.
func (o SeenSet[K]) Add(k K) bool {
	if _, again := o[k]; again {
		return false
	}
	o[k] = struct{}{}
	return true
}
