// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

func TestOnlyTheNumberOfRecordsOfAShareFetchIsLowered(t *testing.T) {
	t.Parallel()
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("worker"))
	fetch := func(version int16, records int32) []byte {
		return formatter.AppendRequest(nil, &kmsg.ShareFetchRequest{
			MaxWaitMillis: min(records, 100),
			Version:       version, GroupID: new("workers"), MemberID: new("m"), MaxRecords: records, BatchSize: 500, ShareAcquireMode: 1,
			Topics: []kmsg.ShareFetchRequestTopic{{Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: 3}}}},
		}, 7)
	}
	for _, version := range []int16{1, 2} {
		for most, want := range map[int64]int32{0: 0, 499: 499, 501: 500, 1 << 40: 500} {
			got := assert.Must(withMaxRecords(fetch(version, 500), most))
			assert.Equal(t, fmt.Sprintf("version %d with at most %d", version, most), got, fetch(version, want))
		}
	}

	other := formatter.AppendRequest(nil, kmsg.NewPtrMetadataRequest(), 8)
	assert.Equal(t, "another request", assert.Must(withMaxRecords(other, 1)), other)
	if _, err := withMaxRecords(fetch(2, 500)[:20], 1); err == nil {
		t.Error("a part of a request has passed without a limit")
	}
}

func TestALimitedShareConsumerAcquiresNothingBetweenPolls(t *testing.T) {
	t.Parallel()
	limit := &shareLimit{total: 3, atOnce: func() int64 { return 2 }}
	assert.Equal(t, "the first request", limit.most(), 2)

	limit.OnFetchRecordBuffered(nil)
	limit.OnFetchRecordUnbuffered(nil, false)
	assert.Equal(t, "a request after a dropped record", limit.most(), 2)

	limit.OnFetchRecordBuffered(nil)
	limit.OnFetchRecordBuffered(nil)
	limit.OnPollStart(t.Context())
	limit.OnFetchRecordUnbuffered(nil, true)
	limit.OnFetchRecordUnbuffered(nil, true)
	assert.Equal(t, "a request while the poll returns", limit.most(), 0)

	limit.OnPollStart(t.Context())
	assert.Equal(t, "a request of the next poll", limit.most(), 1)
}
