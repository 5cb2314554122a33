// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
)

// script answers requests in turn, and repeats its last response.
type script struct {
	responses  []*kmsg.FetchResponse
	requests   []*kmsg.FetchRequest
	localStart int64
}

func (s *script) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == kmsg.ListOffsets.Int16() {
		local := []kmsg.ListOffsetsResponseTopicPartition{{Offset: s.localStart}}
		return &kmsg.ListOffsetsResponse{Version: 8, Topics: []kmsg.ListOffsetsResponseTopic{{Partitions: local}}}, nil
	}
	s.requests = append(s.requests, req.(*kmsg.FetchRequest))
	return s.responses[min(len(s.requests), len(s.responses))-1], nil
}

type partitionResult = kmsg.FetchResponseTopicPartition

func response(throttleMillis int32, p partitionResult) *kmsg.FetchResponse {
	return &kmsg.FetchResponse{ThrottleMillis: throttleMillis, Topics: []kmsg.FetchResponseTopic{{Partitions: []partitionResult{p}}}}
}

// threeRecords returns a batch with the offsets 0 to 2.
func threeRecords(t *testing.T) []byte {
	b := batch.NewBuilder(batch.None)
	for range 3 {
		b.Append(1, nil, []byte("value"))
	}
	encoded, err := b.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

func TestEmptyResponseIsAGapOnlyInTheLocalLog(t *testing.T) {
	empty := response(0, partitionResult{HighWatermark: 3})
	data := response(0, partitionResult{HighWatermark: 3, RecordBatches: threeRecords(t)})
	for localStart, wantRecords := range map[int64]bool{0: false, 1: true} {
		synctest.Test(t, func(t *testing.T) {
			leader := &script{responses: []*kmsg.FetchResponse{empty, empty, data}, localStart: localStart}
			got, err := Request{}.Send(t.Context(), Leader{}, leader)
			if err != nil || len(got.RecordBatches) > 0 != wantRecords {
				t.Errorf("local start %d: got %+v and %v, want records: %t", localStart, got, err, wantRecords)
			}
		})
	}
}

func TestSend(t *testing.T) {
	data := partitionResult{RecordBatches: threeRecords(t)}
	type responses = []*kmsg.FetchResponse
	for name, c := range map[string]struct {
		responses responses
		requests  int
		waited    time.Duration
		err       error
	}{
		"records":                        {responses{response(0, data)}, 1, 0, nil},
		"nothing to read":                {responses{response(0, partitionResult{})}, 1, 0, nil},
		"throttled, with records":        {responses{response(300, data)}, 1, 0, nil},
		"throttled, without a partition": {responses{{ThrottleMillis: 300}, response(0, data)}, 2, 300 * time.Millisecond, nil},
		"throttled, without records":     {responses{response(300, partitionResult{}), response(0, data)}, 2, 300 * time.Millisecond, nil},
		"throttled for ever":             {responses{{ThrottleMillis: 300}}, 4, time.Second, context.DeadlineExceeded},
		"throttled, with an error":       {responses{response(300, partitionResult{ErrorCode: 1})}, 1, 0, kerr.OffsetOutOfRange},
		"no partition":                   {responses{{}}, 1, 0, ErrIncomplete},
		"another partition":              {responses{response(0, partitionResult{Partition: 1})}, 1, 0, ErrIncomplete},
		"an error of the request":        {responses{{ErrorCode: kerr.UnknownTopicID.Code}}, 1, 0, kerr.UnknownTopicID},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			leader := &script{responses: c.responses}
			start := time.Now()
			_, err := Request{}.Send(ctx, Leader{}, leader)
			if waited := time.Since(start); !errors.Is(err, c.err) || len(leader.requests) != c.requests || waited != c.waited {
				t.Errorf("%s: %v after %d requests and %v, want %v after %d and %v", name, err, len(leader.requests), waited, c.err, c.requests, c.waited)
			}
		})
	}
}

func TestRequestNamesEpochAndIsolation(t *testing.T) {
	leader := &script{responses: []*kmsg.FetchResponse{response(0, partitionResult{HighWatermark: 9, LastStableOffset: 4})}}
	for committed, want := range map[bool]struct {
		isolation int8
		end       int64
	}{false: {0, 9}, true: {1, 4}} {
		resp, err := Request{Committed: committed}.Send(t.Context(), Leader{Epoch: 7}, leader)
		if err != nil {
			t.Fatal(err)
		}
		sent := leader.requests[len(leader.requests)-1]
		if epoch := sent.Topics[0].Partitions[0].CurrentLeaderEpoch; epoch != 7 {
			t.Errorf("leader epoch = %d, want 7", epoch)
		}
		if sent.IsolationLevel != want.isolation || resp.End() != want.end {
			t.Errorf("committed %v: isolation %d and end %d, want %+v", committed, sent.IsolationLevel, resp.End(), want)
		}
	}
}

func TestRecords(t *testing.T) {
	whole := threeRecords(t)
	for name, c := range map[string]struct {
		batches      []byte
		offset, next int64
		want         []int64
		cause        string
	}{
		"a batch":                     {whole, 0, 3, []int64{0, 1, 2}, ""},
		"the middle of a batch":       {whole, 2, 3, []int64{2}, ""},
		"nothing":                     {nil, 5, 5, nil, ""},
		"a cut batch after a batch":   {slices.Concat(whole, whole[:20]), 0, 3, []int64{0, 1, 2}, ""},
		"nothing but a batch cut off": {whole[:len(whole)-1], 0, 0, nil, "only a part of the batch"},
		"a batch before the offset":   {whole, 5, 5, nil, "unexpected EOF"},
	} {
		resp := Response{FetchResponseTopicPartition: &partitionResult{RecordBatches: c.batches}, request: Request{Offset: c.offset}}
		records, next, err := resp.Records(nil)
		var got []int64
		for _, r := range records {
			got = append(got, r.Offset)
		}
		hasCause := (err == nil && c.cause == "") || (err != nil && c.cause != "" && strings.Contains(err.Error(), c.cause))
		if !slices.Equal(got, c.want) || next != c.next || !hasCause {
			t.Errorf("%s: offsets %v, next %d, error %v; want %v, %d, %q", name, got, next, err, c.want, c.next, c.cause)
		}
		if err != nil && strings.Contains(err.Error(), "SetOffsets") {
			t.Errorf("%s: %v; want no advice for programmers", name, err)
		}
	}
}

func TestRecordsKeepAnErrorCodeAsTheCause(t *testing.T) {
	failed := partitionResult{ErrorCode: kerr.CorruptMessage.Code, RecordBatches: threeRecords(t)}
	if _, _, err := (Response{FetchResponseTopicPartition: &failed}).Records(nil); !errors.Is(err, kerr.CorruptMessage) {
		t.Errorf("got %v, want CORRUPT_MESSAGE", err)
	}
}
