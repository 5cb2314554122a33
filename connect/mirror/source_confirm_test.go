// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect/mirror/internal/offsets"
	"gregor/internal/client"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// narrowLeader has one batch for each topic, and room for one in each answer.
type narrowLeader map[string][]byte

func (l narrowLeader) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	var asked kmsg.FetchRequest
	if err := asked.ReadFrom(req.AppendTo(nil)); err != nil {
		return nil, err
	}
	topic := asked.Topics[0].Topic
	partitions := []kmsg.FetchResponseTopicPartition{{RecordBatches: l[topic]}}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: topic, Partitions: partitions}}}, nil
}

func TestEachPollOfATopicWithoutAnIDIsConfirmed(t *testing.T) {
	const millis = 5000
	at := func(offset int64, value string) []byte {
		b := batch.NewBuilder(batch.Gzip)
		b.SetBaseOffset(offset)
		b.Append(millis, nil, []byte(value))
		return assert.Must(b.Bytes())
	}
	leader := narrowLeader{"again": at(4, "x"), "same": at(4, "a"), "compacted": at(7, "a")}
	position := offsets.Position{Next: 5, Checksum: offsets.Checksum(millis, nil, []byte("a"))}
	var cursors []*cursor
	for _, topic := range []string{"again", "same", "compacted", "empty"} {
		cursors = append(cursors, &cursor{TopicPartition: client.TopicPartition{Topic: topic}, position: position})
	}

	task := &sourceTask{config: properties("admin.timeout.ms=60000")}
	var doubted []string
	for _, c := range assert.Must(task.doubtedAt(t.Context(), leader, cursors)) {
		doubted = append(doubted, c.Topic)
	}
	assert.Equal(t, "the doubted topics", doubted, []string{"again", "compacted", "empty"})
}
