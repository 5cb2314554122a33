// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"context"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
)

func TestOneBatchOfAPartitionIsInFlight(t *testing.T) {
	c := newFakeCluster(t, Options{})
	c.send(nil, c.target(0, "a b", "c"), c.target(1, "d"), c.target(2))
	c.expect("requests", c.trace, "init", "produce 0:1/0/0 1:1/0/0", "produce 0:1/0/2")
	c.expect("acknowledgements", c.logs[0].acked, "0+2", "2+1")
}

func dropLastPartition(resp kmsg.Response) error {
	topic := &resp.(*kmsg.ProduceResponse).Topics[0]
	topic.Partitions = topic.Partitions[:len(topic.Partitions)-1]
	return nil
}

func answerWith(err *kerr.Error) func(kmsg.Response) error {
	return func(resp kmsg.Response) error {
		result := &resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		result.ErrorCode = err.Code
		result.ErrorMessage = new("the broker's reason")
		result.BaseOffset = -1
		return nil
	}
}

func TestBatchWithoutAnAcknowledgementIsRepeatedUnchanged(t *testing.T) {
	for name, tc := range map[string]struct {
		fault func(kmsg.Response) error
		want  error
	}{
		"a lost response":     {loseResponse, io.ErrUnexpectedEOF},
		"a missing partition": {dropLastPartition, ErrMissingPartition},
		"a timeout":           {answerWith(kerr.RequestTimedOut), kerr.RequestTimedOut},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFakeCluster(t, Options{})
			target := c.target(0, "a b", "c")
			c.inject(kmsg.Produce, tc.fault)
			c.send(tc.want, target)
			c.expect("acknowledgements after the failure", c.logs[0].acked)
			c.send(nil, target)
			c.expect("values", c.logs[0].values, "a", "b", "c")
			c.expect("acknowledgements", c.logs[0].acked, "0+2", "2+1")
		})
	}
}

func TestDuplicateCountsAsWritten(t *testing.T) {
	c := newFakeCluster(t, Options{})
	c.inject(kmsg.Produce, answerWith(kerr.DuplicateSequenceNumber))
	c.send(nil, c.target(0, "a b", "c"))
	c.expect("acknowledgements", c.logs[0].acked, "-1+2", "2+1")
}

func TestRandomFaultsNeitherLoseNorRepeatRecords(t *testing.T) {
	faults := []func(kmsg.Response) error{loseResponse, dropLastPartition, answerWith(kerr.NotLeaderForPartition)}
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := newFakeCluster(t, Options{MaxRequestBytes: random.IntN(300)})
		targets := []*Target{c.target(0), c.target(1), c.target(2)}
		var want [3][]string
		for i := range 40 {
			p := random.IntN(3)
			want[p] = append(want[p], strconv.Itoa(i))
			queue(targets[p], strconv.Itoa(i))
			c.inject(kmsg.Produce, faults[random.IntN(len(faults))])
			if _, err := c.sender.Send(t.Context(), targets); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
		clear(c.faults)
		c.send(nil, targets...)
		for p := range want {
			if !slices.Equal(c.logs[p].values, want[p]) {
				t.Errorf("seed %d: partition %d has %v, want %v", seed, p, c.logs[p].values, want[p])
			}
		}
	}
}

func TestSequenceWrapsAround(t *testing.T) {
	target := NewTarget("t", 0)
	target.Acknowledged = func(int64, int) {}
	target.next.first = math.MaxInt32 - 1
	queue(target, "a b c")
	target.acknowledge(0)
	if target.next.first != 1 {
		t.Errorf("next sequence = %d, want 1", target.next.first)
	}
}

func TestRequestsStayWithinTheLimit(t *testing.T) {
	c := newFakeCluster(t, Options{MaxRequestBytes: 2500})
	kilobyte := strings.Repeat("x", 1000)
	c.send(nil, c.target(0, kilobyte), c.target(1, kilobyte), c.target(2, kilobyte, strings.Repeat(kilobyte, 3)))
	c.expect("requests", c.trace, "init", "produce 0:1/0/0 1:1/0/0", "produce 2:1/0/0", "produce 2:1/0/1")
}

func TestRecreatedTopicIsRefused(t *testing.T) {
	for name, o := range map[string]Options{"idempotent": {}, "in a transaction": {TransactionalID: new("id")}} {
		t.Run(name, func(t *testing.T) {
			c := newFakeCluster(t, o)
			target := c.target(0, "a")
			c.send(nil, target)
			queue(target, "b")
			c.refuse = func(batch.View) *kerr.Error { return kerr.UnknownTopicOrPartition }
			c.send(kerr.UnknownTopicOrPartition, target)
			c.refuse = func(batch.View) *kerr.Error { return nil }

			c.topicID = [16]byte{}
			c.send(ErrTopicDeleted, target)
			c.send(kerr.UnknownTopicOrPartition, target)
			c.topicID = [16]byte{2}
			c.send(ErrTopicRecreated, target)
			c.send(ErrTopicRecreated, target)
			c.expect("values before the new topic is accepted", c.logs[0].values, "a")

			target.AcceptNewTopic()
			c.send(nil, target)
			c.expect("values", c.logs[0].values, "a", "b")
		})
	}
}

func TestTargetWithoutALeader(t *testing.T) {
	for name, tc := range map[string]struct {
		edit func(*kmsg.MetadataResponse)
		want error
	}{
		"an election":            {func(r *kmsg.MetadataResponse) { r.Topics[0].Partitions[0].Leader = -1 }, kerr.LeaderNotAvailable},
		"no such partition":      {func(r *kmsg.MetadataResponse) { r.Topics[0].Partitions = nil }, kerr.UnknownTopicOrPartition},
		"no right":               {func(r *kmsg.MetadataResponse) { r.Topics[0].ErrorCode = 29 }, kerr.TopicAuthorizationFailed},
		"an incomplete response": {func(r *kmsg.MetadataResponse) { r.Topics = nil }, kerr.LeaderNotAvailable},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFakeCluster(t, Options{TransactionalID: new("id")})
			c.inject(kmsg.Metadata, func(resp kmsg.Response) error {
				tc.edit(resp.(*kmsg.MetadataResponse))
				return nil
			})
			target := c.target(0, "a")
			c.send(tc.want, target)
			c.expect("requests", c.trace, "init")
			c.send(nil, target)
		})
	}
}

func TestBeforeRequestCanRefuse(t *testing.T) {
	refused := errors.New("the lease has ended")
	c := newFakeCluster(t, Options{BeforeRequest: func(context.Context) error { return refused }})
	c.send(refused, c.target(0, "a"))
	c.expect("requests", c.trace, "init")
}

func TestWithoutAcksABatchCountsAsWrittenWhenItIsSent(t *testing.T) {
	c := newFakeCluster(t, Options{NotIdempotent: true}, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	c.inject(kmsg.Produce, dropLastPartition)
	c.send(nil, c.target(0, "a"))
	c.expect("requests", c.trace, "produce 0:-1/-1/-1")
	c.expect("acknowledgements", c.logs[0].acked, "-1+1")
}

func TestCompressionIsUsedOnlyIfItHelps(t *testing.T) {
	long := strings.Repeat("x", 1000)
	for want, codec := range map[batch.Codec]kgo.CompressionCodec{
		1: kgo.GzipCompression(), 2: kgo.SnappyCompression(), 3: kgo.Lz4Compression(), 4: kgo.ZstdCompression(),
	} {
		c := newFakeCluster(t, Options{}, kgo.ProducerBatchCompression(codec))
		c.send(nil, c.target(0, long, "a", long+"y"))
		c.expect(want.String()+": values", c.logs[0].values, long, "a", long+"y")
		for i, want := range []batch.Codec{want, batch.None, want} {
			if got := c.logs[0].batches[i].Attributes().Codec(); got != want {
				t.Errorf("batch %d has codec %v, want %v", i, got, want)
			}
		}
	}
}

func TestBisectIsolatesARefusedRecord(t *testing.T) {
	c := newFakeCluster(t, Options{})
	c.refuse = func(b batch.View) *kerr.Error {
		if slices.Contains(c.valuesOf(b), "bad") {
			return kerr.InvalidRecord
		}
		return nil
	}
	target := c.target(1, "a b")
	header := kgo.RecordHeader{Key: "h", Value: []byte("v")}
	target.Batches[0].AddRecord(&kgo.Record{Value: []byte("bad"), Headers: []kgo.RecordHeader{header}}, 77)
	target.Batches[0].Add(1, nil, []byte("c"), nil)
	var refused *kgo.Record
	for refused == nil {
		c.send(kerr.InvalidRecord, target)
		var err error
		if refused, err = c.sender.Bisect(target); err != nil {
			t.Fatal(err)
		}
	}
	c.send(nil, target)
	c.expect("values", c.logs[1].values, "a", "b", "c")
	if refused.Partition != 1 || refused.Timestamp.UnixMilli() != 77 || len(refused.Headers) != 1 || string(refused.Value) != "bad" {
		t.Errorf("refused %+v, want the record \"bad\" of partition 1 with its time and header", refused)
	}
}

// The first attempt may have been written, and the leader would take a half with the same sequence for its duplicate.
func TestBisectAfterAnUncertainAttemptTakesANewProducerID(t *testing.T) {
	c := newFakeCluster(t, Options{})
	target := c.target(0, "a b")
	c.inject(kmsg.Produce, loseResponse)
	c.inject(kmsg.Produce, answerWith(kerr.MessageTooLarge))
	c.send(io.ErrUnexpectedEOF, target)
	c.send(kerr.MessageTooLarge, target)
	if _, err := c.sender.Bisect(target); err != nil {
		t.Fatal(err)
	}
	c.send(nil, target)
	c.expect("requests", c.trace[3:], "init", "produce 0:2/0/0", "produce 0:2/0/1")
}

func TestNewProducerIDSealsABatchAgain(t *testing.T) {
	c := newFakeCluster(t, Options{})
	target := c.target(0, "a")
	c.send(nil, target)
	queue(target, "b")
	c.inject(kmsg.Produce, answerWith(kerr.UnknownProducerID))
	c.send(kerr.UnknownProducerID, target)
	c.sender.ForgetProducerID()
	c.send(nil, target)
	c.expect("requests", c.trace[2:], "produce 0:1/0/1", "init", "produce 0:2/0/0")
}
