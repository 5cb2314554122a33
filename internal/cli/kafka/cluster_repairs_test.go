// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

func TestUnregisterNamesTheRepairsThatWaitForTheBroker(t *testing.T) {
	t.Parallel()
	var dirs []kmsg.DescribeLogDirsResponseDir
	add := func(topic string, partition int32, waitsFor ...int32) {
		p := kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: partition}
		p.UnknownTags.Set(extension.TagDamage, assert.Must(json.Marshal(extension.LogDamage{WaitsFor: waitsFor})))
		logs := kmsg.DescribeLogDirsResponseDirTopic{Topic: topic, Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{p}}
		dirs = append(dirs, kmsg.DescribeLogDirsResponseDir{Topics: []kmsg.DescribeLogDirsResponseDirTopic{logs}})
	}
	add("b", 0, 2, 3)
	add("b", 0, 2) // This is another replica.
	add("a", 1, 2)
	add("repaired", 0)
	for partition := range int32(12) {
		add("many", partition, 4)
	}

	for broker, want := range map[int32]string{2: "records of a-1, b-0. ", 3: "records of b-0. ", 4: " and 2 more. "} {
		if got := abandonedRepairs(dirs, broker); !strings.Contains(got, want) {
			t.Errorf("broker %d: got %q, want %q in it", broker, got, want)
		}
	}
	assert.Equal(t, "the warning for a broker that no repair awaits", abandonedRepairs(dirs, 5), "")
}
