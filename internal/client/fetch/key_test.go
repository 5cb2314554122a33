// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

// keyPages answers with its pages, throttled, and then reports lost records.
type keyPages []extension.KeyPage

func (pages *keyPages) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	p := kmsg.FetchResponseTopicPartition{HighWatermark: 90, ErrorCode: kerr.CorruptMessage.Code}
	if len(*pages) > 0 {
		(*pages)[0].Set(&p.UnknownTags)
		p.ErrorCode, *pages = 0, (*pages)[1:]
	}
	topic := kmsg.FetchResponseTopic{Partitions: []kmsg.FetchResponseTopicPartition{p}}
	return &kmsg.FetchResponse{ThrottleMillis: 1, Topics: []kmsg.FetchResponseTopic{topic}}, nil
}

func TestPagesOfAKeyAdvance(t *testing.T) {
	for name, c := range map[string]struct {
		backward bool
		pages    keyPages
		want     [2]int64
	}{
		"forward":        {false, keyPages{{Reached: 10, End: 90}, {Reached: 40, End: 90}}, [2]int64{40, 90}},
		"backward":       {true, keyPages{{Reached: 90, End: 90}, {Reached: 40, End: 90}}, [2]int64{10, 40}},
		"forward, done":  {false, keyPages{{Reached: 90, End: 90, Done: true}}, [2]int64{90, 90}},
		"backward, done": {true, keyPages{{Reached: 40, End: 90, Done: true}}, [2]int64{10, 10}},
	} {
		req := Request{Offset: 10, Key: &extension.KeyQuery{Backward: c.backward, Before: extension.ToEnd}}
		from, to := assert.Must(req.Send(t.Context(), Leader{}, &c.pages)).Unsearched()
		assert.Equal(t, name, [2]int64{from, to}, c.want)
	}
}

func TestLostRecordsOfAKeyAreNotRetried(t *testing.T) {
	_, err := ProbeKeys(0).Send(t.Context(), Leader{}, &keyPages{})
	if !errors.Is(err, ErrLostRecords) || kerr.IsRetriable(MarkConnectionError(err)) {
		t.Errorf("got %v, want a final ErrLostRecords", err)
	}
}
