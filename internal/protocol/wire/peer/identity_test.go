// SPDX-License-Identifier: Apache-2.0

package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testing/assert"
)

// reusedAddress is a name that leads to one node after another. Each answers every request with its id.
type reusedAddress struct {
	node     atomic.Int32 // 0 does not know its id
	dials    atomic.Int32
	requests [3]atomic.Int32 // other than checks, by node
}

const checkKey = 32010

var errOtherNode = errors.New("another node")

func (a *reusedAddress) pool() *Pool {
	cfg := Config{Dial: a.dial, CheckNode: func(node int32) Check {
		return func(ask func(Request) (Answer, error)) (bool, error) {
			got, err := ask(Request{Key: checkKey})
			if err == nil && got.Body[0] != 0 && int32(got.Body[0]) != node {
				err = errOtherNode
			}
			return err == nil && got.Body[0] != 0, err
		}
	}}
	return NewPool(cfg, func(int32) (string, error) { return "name", nil })
}

func (a *reusedAddress) dial(context.Context, string) (net.Conn, error) {
	a.dials.Add(1)
	node := a.node.Load()
	client, server := net.Pipe()
	go func() {
		for f, err := readFrame(server); err == nil; f, err = readFrame(server) {
			if f.key != checkKey {
				a.requests[node].Add(1)
			}
			_, _ = server.Write(answer(f.correlation, byte(node)))
		}
	}()
	return client, nil
}

func answeredBy(t *testing.T, p *Peer) string {
	got, err := p.Do(t.Context(), Request{Key: 1})
	if errors.Is(err, ErrUnreachable) && errors.Is(err, errOtherNode) {
		return "refused"
	}
	assert.NoError(t, err)
	return fmt.Sprint("node ", got.Body[0])
}

func TestAConnectionToAnotherNodeCarriesNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var address reusedAddress
		pool := address.pool()
		defer pool.Close()

		address.node.Store(2)
		assert.Equal(t, "while the name is stale", answeredBy(t, pool.To(1)), "refused")
		assert.Equal(t, "during the back-off", answeredBy(t, pool.To(1)), "refused")
		assert.Equal(t, "requests that the other node got", address.requests[2].Load(), 0)

		address.node.Store(1)
		for range 3 {
			time.Sleep(time.Minute)
			assert.Equal(t, "when the name is right", answeredBy(t, pool.To(1)), "node 1")
		}
		assert.Equal(t, "connections", address.dials.Load(), 2)
	})
}

func TestAnUnprovenConnectionIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var address reusedAddress
		pool := address.pool()
		defer pool.Close()

		assert.Equal(t, "at first", answeredBy(t, pool.To(1)), "node 0")
		address.node.Store(1)
		assert.Equal(t, "soon afterwards", answeredBy(t, pool.To(1)), "node 0")
		time.Sleep(unprovenFor)
		assert.Equal(t, "later", answeredBy(t, pool.To(1)), "node 1")
	})
}
