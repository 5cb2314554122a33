// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"math"
	"net/http"
)

// In HTTP/2, net/http keeps the unread bytes of a request in memory. They count against the request's
// flow-control window, and against a window that all requests of the connection share. By default both
// windows have 1 MiB. One request that waits for memory then fills the shared window. The request that
// has the memory cannot get the rest of its body, and so never returns the memory.
//
// Fewer or smaller windows are no solution: Java's and Node's clients fail the requests beyond a
// connection's limit, and a small window lets a distant sender miss the body's deadline. So the shared
// window is larger, and a Pool refuses the waiting requests that could fill that window or the memory.
//
// For example, if 20 requests of 2 MiB must wait on one connection, four of them get the status 503.
// The others leave 16 MiB unread, and 1 MiB of the shared window stays free.
const (
	requestWindow       = 1 << 20
	unreadPerConnection = 16 * requestWindow
	// largestFrame is the size of a buffer that each connection keeps.
	largestFrame = 16 << 10
)

// allowGRPC implements Options.GRPC, together with discardUnread.
func allowGRPC(s *http.Server) {
	s.Protocols = new(http.Protocols)
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetHTTP2(true)
	s.Protocols.SetUnencryptedHTTP2(true)

	s.HTTP2 = &http.HTTP2Config{
		MaxReceiveBufferPerStream: requestWindow,
		// The field's comment names a limit of 4 MiB, which net/http does not apply.
		// TestUnreadBodiesDoNotStallTheirConnection fails if that changes.
		MaxReceiveBufferPerConnection: unreadPerConnection + requestWindow,
		MaxReadFrameSize:              largestFrame,
	}
}

// discardUnread frees the bytes of HTTP/2 bodies that nobody will read. net/http would keep those
// bytes until the client has taken the response.
func discardUnread(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 {
			if r.Method == http.MethodGet || r.Method == http.MethodHead {
				_ = r.Body.Close()
			}
			defer r.Body.Close()
		}
		next.ServeHTTP(w, r)
	})
}

// bufferedLength returns the most bytes of a body that pass through a flow-control window.
func bufferedLength(r *http.Request) int64 {
	switch {
	case r.ProtoMajor != 2:
		return 0
	case r.ContentLength < 0:
		return math.MaxInt64
	}
	return r.ContentLength
}

// limitUnread aborts the last requests of the queue if the waiting requests could leave too many bytes
// unread, on one connection or on all together. The pool's mutex is held.
func (p *Pool) limitUnread() {
	room, ofConnection := max(p.part.Size(), unreadPerConnection), map[string]int64{}
	for _, h := range p.queue {
		switch unread := min(h.pace.unread.Load(), requestWindow); {
		case unread <= 0 || h.pace.aborted.Err() != nil:
		case unread > room || ofConnection[h.connection]+unread > unreadPerConnection:
			h.pace.Abort()
		default:
			room -= unread
			ofConnection[h.connection] += unread
		}
	}
}
