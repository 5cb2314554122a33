// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

// otherDestination is a connection that has the local address of Conn, and leads somewhere else.
type otherDestination struct{ net.Conn }

func (otherDestination) RemoteAddr() net.Addr { return &net.TCPAddr{Port: 1} }

// The system may give connections to different destinations the same local port at the same time.
func TestAnApplicationMayHaveTheLocalPortOfANode(t *testing.T) {
	r := start(t, Config{})
	r.Faults().Add(Fault{Effect: Fail, Request: kmsg.ListGroups, Err: kerr.PolicyViolation, Times: Always})
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err == nil {
			r.network.noteConnection(otherDestination{conn})
		}
		return conn, err
	}

	broker := r.application(kgo.ClientID("node-1"), kgo.Dialer(dial)).SeedBrokers()[0]
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(r.ctx, broker)
	r.ok(err)
	assert.Equal(t, "the error code", resp.ErrorCode, kerr.PolicyViolation.Code)
}
