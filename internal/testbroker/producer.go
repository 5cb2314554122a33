// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/setup"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/nonblocking"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/acl"
)

const (
	noProducerID = -1
	// usualBatchBytes fits into the smallest segment. Only a single record makes a larger batch.
	usualBatchBytes = 512 << 10
	// overheadBytes is more than a batch needs beside the key and the value of a record or a header.
	overheadBytes = 32
)

// producer writes one batch at a time on its caller's goroutine. A kgo.Client hands each record through several goroutines,
// which costs more than the broker's work when a test sends single records (bench/testbroker/records.py).
//
// It repeats a batch with the same bytes, so the leader recognizes a duplicate. After an error it must be closed.
type producer struct {
	cluster   *Cluster
	seeds     []seed // the reachable nodes when it was made
	id        int64
	sequences map[partitionID]int32
	builder   batch.Builder
	conns     map[seed]net.Conn
}

type partitionID struct {
	topic [16]byte
	index int32
}

// writeAll keeps the order of each partition's records, and sets their offsets and missing times.
func (p *producer) writeAll(ctx context.Context, topic string, view topicView, records []*kgo.Record) error {
	if err := p.identify(ctx); err != nil {
		return err
	}

	rest := slices.Clone(records)
	slices.SortStableFunc(rest, func(a, b *kgo.Record) int { return cmp.Compare(a.Partition, b.Partition) })

	for len(rest) > 0 {
		partition := partitionID{view.id, rest[0].Partition}
		taken := rest[:p.fill(rest, min(view.batchBytes, usualBatchBytes))]
		p.builder.SetProducer(p.id, 0, p.sequences[partition])
		encoded, err := p.builder.Bytes()
		if err != nil {
			return err
		}
		offset, err := p.write(ctx, topic, partition.index, encoded)
		if err != nil {
			return err
		}

		for i, r := range taken {
			r.Offset = offset + int64(i)
		}
		p.sequences[partition] = batch.AddSequence(p.sequences[partition], int32(len(taken)))
		rest = rest[len(taken):]
	}
	return nil
}

// fill begins a batch with the first record and those that follow it in the same partition, and returns their number.
func (p *producer) fill(records []*kgo.Record, limit int) int {
	p.builder.Reset()
	now := time.Now()
	for i, r := range records {
		size := overheadBytes + len(r.Key) + len(r.Value)
		var headers []batch.Header
		for _, h := range r.Headers {
			size += overheadBytes + len(h.Key) + len(h.Value)
			headers = append(headers, batch.Header(h))
		}
		if i > 0 && (r.Partition != records[0].Partition || p.builder.Size()+size > limit) {
			return i
		}

		if r.Timestamp.IsZero() {
			r.Timestamp = now
		}
		p.builder.Append(r.Timestamp.UnixMilli(), r.Key, r.Value, headers...)
	}
	return len(records)
}

// identify gets a producer id, whose epoch is always 0.
func (p *producer) identify(ctx context.Context) error {
	if p.id != noProducerID {
		return nil
	}
	return p.cluster.poll(ctx, "a producer id", func(ctx context.Context) error {
		seeds := p.cluster.seeds()
		if len(seeds) == 0 {
			return saw("no node responds")
		}
		resp := &kmsg.InitProducerIDResponse{Version: 1}
		if err := p.exchange(ctx, seeds[0], &kmsg.InitProducerIDRequest{Version: resp.Version}, resp); err != nil {
			return err
		}
		p.id = resp.ProducerID
		return finalUnlessRetriable(refused("get a producer id", kerr.ErrorForCode(resp.ErrorCode)))
	})
}

// write returns the offset of the batch's first record.
func (p *producer) write(ctx context.Context, topic string, partition int32, encoded []byte) (offset int64, _ error) {
	req := &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: int32(attemptTimeout.Milliseconds())}
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: encoded}},
	}}

	awaited := "the acknowledgement of records for " + topic + ", which may or may not have been written"
	err := p.cluster.poll(ctx, awaited, func(ctx context.Context) error {
		leader, hasLeader := p.leader(topic, partition)
		if !hasLeader {
			return saw("partition %d has no leader that responds", partition)
		}
		resp := &kmsg.ProduceResponse{Version: req.Version}
		if err := p.exchange(ctx, leader, req, resp); err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errors.New("the response lacks the partition")
		}

		result := resp.Topics[0].Partitions[0]
		offset = result.BaseOffset
		err := kerr.ErrorForCode(result.ErrorCode)
		return finalUnlessRetriable(refused("write to topic "+topic, withCode(err, *cmp.Or(result.ErrorMessage, new("")))))
	})
	return offset, err
}

// leader returns the reachable node that leads a partition in the latest epoch that any such node knows.
func (p *producer) leader(topic string, index int32) (leader seed, isFound bool) {
	epoch := int32(-1)
	for _, s := range p.cluster.seeds() {
		if known := s.services.Image().Partition(topic, index); known != nil && known.Leader == s.id && known.LeaderEpoch > epoch {
			leader, epoch = s, known.LeaderEpoch
		}
	}
	return leader, epoch >= 0
}

var requestFormatter = kmsg.NewRequestFormatter(kmsg.FormatterClientID(helperID))

// exchange sends a request of a version that is not flexible, and reads the response.
func (p *producer) exchange(ctx context.Context, to seed, req kmsg.Request, resp kmsg.Response) (err error) {
	conn, err := p.connect(ctx, to)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer func() {
		if !stop() || err != nil {
			p.disconnect(to)
		}
	}()

	if _, err := conn.Write(requestFormatter.AppendRequest(nil, req, 0)); err != nil {
		return err
	}
	var sizeAndID [8]byte
	if _, err := io.ReadFull(conn, sizeAndID[:]); err != nil {
		return fmt.Errorf("node %d has not responded: %w", to.id, cmp.Or(ctx.Err(), err))
	}
	body := make([]byte, binary.BigEndian.Uint32(sizeAndID[:])-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	return resp.ReadFrom(body)
}

// connect reaches a node as its services do, which needs no login.
func (p *producer) connect(ctx context.Context, to seed) (net.Conn, error) {
	if conn := p.conns[to]; conn != nil {
		return conn, nil
	}
	who := acl.Client{Principal: wire.Anonymous, Host: "127.0.0.1"}
	if p.cluster.security != nil {
		who.Principal = "User:" + setup.Admin
	}

	conn, err := to.services.Dial(ctx, to.services.Bootstrap(), who)
	if err != nil {
		return nil, err
	}
	p.conns[to] = nonblocking.Conn(conn)
	return p.conns[to], nil
}

func (p *producer) disconnect(from seed) {
	p.conns[from].Close()
	delete(p.conns, from)
}

// Close ends the connections.
func (p *producer) Close() {
	for s := range p.conns {
		p.disconnect(s)
	}
}
