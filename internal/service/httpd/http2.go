// SPDX-License-Identifier: Apache-2.0

package httpd

import "net/http"

// In HTTP/2, the unread bytes of a request count against its own flow-control window, and against a
// window that all requests of the connection share. By default both windows have 1 MiB. One request
// that waits for memory then fills the shared window. The request that has the memory cannot get the
// rest of its body, and so never returns the memory.
//
// The shared window is therefore larger than the windows of all requests together: 16 requests can
// leave 3,840 KiB unread, and the connection takes 4,080 KiB. net/http allows less than 4 MiB.
const (
	requestsPerConnection = 16
	requestWindow         = 240 << 10
	// largestFrame is the size of a buffer that each connection keeps.
	largestFrame = 16 << 10
)

// allowGRPC implements Options.GRPC.
func allowGRPC(s *http.Server) {
	s.Protocols = new(http.Protocols)
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetHTTP2(true)
	s.Protocols.SetUnencryptedHTTP2(true)

	s.HTTP2 = &http.HTTP2Config{
		MaxConcurrentStreams:          requestsPerConnection,
		MaxReceiveBufferPerStream:     requestWindow,
		MaxReceiveBufferPerConnection: (requestsPerConnection + 1) * requestWindow,
		MaxReadFrameSize:              largestFrame,
	}
}
