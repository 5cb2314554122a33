// SPDX-License-Identifier: Apache-2.0

package produce

import (
	"errors"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (c *fakeCluster) commitOffsets() error {
	topic := kmsg.TxnOffsetCommitRequestTopic{Topic: "in", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 5}}}
	return c.sender.CommitOffsets(c.Context(), &kmsg.TxnOffsetCommitRequest{
		Group: "group", Topics: []kmsg.TxnOffsetCommitRequestTopic{topic},
	})
}

func TestRequestsOfTwoTransactions(t *testing.T) {
	for v2, want := range map[bool][]string{
		false: {
			"init", "add [0]", "produce 0:1/0/0", "produce 0:1/0/1", "add group", "offsets id 1/0", "end true 1/0",
			"add [0]", "produce 0:1/0/2", "end false 1/0",
		},
		true: {"init", "produce 0:1/0/0", "produce 0:1/0/1", "offsets id 1/0", "end true 1/0", "produce 0:1/1/0", "end false 1/1"},
	} {
		c := newFakeCluster(t, Options{TransactionalID: new("id"), TransactionsV2: v2})
		target := c.target(0, "a")
		c.send(nil, target)
		queue(target, "b")
		c.send(nil, target)
		if err := errors.Join(c.commitOffsets(), c.sender.EndTransaction(t.Context(), true)); err != nil {
			t.Fatal(err)
		}
		queue(target, "c")
		c.send(nil, target)
		if err := c.sender.EndTransaction(t.Context(), false); err != nil {
			t.Fatal(err)
		}
		c.expect("requests", c.trace, want...)
		if !c.logs[0].batches[0].Attributes().Transactional() {
			t.Errorf("KIP-890 %v: the batch is not marked as transactional", v2)
		}
	}
}

func TestNothingIsSentOutsideTheTransaction(t *testing.T) {
	type results = []kmsg.AddPartitionsToTxnResponseTopicPartition
	notAttempted, denied := kerr.OperationNotAttempted.Code, kerr.TopicAuthorizationFailed.Code
	for name, tc := range map[string]struct {
		results results
		want    error
	}{
		"no partition":              {nil, ErrMissingPartition},
		"one of two partitions":     {results{{Partition: 0}}, ErrMissingPartition},
		"the cause is named first":  {results{{ErrorCode: denied}, {Partition: 1, ErrorCode: notAttempted}}, kerr.TopicAuthorizationFailed},
		"the cause is named second": {results{{ErrorCode: notAttempted}, {Partition: 1, ErrorCode: denied}}, kerr.TopicAuthorizationFailed},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFakeCluster(t, Options{TransactionalID: new("id")})
			c.inject(kmsg.AddPartitionsToTxn, func(resp kmsg.Response) error {
				resp.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions = tc.results
				return nil
			})
			targets := []*Target{c.target(0, "a"), c.target(1, "b")}
			c.send(tc.want, targets...)
			c.send(nil, targets...)
			c.expect("requests", c.trace, "init", "add [0 1]", "add [0 1]", "produce 0:1/0/0 1:1/0/0")
		})
	}
}

func TestOffsetsMustBeConfirmed(t *testing.T) {
	c := newFakeCluster(t, Options{TransactionalID: new("id"), TransactionsV2: true})
	c.inject(kmsg.TxnOffsetCommit, func(resp kmsg.Response) error {
		resp.(*kmsg.TxnOffsetCommitResponse).Topics = nil
		return nil
	})
	if err := c.commitOffsets(); !errors.Is(err, ErrMissingPartition) {
		t.Errorf("error %v, want %v", err, ErrMissingPartition)
	}
}

func TestEndTransactionIsRepeatedWithTheSameEpoch(t *testing.T) {
	c := newFakeCluster(t, Options{TransactionalID: new("id"), TransactionsV2: true})
	c.send(nil, c.target(0, "a"))
	c.inject(kmsg.EndTxn, loseResponse)
	c.inject(kmsg.EndTxn, func(resp kmsg.Response) error {
		resp.(*kmsg.EndTxnResponse).ErrorCode = kerr.ConcurrentTransactions.Code
		return nil
	})
	for i, want := range []error{io.ErrUnexpectedEOF, kerr.ConcurrentTransactions, nil} {
		if err := c.sender.EndTransaction(t.Context(), true); !errors.Is(err, want) {
			t.Errorf("attempt %d: error %v, want %v", i+1, err, want)
		}
	}
	c.expect("requests", c.trace[2:], "end true 1/0", "end true 1/0", "end true 1/0")
}

func TestVersionsFollowTheFeature(t *testing.T) {
	for level, want := range map[int16]int16{0: 11, 1: 11, 2: 12} {
		features := []kmsg.ApiVersionsResponseFinalizedFeature{{Name: "transaction.version", MaxVersionLevel: level}}
		v2 := SupportsTransactionsV2(&kmsg.ApiVersionsResponse{FinalizedFeatures: features})
		if got, _ := LimitVersions(v2).LookupMaxKeyVersion(kmsg.Produce.Int16()); got != want {
			t.Errorf("transaction.version %d: Produce version %d, want %d", level, got, want)
		}
	}
}
