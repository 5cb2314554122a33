// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const stubPartitions = 4

// stubBroker accepts all records, over connections in memory. Its responses to other requests are empty.
type stubBroker struct {
	mu sync.Mutex
	// edit may change a response. It is set before the first request, and calls do not overlap.
	edit func(kmsg.Request, kmsg.Response)
}

func newStubBroker() *stubBroker { return &stubBroker{edit: func(kmsg.Request, kmsg.Response) {}} }

func (s *stubBroker) producer(t testing.TB, transactionalID string, options ...kgo.Opt) *Producer {
	dial := func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go s.serve(server)
		return client, nil
	}
	cluster := Cluster{
		App: "app", Brokers: []string{"stub:1"}, Options: append(options, kgo.Dialer(dial)),
		Timeout: time.Minute, Log: slog.New(slog.DiscardHandler), TransactionsV2: true,
	}
	p, err := cluster.Producer(t.Context(), transactionalID, time.Second, func() {}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

func (s *stubBroker) serve(conn net.Conn) {
	defer conn.Close()
	var frame []byte
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		frame = slices.Grow(frame[:0], int(size))[:size]
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		req := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
		req.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		body := frame[10+binary.BigEndian.Uint16(frame[8:]):] // The header ends with the client id.
		reply := append(make([]byte, 4), frame[4:8]...)
		if req.IsFlexible() {
			body = body[1:]
			if req.Key() != kmsg.ApiVersions.Int16() {
				reply = append(reply, 0)
			}
		}
		if req.ReadFrom(body) != nil {
			return
		}
		reply = s.answer(req).AppendTo(reply)
		binary.BigEndian.PutUint32(reply, uint32(len(reply)-4))
		if _, err := conn.Write(reply); err != nil {
			return
		}
	}
}

func (s *stubBroker) answer(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		kversion.Stable().EachMaxKeyVersion(func(key, version int16) {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
		})
	case *kmsg.MetadataResponse:
		resp.Brokers = []kmsg.MetadataResponseBroker{{Host: "stub", Port: 1}}
		for _, t := range req.(*kmsg.MetadataRequest).Topics {
			topic := kmsg.MetadataResponseTopic{Topic: t.Topic, TopicID: [16]byte{1}}
			for i := range int32(stubPartitions) {
				topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: i})
			}
			resp.Topics = append(resp.Topics, topic)
		}
	case *kmsg.FindCoordinatorResponse:
		for _, key := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			resp.Coordinators = append(resp.Coordinators, kmsg.FindCoordinatorResponseCoordinator{Key: key, Host: "stub", Port: 1})
		}
	case *kmsg.InitProducerIDResponse:
		resp.ProducerID = 7
	case *kmsg.ProduceResponse:
		for _, t := range req.(*kmsg.ProduceRequest).Topics {
			topic := kmsg.ProduceResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.ProduceResponseTopicPartition{Partition: p.Partition})
			}
			resp.Topics = append(resp.Topics, topic)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.edit(req, resp)
	return resp
}
