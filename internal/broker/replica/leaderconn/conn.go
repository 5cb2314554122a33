// SPDX-License-Identifier: Apache-2.0

package leaderconn

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/replica"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire/peer"
)

const (
	fetchVersion  = 17
	noticeTimeout = 5 * time.Second
)

// Conn connects one fetcher to one leader. It implements replica.Source.
type Conn struct {
	node             int32
	fetches          *peer.Peer
	notices          *peer.Peer
	body, noticeBody []byte // of the current fetch and the current notice
	answer           replica.FetchAnswer
}

// New returns a Conn of the broker with the id node. addr returns the leader's address for brokers.
// cfg.Timeout is the timeout of a fetch, including its wait at the leader.
func New(cfg peer.Config, node int32, addr func() (string, error)) *Conn {
	n := cfg
	n.Timeout = noticeTimeout
	return &Conn{node: node, fetches: peer.New(cfg, addr), notices: peer.New(n, addr)}
}

// Fetch implements replica.Source. After an error it closes the connection, so that the
// leader drops the session.
func (c *Conn) Fetch(ctx context.Context, q *replica.FetchRequest) (*replica.FetchAnswer, error) {
	c.body = appendFetch(c.body[:0], c.node, q)
	a, err := c.fetches.Do(ctx, peer.Request{Key: int16(kmsg.Fetch), Version: fetchVersion, Flexible: true, Body: c.body})
	if err != nil {
		c.fetches.Drop()
		return nil, err
	}
	if err := parseFetch(a.Body, &c.answer); err != nil {
		a.Release()
		c.fetches.Drop()
		return nil, err
	}
	c.answer.Release = a.Release
	return &c.answer, nil
}

// Notify implements replica.Source.
func (c *Conn) Notify(ctx context.Context, n *replica.FlushNotice) ([]int, error) {
	c.noticeBody = appendNotice(c.noticeBody[:0], c.node, n)
	a, err := c.notices.Do(ctx, peer.Request{Key: extension.KeyFlushNotice, Flexible: true, Body: c.noticeBody})
	if err != nil {
		return nil, err
	}
	defer a.Release()
	code, left, err := parseNoticeAnswer(a.Body)
	if err == nil && code != 0 {
		err = fmt.Errorf("report flushed offsets: %w", kerr.ErrorForCode(code))
	}
	return left, err
}

// Close implements replica.Source.
func (c *Conn) Close() {
	c.fetches.Close()
	c.notices.Close()
}
