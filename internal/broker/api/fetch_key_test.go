// SPDX-License-Identifier: Apache-2.0

package api

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

// pagedLog answers a read by key with the key itself. The first read of some keys is held up.
type pagedLog struct {
	*fakeLog
	reads atomic.Int32
}

type endedDownload struct{}

func (endedDownload) Notify(w replica.Waker) { w.Wake(1) }

func (l *pagedLog) Read(r replica.ReadRequest) (replica.Read, error) {
	if r.Key == nil || string(r.Key.Key) == "plain" {
		return l.fakeLog.Read(r)
	}

	isFirst := l.reads.Add(1) == 1
	switch key := string(r.Key.Key); {
	case key == "absent":
		return replica.Read{Page: &extension.KeyPage{Done: true}}, nil
	case key == "cold" && isFirst:
		return replica.Read{Page: &extension.KeyPage{}, Pending: endedDownload{}}, nil
	case key == "late" && isFirst:
		return replica.Read{}, kerr.OffsetNotAvailable
	default:
		return replica.Read{Page: &extension.KeyPage{Done: true}, Slice: storage.Slice{Bytes: []byte(key), N: len(key)}}, nil
	}
}

type pagedPartitions struct {
	fakePartitions
	log pagedLog
}

func (p *pagedPartitions) GetName(string, int32) (Partition, error) { return &p.log, nil }

func TestFetchByKey(t *testing.T) {
	t.Parallel()
	var parts pagedPartitions
	parts.log.fakeLog = parts.add("orders", 1, 1)[0]
	_, dial := serve(t, NewFetch(FetchConfig{Partitions: &parts}).Routes())
	client := dial()

	const forEver = 1 << 30
	for _, c := range []struct {
		key                string
		wait, sessionEpoch int32
		want               string
	}{
		{"warm", forEver, -1, `code 0, page true, done true, "warm"`},
		{"absent", forEver, -1, `code 0, page true, done true, ""`},
		{"cold", forEver, -1, `code 0, page true, done true, "cold"`},
		{"late", 1, -1, `code 0, page true, done true, "late"`},
		{"plain", 1, -1, `code 0, page false, done false, ""`},
		{"in a session", 1, 0, `code 0, page false, done false, ""`},
		{"malformed", forEver, -1, `code 42, page false, done false, ""`},
	} {
		parts.log.reads.Store(0)
		req := fetchFrom(12, "orders", 1, 0)
		req.MinBytes, req.MaxWaitMillis, req.SessionEpoch = 1000, c.wait, c.sessionEpoch
		tags := &req.Topics[0].Partitions[0].UnknownTags
		extension.KeyQuery{Key: []byte(c.key), Before: extension.ToEnd}.Set(tags)
		if c.key == "malformed" {
			tags.Set(extension.TagKeyQuery, []byte{1})
		}

		got := client.ask(req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		page, found, err := extension.FindKeyPage(&got.UnknownTags)
		answer := fmt.Sprintf("code %d, page %t, done %t, %q", got.ErrorCode, found, page.Done, got.RecordBatches)
		assert.Result(t, c.key, answer, err, c.want)
		assert.Equal(t, "waiters that are left", parts.log.waiting(), 0)
	}
}
