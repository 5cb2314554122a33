// SPDX-License-Identifier: Apache-2.0

package client

// This file has a share consumer acquire a given number of records in all, and no more.
//
// Each acquisition counts towards the delivery limit of a record, so a consumer must not acquire records that it will not process.
// Each ShareFetch request says how many records it wants, but franz-go fixes that number when the client is made. A small number
// is slow, because each response carries whole batches. A large number takes too many at the end: of 2,500 wanted records, two
// requests for 2,000 take 4,000. A second client for the last 500 would wait up to a heartbeat interval for its assignment.
//
// So the consumer counts the records that have arrived, and its connections lower the number in each request to what is still
// wanted. With NoPrefetch, only one request to all brokers is under way, and it is sent after the records of the former one have
// been counted. A request for no records is valid, and acquires none.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/bounded"
)

// LimitShareRecords returns opts with what makes one share consumer acquire at most total records. Each request calls
// atOnce, on any goroutine, for the most that it may acquire.
func LimitShareRecords(opts []kgo.Opt, total int, atOnce func() int64) ([]kgo.Opt, error) {
	// Only a client can tell which dialer the options have. This one never connects.
	configured, err := bounded.NewClient(opts...)
	if err != nil {
		return nil, err
	}
	defer configured.Close()
	dial := configured.OptValue(kgo.Dialer).(DialFunc)

	limit := &shareLimit{total: int64(total), atOnce: atOnce}
	limitedDial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return limitedConn{Conn: conn, limit: limit}, nil
	}
	return append(slices.Clip(opts), NoPrefetch(), kgo.ShareMaxRecords(int32(min(total, math.MaxInt32))), kgo.ShareMaxRecordsStrict(),
		kgo.WithHooks(limit), kgo.Dialer(limitedDial)), nil
}

// shareLimit counts the records of a client.
type shareLimit struct {
	total  int64
	atOnce func() int64
	// finished is what polled was when the last poll began. The caller is done with those records.
	acquired, polled, finished atomic.Int64
}

func (l *shareLimit) OnFetchRecordBuffered(*kgo.Record) { l.acquired.Add(1) }

// OnFetchRecordUnbuffered lets the client replace a record that it has dropped before any poll.
func (l *shareLimit) OnFetchRecordUnbuffered(_ *kgo.Record, polled bool) {
	if polled {
		l.polled.Add(1)
	} else {
		l.acquired.Add(-1)
	}
}

func (l *shareLimit) OnPollStart(context.Context) { l.finished.Store(l.polled.Load()) }

// most returns how many records a request may acquire. In spite of NoPrefetch, franz-go may send one more request while a poll
// returns. That one gets no records, because nobody could renew their locks while the caller works on those of the poll.
func (l *shareLimit) most() int64 {
	acquired := l.acquired.Load()
	if acquired > l.finished.Load() {
		return 0
	}
	return min(max(l.total-acquired, 0), l.atOnce())
}

// limitedConn lies above TLS. Each call of Write must have one whole request.
type limitedConn struct {
	net.Conn
	limit *shareLimit
}

func (c limitedConn) Write(request []byte) (int, error) {
	request, err := withMaxRecords(request, c.limit.most())
	if err != nil {
		return 0, fmt.Errorf("cannot limit the records of a share consumer: %w", err)
	}
	return c.Conn.Write(request)
}

// withMaxRecords returns a request of the same size. If that is a ShareFetch, it asks for at most so many records.
func withMaxRecords(request []byte, most int64) ([]byte, error) {
	header := kbin.Reader{Src: request}
	if size := header.Int32(); int(size) != len(header.Src) {
		return nil, errors.New("the client has not written one whole request")
	}
	if header.Int16() != kmsg.ShareFetch.Int16() {
		return request, nil
	}

	fetch := kmsg.ShareFetchRequest{Version: header.Int16()}
	header.Int32()          // the correlation id
	header.NullableString() // the client id
	kmsg.SkipTags(&header)
	if err := fetch.ReadFrom(header.Src); err != nil {
		return nil, err
	}
	fetch.MaxRecords = int32(min(int64(fetch.MaxRecords), most))
	if most == 0 {
		fetch.MaxWaitMillis = 0 // The acknowledgements would wait behind the request.
	}
	return fetch.AppendTo(slices.Clone(request[:len(request)-len(header.Src)])), nil
}
