// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// serverTimeoutMs is the timeout in requests. That of the client is far longer, so that no request is served after its retry.
	serverTimeoutMs = 10_000
	clientTimeout   = time.Minute
	// patience is how long anything may take that must succeed.
	patience = 2 * time.Minute
)

// client sends single requests, in the version that they name. One goroutine uses it.
type client struct {
	cluster Cluster
	conns   map[int32]net.Conn
}

func newClient(c Cluster) *client { return &client{cluster: c, conns: map[int32]net.Conn{}} }

func (c *client) close() {
	for _, conn := range c.conns {
		_ = conn.Close()
	}
	clear(c.conns)
}

// ask sends a request to a node. After an error it is unknown whether the request was served.
func ask[R kmsg.Response](c *client, node int32, req kmsg.Request) (none R, _ error) {
	if node < 0 {
		return none, kerr.LeaderNotAvailable
	}
	if c.conns[node] == nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		conn, err := c.cluster.Dial(ctx, node)
		if err != nil {
			return none, err
		}
		c.conns[node] = conn
	}

	resp, err := exchange(c.conns[node], req)
	if err != nil {
		_ = c.conns[node].Close()
		delete(c.conns, node)
		return none, err
	}
	return resp.(R), nil //nolint:forcetypeassert // The caller names the response of its request.
}

func exchange(conn net.Conn, req kmsg.Request) (kmsg.Response, error) {
	if err := conn.SetDeadline(time.Now().Add(clientTimeout)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		return nil, err
	}

	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}

	header := 4
	if req.IsFlexible() {
		header++ // The header has an empty list of tagged fields.
	}
	resp := req.ResponseKind()
	return resp, resp.ReadFrom(frame[min(header, len(frame)):])
}

// persist calls try until it succeeds, and refreshes the metadata after each failure. It ends the run if that takes too long.
func (w *Workload) persist(c *client, what string, try func() error) bool {
	limit := time.Now().Add(patience)
	for delay := 10 * time.Millisecond; !w.failed(); delay = min(2*delay, 400*time.Millisecond) {
		err := try()
		if err == nil {
			return true
		}
		if time.Now().After(limit) {
			w.fail(fmt.Errorf("no progress in %v: %s: %w", patience, what, err))
			break
		}

		time.Sleep(delay)
		w.refresh(c)
	}
	return false
}

// codeError returns the error of a code with the broker's message, or nil for 0 and the codes that count as success.
func codeError(code int16, message *string, success ...*kerr.Error) error {
	for _, e := range success {
		if e.Code == code {
			return nil
		}
	}
	if code != 0 && message != nil {
		return fmt.Errorf("%s: %w", *message, kerr.ErrorForCode(code))
	}
	return kerr.ErrorForCode(code)
}
