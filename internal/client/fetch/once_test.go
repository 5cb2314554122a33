// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

// throttlingLeader leaves its first answer empty.
type throttlingLeader struct{ versions []int16 }

func (l *throttlingLeader) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	l.versions = append(l.versions, req.MaxVersion())
	if len(l.versions) == 1 {
		return &kmsg.FetchResponse{ThrottleMillis: 1}, nil
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{{}}}}}, nil
}

func TestOnceByNameOutlastsAQuota(t *testing.T) {
	t.Parallel()
	leader, id := &throttlingLeader{}, [16]byte{1}
	got, err := Once(t.Context(), leader, []Partition{{Topic: "t", TopicID: id, ByName: true}}, 1)
	assert.NoError(t, err)
	assert.Equal(t, "the answer", got, []Batches{{id, true, &kmsg.FetchResponseTopicPartition{}}})
	assert.Equal(t, "the highest versions", leader.versions, []int16{12, 12})
}
