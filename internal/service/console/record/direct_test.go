// SPDX-License-Identifier: Apache-2.0

package record

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire/peer"
)

// nodeSession is a connection on which the node could log in as itself.
type nodeSession struct {
	net.Conn
	logins *atomic.Int32
}

func (s nodeSession) Inner() net.Conn { return s.Conn }

func (s nodeSession) Login(context.Context, func(peer.Request) (peer.Answer, error)) (time.Time, error) {
	s.logins.Add(1)
	return time.Time{}, nil
}

func TestDirectFetchKeepsTheIdentity(t *testing.T) {
	cl, err := kgo.NewClient(kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var logins, dials atomic.Int32
	l := &Log{Client: cl}
	defer l.Connect(func(context.Context, string, string) (net.Conn, error) {
		dials.Add(1)
		near, far := net.Pipe()
		go func() { _, _ = far.Read(make([]byte, 1)); _ = far.Close() }()
		return peer.Session(nodeSession{near, &logins}), nil
	})()
	_, err = l.reader.Via(1, []kmsg.MetadataResponseBroker{{NodeID: 1}}).Request(t.Context(), kmsg.NewPtrFetchRequest())
	if err == nil || dials.Load() == 0 || logins.Load() > 0 {
		t.Errorf("%v after %d connections and %d logins", err, dials.Load(), logins.Load())
	}
}
