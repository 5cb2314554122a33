// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire/peer"
)

const (
	directFetchVersion = 13 // the first with topic ids
	// directFetchBytes are searched in about a millisecond, for which a request to the broker may have to wait.
	directFetchBytes = 256 << 10
	// maxUnusedAhead ends reading ahead for a search that keeps changing partitions.
	maxUnusedAhead = 3
)

var responseBuffers sync.Pool

// directFetcher has connections of its own to Gregor's brokers, whose buffers are reused. franz-go allocates
// one for each response, and collecting that garbage would delay the broker's producers.
type directFetcher struct {
	peers  *peer.Pool
	last   peer.Answer
	sent   *kmsg.FetchRequest // of last
	leader int
	ahead  *fetchAhead // may be nil
	unused int         // fetches ahead in a row
}

// fetchAhead is a request that is on its way while the previous response is searched.
type fetchAhead struct {
	body   []byte
	done   chan struct{}
	answer peer.Answer
	err    error
}

// Connect makes the log fetch over connections that need no login. They and the last records are valid until
// disconnect is called.
func (l *Log) Connect(dial func(ctx context.Context, network, address string) (net.Conn, error)) (disconnect func()) {
	id, _ := l.Client.OptValue(kgo.ClientID).(string)
	config := peer.Config{ClientID: id, InFlight: 1, Buffers: &responseBuffers, Dial: func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		// It must not be seen as a peer.Session: a new login would replace the person by the node.
		return struct{ net.Conn }{conn}, nil
	}}
	l.direct = &directFetcher{peers: peer.NewPool(config, l.address)}
	return func() {
		l.direct.peers.Close()
		l.direct.last.Release()
	}
}

func (l *Log) address(broker int32) (string, error) {
	for _, b := range *l.brokers.Load() {
		if b.NodeID == broker {
			return net.JoinHostPort(b.Host, fmt.Sprint(b.Port)), nil
		}
	}
	return "", kerr.BrokerNotAvailable
}

// send returns a response that is valid until the next call.
func (l *Log) send(ctx context.Context, leader int, req *kmsg.FetchRequest) (resp *kmsg.FetchResponse, err error) {
	d := l.direct
	if d == nil {
		return req.RequestWith(ctx, l.Client.Broker(leader))
	}
	d.last.Release()
	req.Version, resp = directFetchVersion, &kmsg.FetchResponse{Version: directFetchVersion}
	d.sent, d.leader = req, leader
	if d.last, err = d.receive(ctx, req.AppendTo(nil)); err != nil {
		return nil, err
	}
	return resp, resp.ReadFrom(d.last.Body)
}

func (d *directFetcher) receive(ctx context.Context, body []byte) (peer.Answer, error) {
	a := d.ahead
	d.ahead = nil
	if a == nil || !bytes.Equal(a.body, body) {
		return d.do(ctx, d.leader, body)
	}
	d.unused = 0
	select {
	case <-a.done:
		return a.answer, a.err
	case <-ctx.Done():
		return peer.Answer{}, ctx.Err()
	}
}

func (d *directFetcher) do(ctx context.Context, leader int, body []byte) (peer.Answer, error) {
	return d.peers.To(int32(leader)).Do(ctx, peer.Request{Key: int16(kmsg.Fetch), Version: directFetchVersion, Flexible: true, Body: body})
}

// readAhead repeats the last request for another offset. Its goroutine ends with the connections at the latest.
func (d *directFetcher) readAhead(ctx context.Context, offset int64) {
	d.unused++
	if d.unused > maxUnusedAhead {
		return
	}
	d.sent.Topics[0].Partitions[0].FetchOffset = offset
	a, leader := &fetchAhead{body: d.sent.AppendTo(nil), done: make(chan struct{})}, d.leader
	d.ahead = a
	go func() {
		a.answer, a.err = d.do(ctx, leader, a.body)
		close(a.done)
	}()
}
