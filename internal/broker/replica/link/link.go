// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/replica"
	"gregor/internal/protocol/wire/peer"
)

const (
	fetchVersion = 17
	// KeyFlushNotice is the API key of the request that reports flushed offsets while a fetch
	// waits.
	KeyFlushNotice = 32004
	noticeTimeout  = 5 * time.Second
)

// Link connects one fetcher to one leader. It implements replica.Source.
type Link struct {
	node             int32
	fetches          *peer.Peer
	notices          *peer.Peer
	body, noticeBody []byte // of the current fetch and the current notice
	answer           replica.FetchAnswer
}

// New returns a Link of the broker with the id node. addr returns the leader's address for brokers.
// c.Timeout is the timeout of a fetch, including its wait at the leader.
func New(c peer.Config, node int32, addr func() (string, error)) *Link {
	n := c
	n.Timeout = noticeTimeout
	return &Link{node: node, fetches: peer.New(c, addr), notices: peer.New(n, addr)}
}

// Fetch implements replica.Source. After an error it closes the connection, so that the
// leader drops the session.
func (l *Link) Fetch(ctx context.Context, q *replica.FetchRequest) (*replica.FetchAnswer, error) {
	l.body = appendFetch(l.body[:0], l.node, q)
	a, err := l.fetches.Do(ctx, peer.Request{Key: int16(kmsg.Fetch), Version: fetchVersion, Flexible: true, Body: l.body})
	if err != nil {
		l.fetches.Drop()
		return nil, err
	}
	if err := parseFetch(a.Body, &l.answer); err != nil {
		a.Release()
		l.fetches.Drop()
		return nil, err
	}
	l.answer.Release = a.Release
	return &l.answer, nil
}

// Notify implements replica.Source.
func (l *Link) Notify(ctx context.Context, n *replica.FlushNotice) ([]int, error) {
	l.noticeBody = appendNotice(l.noticeBody[:0], l.node, n)
	a, err := l.notices.Do(ctx, peer.Request{Key: KeyFlushNotice, Flexible: true, Body: l.noticeBody})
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
func (l *Link) Close() {
	l.fetches.Close()
	l.notices.Close()
}
