// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// paddedBalancer gives one member a subscription as large as those of a thousand.
type paddedBalancer struct{ kgo.GroupBalancer }

func (b paddedBalancer) JoinGroupMetadata(topics []string, _ map[string][]int32, _ int32) []byte {
	subscription := kmsg.ConsumerMemberMetadata{Topics: topics, UserData: make([]byte, 1200<<10)}
	return subscription.AppendTo(nil)
}

func TestDoctorNamesATooLargeGroupAndItsRemedy(t *testing.T) {
	t.Parallel()
	r := newGroupRig(t, "offsets.topic.num.partitions=1", "offsets.topic.compression.codec=0")
	r.Topic("t", 1)
	r.client(kgo.ConsumerGroup("large"), kgo.ConsumeTopics("t"), kgo.Balancers(paddedBalancer{kgo.RangeBalancer()}))

	const remedy = "config set __consumer_offsets max.message.bytes=4194304"
	r.await("doctor", ".*Group large is too large to be stored.*gregor "+remedy)
	r.expect(remedy, "0:")
	r.await("group list", "0: .* large Stable")
}
