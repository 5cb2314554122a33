// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
)

// fakeCluster is one broker with the topic "t" of three partitions. It checks sequences as a leader does.
type fakeCluster struct {
	*testing.T
	sender  *Sender
	topicID [16]byte // It is zero while the topic is deleted.
	id      producerID
	v2      bool
	logs    [3]fakeLog
	trace   []string // The requests, except those for metadata.
	// refuse may return an error code for a batch, which is then not written.
	refuse func(batch.View) *kerr.Error
	// faults are applied to the next responses of a kind. One that returns an error loses the response.
	faults map[kmsg.Key][]func(kmsg.Response) error
}

type fakeLog struct {
	batches []batch.View
	values  []string
	acked   []string // The calls of Acknowledged, as offset+count.
}

func newFakeCluster(t *testing.T, o Options, clientOptions ...kgo.Opt) *fakeCluster {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression())}, clientOptions...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	c := &fakeCluster{T: t, sender: NewSender(client, o), topicID: [16]byte{1}, v2: o.TransactionsV2}
	c.faults = map[kmsg.Key][]func(kmsg.Response) error{}
	c.refuse = func(batch.View) *kerr.Error { return nil }
	c.sender.cluster = c
	c.sender.broker = func(int32) kmsg.Requestor { return c }
	return c
}

func (c *fakeCluster) inject(key kmsg.Key, fault func(kmsg.Response) error) {
	c.faults[key] = append(c.faults[key], fault)
}

func loseResponse(kmsg.Response) error { return io.ErrUnexpectedEOF }

func (c *fakeCluster) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, key := c.answer(req), kmsg.Key(req.Key())
	if len(c.faults[key]) == 0 {
		return resp, nil
	}
	fault := c.faults[key][0]
	c.faults[key] = c.faults[key][1:]
	return resp, fault(resp)
}

func (c *fakeCluster) answer(req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		topic := kmsg.MetadataResponseTopic{Topic: req.Topics[0].Topic, TopicID: c.topicID}
		topic.Partitions = []kmsg.MetadataResponseTopicPartition{{Partition: 0}, {Partition: 1}, {Partition: 2}}
		if c.topicID == [16]byte{} {
			topic.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}
	case *kmsg.InitProducerIDRequest:
		c.trace = append(c.trace, "init")
		c.id.id++
		return &kmsg.InitProducerIDResponse{ProducerID: c.id.id, ProducerEpoch: c.id.epoch}
	case *kmsg.AddPartitionsToTxnRequest:
		c.trace = append(c.trace, fmt.Sprint("add ", req.Topics[0].Partitions))
		topic := kmsg.AddPartitionsToTxnResponseTopic{Topic: "t"}
		for _, p := range req.Topics[0].Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p})
		}
		return &kmsg.AddPartitionsToTxnResponse{Topics: []kmsg.AddPartitionsToTxnResponseTopic{topic}}
	case *kmsg.AddOffsetsToTxnRequest:
		c.trace = append(c.trace, "add "+req.Group)
		return &kmsg.AddOffsetsToTxnResponse{}
	case *kmsg.TxnOffsetCommitRequest:
		c.trace = append(c.trace, fmt.Sprintf("offsets %s %d/%d", req.TransactionalID, req.ProducerID, req.ProducerEpoch))
		topic := kmsg.TxnOffsetCommitResponseTopic{Topic: "in", Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{}}}
		return &kmsg.TxnOffsetCommitResponse{Topics: []kmsg.TxnOffsetCommitResponseTopic{topic}}
	case *kmsg.EndTxnRequest:
		c.trace = append(c.trace, fmt.Sprintf("end %v %d/%d", req.Commit, req.ProducerID, req.ProducerEpoch))
		if c.v2 {
			return &kmsg.EndTxnResponse{ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch + 1}
		}
		return kmsg.NewPtrEndTxnResponse()
	}
	return c.produce(req.(*kmsg.ProduceRequest))
}

// produce traces each batch as partition:id/epoch/sequence.
func (c *fakeCluster) produce(req *kmsg.ProduceRequest) kmsg.Response {
	line, topic := "produce", kmsg.ProduceResponseTopic{Topic: "t"}
	for _, p := range req.Topics[0].Partitions {
		b := batch.View(slices.Clone(p.Records))
		line += fmt.Sprintf(" %d:%d/%d/%d", p.Partition, b.ProducerID(), b.ProducerEpoch(), b.BaseSequence())
		result := kmsg.ProduceResponseTopicPartition{Partition: p.Partition, BaseOffset: -1}
		if err := c.refuse(b); err != nil {
			result.ErrorCode = err.Code
		} else {
			result.BaseOffset = c.write(&c.logs[p.Partition], b)
		}
		topic.Partitions = append(topic.Partitions, result)
	}
	c.trace = append(c.trace, line)
	return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{topic}}
}

func (c *fakeCluster) write(log *fakeLog, b batch.View) (offset int64) {
	var expected int32
	if n := len(log.batches); n > 0 && b.HasProducerID() {
		last := log.batches[n-1]
		if slices.Equal(last, b) {
			return int64(len(log.values)) - int64(b.Count())
		}
		if last.ProducerID() == b.ProducerID() && last.ProducerEpoch() == b.ProducerEpoch() {
			expected = last.LastSequence() + 1
		}
	}
	if b.HasProducerID() && b.BaseSequence() != expected {
		c.Errorf("sequence %d, want %d", b.BaseSequence(), expected)
	}
	offset = int64(len(log.values))
	log.batches = append(log.batches, b)
	log.values = append(log.values, c.valuesOf(b)...)
	return offset
}

func (c *fakeCluster) valuesOf(b batch.View) (values []string) {
	err := b.Each(nil, func(r batch.Record) error {
		values = append(values, string(r.Value))
		return nil
	})
	if err = errors.Join(err, b.CheckCRC()); err != nil {
		c.Errorf("invalid batch: %v", err)
	}
	return values
}

// target returns a target with a batch for each text, which has a record for each word.
func (c *fakeCluster) target(index int32, texts ...string) *Target {
	t := NewTarget("t", index)
	t.Acknowledged = func(offset int64, records int) {
		c.logs[index].acked = append(c.logs[index].acked, fmt.Sprintf("%d+%d", offset, records))
	}
	queue(t, texts...)
	return t
}

func queue(t *Target, texts ...string) {
	for _, text := range texts {
		b := NewBatch()
		for word := range strings.FieldsSeq(text) {
			b.Add(1, nil, []byte(word), nil)
		}
		t.Batches = append(t.Batches, b)
	}
}

// send makes one attempt, and expects want as its first error.
func (c *fakeCluster) send(want error, targets ...*Target) {
	c.Helper()
	failed, err := c.sender.Send(c.Context(), targets)
	if len(failed) > 0 {
		err = failed[0].Err()
		if err == nil {
			c.Fatal("a failed target has no error")
		}
	}
	if !errors.Is(err, want) {
		c.Fatalf("Send: error %v, want %v", err, want)
	}
}

func (c *fakeCluster) expect(what string, got []string, want ...string) {
	c.Helper()
	if !slices.Equal(got, want) {
		c.Errorf("%s = %q, want %q", what, got, want)
	}
}
