// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has the kinds of peers: how each is slow, stalled or idle, and what a healthy one does.

// A manner is how a peer of the crowd behaves. One whose connection is closed comes again.
type manner string

const (
	slow    manner = "slow"    // It moves slowRate bytes a second, without a pause.
	stalled manner = "stalled" // It stops in the middle of a request or a response.
	idle    manner = "idle"    // It has nothing to do. A consumer waits for records, and the others keep their connections open.
	busy    manner = "busy"    // It asks again as fast as it gets responses.
)

const (
	slowRate = 200_000
	idleWait = 5 * time.Second
)

// An operation is what a healthy client does again and again. It fails if that takes longer than limit.
type operation func(limit time.Duration) error

type peerKind struct {
	name  string
	count map[manner]int
	// peer is the peer of the crowd with that number, until ctx ends.
	peer func(ctx context.Context, s *scene, m manner, number int)
	// arrive replaces peer for a peer that runs in the node, such as a connector. It returns when the peer has been created.
	arrive  func(ctx context.Context, s *scene, m manner, number int) error
	healthy func(ctx context.Context, s *scene) (operation, error)
}

func peerKinds() []peerKind {
	counts := func(active, idlers int) map[manner]int {
		return map[manner]int{slow: active, stalled: active, idle: idlers}
	}
	return []peerKind{
		{name: "consumers", count: counts(60, 120), peer: crowdConsumer, healthy: healthyConsumer},
		{name: "share-consumers", count: counts(10, 10), peer: crowdShareConsumer, healthy: healthyShareConsumer},
		{name: "producers", count: counts(30, 100), peer: crowdProducer, healthy: healthyWriter(liveTopic)},
		// A write to copiedTopic is acknowledged only when the second broker has fetched it.
		{name: "followers", count: counts(20, 20), peer: crowdFollower, healthy: healthyWriter(copiedTopic)},
		{name: "admin-clients", count: counts(15, 100), peer: crowdAdmin, healthy: healthyAdmin},
	}
}

// A line is a connection of the crowd. It reads in the manner of its peer, and is closed when ctx ends.
type line struct {
	net.Conn
	ctx    context.Context
	s      *scene
	manner manner
	// received decides when a stalled line stops reading. So its client gets through the small responses of its start.
	received int
}

const receivedBeforeStall = 200_000

func (s *scene) dialLine(ctx context.Context, addr string, m manner) (*line, error) {
	c, err := dial(addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { c.Close() })
	return &line{Conn: c, ctx: ctx, s: s, manner: m}, c.Conn.(*net.TCPConn).SetReadBuffer(64 << 10)
}

func (l *line) Read(b []byte) (int, error) {
	if l.manner == stalled && l.received > receivedBeforeStall {
		<-l.ctx.Done()
		return 0, l.ctx.Err()
	}

	n, err := l.Conn.Read(b[:min(len(b), 32<<10)])
	l.received += n
	l.s.crowdBytes.Add(int64(n))
	if l.manner == slow {
		pause(l.ctx, time.Duration(n)*time.Second/slowRate)
	}
	return n, err
}

// again calls visit with one connection after another, until ctx ends. An error only ends the connection, as it does for a client.
func (s *scene) again(ctx context.Context, m manner, visit func(ctx context.Context, c conn) error) {
	for pause(ctx, 100*time.Millisecond) {
		connection, end := context.WithCancel(ctx)
		l, err := s.dialLine(connection, s.leader.broker, m)
		if err == nil {
			_ = visit(connection, conn{l})
		}
		end()
	}
}

// readResponses repeats a request without waiting for the responses, so that the node always has one to send.
func (s *scene) readResponses(ctx context.Context, m manner, req kmsg.Request) {
	frame := frameOf(req)
	s.again(ctx, m, func(ctx context.Context, c conn) error {
		if m == idle {
			return askOnce(ctx, c, req)
		}

		go func() { _, _ = io.Copy(io.Discard, c) }() // It ends with the connection.
		for {
			if err := c.send(frame); err != nil {
				return err
			}
		}
	})
}

// askOnce keeps the connection open after its one request.
func askOnce(ctx context.Context, c conn, req kmsg.Request) error {
	if err := c.send(frameOf(req)); err != nil {
		return err
	}
	if err := c.discardResponse(); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

func (c conn) discardResponse() error {
	size, err := c.size()
	if err != nil {
		return err
	}
	_, err = io.CopyN(io.Discard, c, int64(size))
	return err
}

// fetchAll reads all partitions of a topic from an offset, with the default limits of clients.
func (s *scene) fetchAll(plan topicPlan, offset int) *kmsg.FetchRequest {
	topic := kmsg.FetchRequestTopic{TopicID: s.ids[plan.name]}
	for i := range int32(plan.partitions) {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = i, int64(offset), mib
		topic.Partitions = append(topic.Partitions, p)
	}

	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxBytes, req.Topics = 15, 50*mib, []kmsg.FetchRequestTopic{topic}
	req.MinBytes, req.MaxWaitMillis = 1, int32(idleWait.Milliseconds())
	return req
}

func crowdConsumer(ctx context.Context, s *scene, m manner, _ int) {
	if m != idle {
		s.readResponses(ctx, m, s.fetchAll(wideTopic, 0))
		return
	}

	s.idleConsumers.Add(1)
	frame := frameOf(s.fetchAll(wideTopic, wideTopic.batches))
	s.again(ctx, m, func(_ context.Context, c conn) error {
		for {
			if err := c.send(frame); err != nil {
				return err
			}
			if err := c.discardResponse(); err != nil {
				return err
			}
			s.idleResponses.Add(1)
		}
	})
}

// crowdFollower fetches as the second broker does when it repairs a log. That leaves the position of the real follower alone.
func crowdFollower(ctx context.Context, s *scene, m manner, _ int) {
	req := s.fetchAll(copiedTopic, 0)
	req.ReplicaState.ID = 2
	if m == idle {
		req.MaxBytes = 1
	}
	s.readResponses(ctx, m, req)
}

func crowdAdmin(ctx context.Context, s *scene, m manner, _ int) {
	s.readResponses(ctx, m, &kmsg.MetadataRequest{Version: 8})
}

func crowdProducer(ctx context.Context, s *scene, m manner, _ int) {
	if m == idle {
		s.readResponses(ctx, m, produceRequest(dumpTopic.name, 0, batchesOf(1, 100)...))
		return
	}

	frame := frameOf(produceRequest(dumpTopic.name, 0, batchesOf(1, 1_000_000)...))
	s.again(ctx, m, func(ctx context.Context, c conn) error {
		const piecesPerSecond = 10
		for rest := frame; len(rest) > 0 && (m == slow || len(rest) > len(frame)/2); {
			n := min(len(rest), slowRate/piecesPerSecond)
			if err := c.send(rest[:n]); err != nil {
				return err
			}
			rest = rest[n:]
			s.crowdBytes.Add(int64(n))
			if m == slow {
				pause(ctx, time.Second/piecesPerSecond)
			}
		}
		return c.discardResponse() // A stalled producer waits here until the node closes its connection.
	})
}

// shareClient returns a member of a share group that reads a topic from its start. It is closed when ctx ends.
func (s *scene) shareClient(ctx context.Context, group, topic string, opts ...kgo.Opt) (*kgo.Client, error) {
	c, err := dial(s.leader.broker)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	alter := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}}
	resp, err := ask[*kmsg.IncrementalAlterConfigsResponse](c, alter)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.Resources[0].ErrorCode); err != nil {
		return nil, err
	}

	opts = append(opts, kgo.WithContext(ctx), kgo.SeedBrokers(s.leader.broker), kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
	cl, err := kgo.NewClient(opts...)
	if err == nil {
		context.AfterFunc(ctx, cl.Close)
	}
	return cl, err
}

func crowdShareConsumer(ctx context.Context, s *scene, m manner, number int) {
	topic := sharedTopic.name
	if m == idle {
		topic = dumpTopic.name
	}
	dialer := kgo.Dialer(func(_ context.Context, _, addr string) (net.Conn, error) { return s.dialLine(ctx, addr, m) })
	cl, err := s.shareClient(ctx, fmt.Sprint(m, number), topic, dialer)
	for err == nil && ctx.Err() == nil {
		cl.PollFetches(ctx)
	}
}

// within closes a connection unless work ends in time.
func (c conn) within(limit time.Duration, work func() error) error {
	timer := time.AfterFunc(limit, func() { c.Close() })
	err := work()
	if !timer.Stop() {
		return fmt.Errorf("no response in %v", limit)
	}
	return err
}

// overOneConnection returns an operation whose connection lasts until ctx ends.
func (s *scene) overOneConnection(ctx context.Context, work func(conn) error) (operation, error) {
	c, err := dial(s.leader.broker)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { c.Close() })
	return func(limit time.Duration) error { return c.within(limit, func() error { return work(c) }) }, nil
}

func healthyWriter(plan topicPlan) func(context.Context, *scene) (operation, error) {
	return func(ctx context.Context, s *scene) (operation, error) {
		batches := batchesOf(plan.partitions, 700)
		return s.overOneConnection(ctx, func(c conn) error {
			_, err := c.produce(plan.name, 0, batches...)
			return err
		})
	}
}

func healthyConsumer(ctx context.Context, s *scene) (operation, error) {
	req := s.fetchAll(liveTopic, 0)
	for i := range req.Topics[0].Partitions {
		req.Topics[0].Partitions[i].PartitionMaxBytes = int32(liveTopic.recordBytes + 200) // That is room for the first batch.
	}

	return s.overOneConnection(ctx, func(c conn) error {
		resp, err := ask[*kmsg.FetchResponse](c, req)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 {
			return fmt.Errorf("no topic, and error code %d", resp.ErrorCode)
		}
		for _, p := range resp.Topics[0].Partitions {
			if len(p.RecordBatches) < liveTopic.recordBytes {
				return fmt.Errorf("partition %d has %d bytes and error code %d, want its first batch", p.Partition, len(p.RecordBatches), p.ErrorCode)
			}
		}
		return nil
	})
}

// healthyShareConsumer writes a record and receives it.
func healthyShareConsumer(ctx context.Context, s *scene) (operation, error) {
	cl, err := s.shareClient(ctx, "healthy", queueTopic.name, kgo.ProducerLinger(0), kgo.FetchMaxWait(100*time.Millisecond))
	return func(limit time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		sent := &kgo.Record{Topic: queueTopic.name, Value: []byte("job")}
		if err := cl.ProduceSync(ctx, sent).FirstErr(); err != nil {
			return err
		}

		for ctx.Err() == nil {
			for _, r := range cl.PollFetches(ctx).Records() {
				if r.Offset == sent.Offset {
					return nil
				}
			}
		}
		return fmt.Errorf("no record in %v", limit)
	}, err
}

// healthyAdmin opens a connection for each request, as a command does.
func healthyAdmin(_ context.Context, s *scene) (operation, error) {
	return s.overNewConnections(func(c conn) error {
		resp, err := ask[*kmsg.MetadataResponse](c, &kmsg.MetadataRequest{Version: 8})
		if err == nil && len(resp.Topics) < len(s.ids) {
			return errors.New("the metadata lacks topics")
		}
		return err
	}), nil
}

// healthyNewWriter sends what the producers of the crowd send, and never becomes a prompt connection.
func healthyNewWriter(_ context.Context, s *scene) (operation, error) {
	batches := batchesOf(1, 1_000_000)
	return s.overNewConnections(func(c conn) error {
		_, err := c.produce(dumpTopic.name, 0, batches...)
		return err
	}), nil
}

func (s *scene) overNewConnections(work func(conn) error) operation {
	return func(limit time.Duration) error {
		c, err := dial(s.leader.broker)
		if err != nil {
			return err
		}
		defer c.Close()
		return c.within(limit, func() error { return work(c) })
	}
}
