// SPDX-License-Identifier: Apache-2.0

package events

import (
	"crypto/sha256"
	"io"
	"net/http"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"gregor/internal/base/textfile"
	"gregor/internal/service/gateway/payload"
	"gregor/internal/service/httpd"
)

const protobufType = "application/x-protobuf"

func (c *collector) postMetrics(r *request) error {
	return c.postOTLP(r, c.metricsTopic, payload.OTLPMetrics)
}

func (c *collector) postLogs(r *request) error { return c.postOTLP(r, c.logsTopic, payload.OTLPLogs) }

func (c *collector) postOTLP(r *request, topic string, convert func([]byte, bool, time.Time, payload.Emit) error) error {
	kind := httpd.MediaType(r.Request)
	isJSON := kind == "application/json"
	if !isJSON && kind != protobufType {
		return httpd.Errorf(http.StatusUnsupportedMediaType, "Content-Type must be %s or application/json", protobufType)
	}
	err := c.push(r, topic, func(body []byte, emit payload.Emit) (err error) {
		if isJSON {
			if body, err = textfile.Decode(body); err != nil {
				return err
			}
		}
		c.decoding <- struct{}{} // decoded messages are not in the budget
		defer func() { <-c.decoding }()
		return convert(body, isJSON, r.received, emit)
	})
	if err != nil {
		return err
	}
	r.w.Header().Set("Content-Type", kind)
	if isJSON {
		_, _ = io.WriteString(r.w, "{}")
	}
	return nil
}

func (c *collector) postRemoteWrite(r *request) error {
	if httpd.MediaType(r.Request) != protobufType || strings.Contains(r.Header.Get("Content-Type"), "write.v2") {
		return httpd.Errorf(http.StatusUnsupportedMediaType, "Expected remote write 1.0: %s with a prometheus.WriteRequest", protobufType)
	}
	if err := c.push(r, c.metricsTopic, payload.RemoteWrite); err != nil {
		return err
	}
	r.w.WriteHeader(http.StatusNoContent)
	return nil
}

func (c *collector) push(r *request, topic string, convert func([]byte, payload.Emit) error) error {
	if topic == "" {
		return errNotFound
	}
	// Sums are compared, so that the time tells nothing about the token.
	if c.token != "" && sha256.Sum256([]byte(r.Header.Get("Authorization"))) != sha256.Sum256([]byte("Bearer "+c.token)) {
		r.w.Header().Set("WWW-Authenticate", "Bearer")
		return httpd.Errorf(http.StatusUnauthorized, "The bearer token is missing or wrong")
	}
	body, err := r.body(c.maxPushBytes)
	if err != nil {
		return err
	}
	if err := convert(body, func(key, value []byte) error { return r.add(topic, key, value) }); err != nil {
		return err
	}
	return c.store(r)
}

// writeOTLPError writes a google.rpc.Status in the encoding of the request.
func writeOTLPError(r *request, status int, message string) {
	if httpd.MediaType(r.Request) != protobufType {
		httpd.WriteJSON(r.w, status, map[string]string{"message": message})
		return
	}
	r.w.Header().Set("Content-Type", protobufType)
	r.w.WriteHeader(status)
	_, _ = r.w.Write(protowire.AppendString(protowire.AppendTag(nil, 2, protowire.BytesType), strings.ToValidUTF8(message, "")))
}

// writeRemoteWriteError asks for a retry by 503 only: by default Prometheus drops its samples after any 4xx.
func writeRemoteWriteError(r *request, status int, message string) {
	if status == http.StatusTooManyRequests || status == http.StatusRequestTimeout {
		status = http.StatusServiceUnavailable
	}
	http.Error(r.w, message, status)
}
