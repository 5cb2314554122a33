// SPDX-License-Identifier: Apache-2.0

package events

import (
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"gregor/internal/service/httpd"
)

// This file serves OTLP over gRPC. An Export call is a POST over HTTP/2 whose body is one Protobuf
// message behind a prefix. The call is turned into the OTLP/HTTP request with the same message, so
// both protocols share the token, the limits and the memory. The response always has the HTTP status
// 200, and the outcome is in its trailer Grpc-Status.

const (
	grpcType = "application/grpc"
	// otlpServices begins the paths of all calls.
	otlpServices = "/opentelemetry.proto.collector."
	// A prefix has one byte that says whether the message is compressed, and four for its length.
	grpcPrefixBytes = 5
)

// These are status codes of gRPC. Of these codes, an OTLP sender retries only grpcUnavailable,
// because grpcResourceExhausted is final unless the response names a delay.
const (
	grpcOK                = "0"
	grpcInvalidArgument   = "3"
	grpcResourceExhausted = "8"
	grpcUnimplemented     = "12"
	grpcUnavailable       = "14"
	grpcUnauthenticated   = "16"
)

// grpcCode returns the code for the HTTP status of a refusal.
func grpcCode(status int) string {
	if asksForRetry(status) {
		return grpcUnavailable
	}
	switch status {
	case http.StatusUnauthorized:
		return grpcUnauthenticated
	case http.StatusNotFound, http.StatusUnsupportedMediaType:
		return grpcUnimplemented
	case http.StatusRequestEntityTooLarge:
		return grpcResourceExhausted
	}
	return grpcInvalidArgument
}

// grpcExport returns the handler of a signal's Export call. Without a topic, it refuses all calls.
func (c *collector) grpcExport(topic string, s signal) http.HandlerFunc {
	return func(w http.ResponseWriter, call *http.Request) {
		kind := httpd.MediaType(call)
		if call.ProtoMajor != 2 || (kind != grpcType && kind != grpcType+"+proto") {
			httpd.WriteError(w, http.StatusUnsupportedMediaType, "A gRPC call needs HTTP/2 and the Content-Type "+grpcType)
			return
		}
		w.Header().Set("Content-Type", grpcType)
		w.Header().Set("Grpc-Accept-Encoding", "identity,gzip")

		// The prefix is read first, because the message's length decides its place in the queue for memory.
		in := call.Clone(call.Context())
		badPrefix := unwrapMessage(in)
		c.handler(func(r *request) error {
			if badPrefix != nil {
				return badPrefix
			}
			response, err := c.export(r, topic, s)
			if err != nil {
				return err
			}

			prefix := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(response)))
			_, _ = r.w.Write(append(prefix, response...)) // It fails only if the sender has gone.
			r.w.Header().Set(http.TrailerPrefix+"Grpc-Status", grpcOK)
			return nil
		}, writeGRPCError)(w, in)
	}
}

// unwrapMessage reads the prefix, and gives the request the body, length and encoding of the message.
func unwrapMessage(r *http.Request) error {
	var prefix [grpcPrefixBytes]byte
	if _, err := io.ReadFull(r.Body, prefix[:]); err != nil {
		return httpd.BodyError(err)
	}
	r.ContentLength = int64(binary.BigEndian.Uint32(prefix[1:]))
	r.Body = &onlyMessage{r.Body, r.ContentLength}

	switch compressed, encoding := prefix[0], r.Header.Get("Grpc-Encoding"); {
	case compressed == 0:
		r.Header.Del("Content-Encoding")
	case compressed > 1 || encoding == "" || encoding == "identity":
		return errors.New("the message's compression flag does not match grpc-encoding")
	case encoding == "gzip":
		r.Header.Set("Content-Encoding", encoding)
	default:
		return httpd.Errorf(http.StatusUnsupportedMediaType, "The compression must be gzip or none")
	}
	return nil
}

// onlyMessage is a body that fails unless it ends where its message ends.
type onlyMessage struct {
	io.ReadCloser
	unread int64
}

func (m *onlyMessage) Read(p []byte) (int, error) {
	n, err := m.ReadCloser.Read(p)
	m.unread -= int64(n)
	switch {
	case m.unread < 0:
		return 0, errors.New("the call has more than one message")
	case m.unread > 0 && errors.Is(err, io.EOF):
		return n, io.ErrUnexpectedEOF
	}
	return n, err
}

// writeGRPCError writes a response without a body, whose headers gRPC takes as the trailers.
func writeGRPCError(r *request, status int, message string) {
	r.w.Header().Set("Grpc-Status", grpcCode(status))
	r.w.Header().Set("Grpc-Message", url.PathEscape(strings.ToValidUTF8(message, "")))
	httpd.CountAs(r.w, status)
}
