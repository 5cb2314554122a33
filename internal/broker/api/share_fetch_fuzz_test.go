// SPDX-License-Identifier: Apache-2.0

package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/replica/delivery"
)

func shareFetchWith(partitions, acks int) []byte {
	topic := kmsg.ShareFetchRequestTopic{Partitions: make([]kmsg.ShareFetchRequestTopicPartition, partitions)}
	topic.Partitions[0].AcknowledgementBatches = make([]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch, acks)
	return (&kmsg.ShareFetchRequest{
		Version: 2, GroupID: new("g"), MaxRecords: 7, Topics: []kmsg.ShareFetchRequestTopic{topic},
	}).AppendTo(nil)
}

func TestShareRequestCutOrTooLarge(t *testing.T) {
	t.Parallel()
	whole := shareFetchWith(2, 2)
	for n := range len(whole) + 1 {
		if _, err := parseShareRequest(true, 2, whole[:n]); (err == nil) != (n == len(whole)) {
			t.Errorf("%d of %d bytes: %v", n, len(whole), err)
		}
	}
	for _, body := range [][]byte{shareFetchWith(delivery.MaxSessionPartitions+1, 0), shareFetchWith(1, maxShareAcks+1)} {
		if _, err := parseShareRequest(true, 2, body); err == nil {
			t.Errorf("a request of %d bytes was accepted", len(body))
		}
	}
}

func FuzzShareRequest(f *testing.F) {
	f.Add(shareFetchWith(2, 2))
	f.Fuzz(func(t *testing.T, body []byte) {
		q, err := parseShareRequest(true, 2, body)
		want := kmsg.ShareFetchRequest{Version: 2}
		if err != nil || want.ReadFrom(body) != nil {
			return
		}
		partitions := 0
		for _, topic := range want.Topics {
			partitions += len(topic.Partitions)
		}
		if q.maxRecords != want.MaxRecords || q.renewal != want.IsRenewAck || len(q.partitions) != partitions {
			t.Errorf("got %+v, want %+v", q, want)
		}
	})
}
