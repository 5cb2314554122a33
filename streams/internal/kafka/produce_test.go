// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/produce"
	"gregor/streams/internal/member"
	"gregor/streams/internal/task"
)

func sendBytes(t *testing.T, p *Producer, partition int32, size int, log *Changelog) {
	t.Helper()
	if err := p.Send(t.Context(), &task.Output{Topic: "out", Partition: partition, Value: make([]byte, size)}, log); err != nil {
		t.Fatal(err)
	}
}

func TestRequestsStayWithinBrokerMaxWriteBytes(t *testing.T) {
	const limit = 4096
	broker := newStubBroker()
	sizes := make(chan int, stubPartitions)
	broker.edit = func(req kmsg.Request, _ kmsg.Response) {
		if req.Key() == kmsg.Produce.Int16() {
			sizes <- len(req.AppendTo(nil))
		}
	}
	p := broker.producer(t, "", kgo.BrokerMaxWriteBytes(limit), kgo.ProducerBatchMaxBytes(2048))
	for partition := range int32(stubPartitions) {
		sendBytes(t, p, partition, 1200, nil)
	}
	p.flush(t.Context())
	if p.Err() != nil || len(sizes) != 2 {
		t.Fatalf("%d requests and the error %v, want 2 and none", len(sizes), p.Err())
	}
	if size := max(<-sizes, <-sizes); size > limit {
		t.Errorf("a request has %d bytes, want at most %d", size, limit)
	}
}

func TestRecreatedTopicCausesARollback(t *testing.T) {
	broker := newStubBroker()
	recreated := false
	broker.edit = func(_ kmsg.Request, resp kmsg.Response) {
		switch resp := resp.(type) {
		case *kmsg.ProduceResponse:
			resp.Topics[0].Partitions[0].ErrorCode = kerr.UnknownTopicOrPartition.Code
			recreated = true
		case *kmsg.MetadataResponse:
			if recreated && len(resp.Topics) > 0 {
				resp.Topics[0].TopicID = [16]byte{2}
			}
		}
	}
	p := broker.producer(t, "id")
	sendBytes(t, p, 0, 1, nil)
	p.flush(t.Context())
	if _, rollback := errors.AsType[RollbackError](p.Err()); !rollback || !errors.Is(p.Err(), produce.ErrTopicRecreated) {
		t.Errorf("error %v, want a rollback for %v", p.Err(), produce.ErrTopicRecreated)
	}
}

func TestEachBatchAdvancesItsOwnChangelog(t *testing.T) {
	broker := newStubBroker()
	var offset int64
	broker.edit = func(_ kmsg.Request, resp kmsg.Response) {
		if resp, ok := resp.(*kmsg.ProduceResponse); ok {
			offset += 10
			resp.Topics[0].Partitions[0].BaseOffset = offset
		}
	}
	p := broker.producer(t, "", kgo.ProducerBatchMaxBytes(1024))
	var first, second Changelog
	sendBytes(t, p, 0, 400, &first)
	sendBytes(t, p, 0, 400, &first)
	sendBytes(t, p, 0, 400, &second)
	p.flush(t.Context())
	if first.End.Load() != 12 || second.End.Load() != 21 {
		t.Errorf("the changelogs end at %d and %d, want 12 and 21", first.End.Load(), second.End.Load())
	}
}

func TestResponseWithoutThePartitionIsNoSuccess(t *testing.T) {
	p := newStubBroker().producer(t, "id")
	positions := Positions{"in": {0: {Offset: 5}}}
	_, fetchErr := p.Committed(t.Context(), []Partition{{"in", 0}})
	for name, err := range map[string]error{
		"OffsetFetch":     fetchErr,
		"OffsetCommit":    p.commitOffsets(t.Context(), positions, member.View{}),
		"TxnOffsetCommit": p.commitInTransaction(t.Context(), positions, member.View{}),
	} {
		if !errors.Is(err, produce.ErrMissingPartition) {
			t.Errorf("%s: error %v, want %v", name, err, produce.ErrMissingPartition)
		}
	}
}
