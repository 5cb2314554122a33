// SPDX-License-Identifier: Apache-2.0

package task

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/testing/assert"
)

func TestATopicThatASourceMayNotDescribeIsNotTakenForMissing(t *testing.T) {
	ids, hidden := topicIDsIn(&kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
		{Topic: new("visible"), TopicID: [16]byte{15: 1}},
		{Topic: new("missing"), ErrorCode: kerr.UnknownTopicOrPartition.Code},
		{Topic: new("denied"), ErrorCode: kerr.TopicAuthorizationFailed.Code},
	}})
	assert.Equal(t, "the ids", ids, map[string]string{"visible": "AAAAAAAAAAAAAAAAAAAAAQ"})
	assert.Equal(t, "the hidden topics", hidden, map[string]string{"denied": kafkaclient.HiddenTopicID})
}
