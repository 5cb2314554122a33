// SPDX-License-Identifier: Apache-2.0

package bykey

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/expect"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

// scriptedLeader gives its answers to Produce requests in turn, and repeats the last one.
type scriptedLeader struct {
	page      *extension.KeyPage
	answers   []error
	batches   [][]byte
	producers int64
}

func (s *scriptedLeader) topic() *Topic {
	return &Topic{name: "t", timeout: time.Minute, cluster: s, broker: func(int32) kmsg.Requestor { return s }}
}

func (s *scriptedLeader) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.InitProducerIDRequest:
		s.producers++
		return &kmsg.InitProducerIDResponse{ProducerID: s.producers}, nil
	case *kmsg.FetchRequest:
		partitions := make([]kmsg.FetchResponseTopicPartition, 1)
		if s.page != nil {
			s.page.Set(&partitions[0].UnknownTags)
		}
		return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Partitions: partitions}}}, nil
	case *kmsg.ProduceRequest:
		answer := s.answers[min(len(s.batches), len(s.answers)-1)]
		s.batches = append(s.batches, bytes.Clone(req.Topics[0].Partitions[0].Records))
		partitions := []kmsg.ProduceResponseTopicPartition{{BaseOffset: 42}}
		if code, ok := errors.AsType[*kerr.Error](answer); ok {
			partitions[0].ErrorCode, answer = code.Code, nil
		}
		return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: partitions}}}, answer
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)}}}, nil
}

func TestOutcomesOfAnAppend(t *testing.T) {
	conflict, noConnection := kerr.InvalidUpdateVersion, &net.OpError{Op: "dial", Err: io.EOF}
	for name, c := range map[string]struct {
		answers []error
		want    error
	}{
		"written":                          {[]error{nil}, nil},
		"conflict":                         {[]error{conflict}, ErrConflict},
		"too large, and not split":         {[]error{kerr.MessageTooLarge, nil}, kerr.MessageTooLarge},
		"lost, then written":               {[]error{io.EOF, kerr.NotLeaderForPartition, nil}, nil},
		"lost, then conflict":              {[]error{io.EOF, conflict}, ErrUnknownOutcome},
		"lost, then denied":                {[]error{io.EOF, kerr.TopicAuthorizationFailed}, ErrUnknownOutcome},
		"lost, then producer forgotten":    {[]error{io.EOF, kerr.OutOfOrderSequenceNumber, nil}, ErrUnknownOutcome},
		"deposed, then conflict":           {[]error{kerr.NotLeaderForPartition, conflict}, ErrUnknownOutcome},
		"not replicated, then refused":     {[]error{kerr.NotEnoughReplicasAfterAppend, kerr.NotEnoughReplicas}, ErrUnknownOutcome},
		"an error that tells nothing":      {[]error{kerr.UnknownServerError}, ErrUnknownOutcome},
		"a duplicate without an offset":    {[]error{kerr.DuplicateSequenceNumber}, ErrUnknownOutcome},
		"not sent or refused, conflict":    {[]error{noConnection, kerr.NotEnoughReplicas, conflict}, ErrConflict},
		"refused until the time is over":   {[]error{kerr.NotEnoughReplicas}, context.DeadlineExceeded},
		"producer forgotten, then written": {[]error{kerr.UnknownProducerID, nil}, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			leader := &scriptedLeader{page: &extension.KeyPage{Done: true, Indexed: true, Conditional: true}, answers: c.answers}
			topic := leader.topic()
			at, err := topic.Append(t.Context(), []byte("k"), 41, []*kgo.Record{{}, {}})
			if !errors.Is(err, c.want) || (err == nil && at.Offset != 43) {
				t.Errorf("%s: offset %d and %v, want %v", name, at.Offset, err, c.want)
			}

			unknown := errors.Is(err, ErrUnknownOutcome)
			_, hasCode := errors.AsType[*kerr.Error](err)
			if unknown && (hasCode || errors.Is(err, ErrConflict) || errors.Is(err, context.DeadlineExceeded)) {
				t.Errorf("%s: the unknown outcome also matches a refusal: %v", name, err)
			}
			assert.Equal(t, name+": the producer is dropped", topic.producers.take() == nil, unknown)
			same := bytes.Equal(leader.batches[0], leader.batches[len(leader.batches)-1])
			assert.Equal(t, name+": attempts have the same bytes", same, !errors.Is(c.answers[0], kerr.UnknownProducerID))
		})
	}
}

func TestNoConditionIsSentUnlessItWillBeChecked(t *testing.T) {
	for _, page := range []*extension.KeyPage{nil, {Done: true, Indexed: true}} {
		leader := &scriptedLeader{page: page, answers: []error{nil}}
		_, err := leader.topic().Append(t.Context(), []byte("k"), expect.None, []*kgo.Record{{}})
		if !errors.Is(err, ErrNotConditional) || len(leader.batches) > 0 {
			t.Errorf("page %v: %v after %d batches, want ErrNotConditional and none", page, err, len(leader.batches))
		}
	}
}

func TestInvalidAppends(t *testing.T) {
	for want, records := range map[string][]*kgo.Record{
		"at least one": nil,
		"itself":       {{Headers: []kgo.RecordHeader{{Key: expect.Header}}}},
		"64 MiB":       {{Value: make([]byte, MaxAppendBytes)}},
	} {
		_, err := new(Topic).Append(t.Context(), []byte("k"), 0, records)
		assert.Result(t, "Append", "", err, "error: "+want)
	}
}
