// SPDX-License-Identifier: Apache-2.0

package record

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
)

// The file is the output of interop/java/ShareRecords.java.
func TestShareRecordsOfKafka(t *testing.T) {
	t.Parallel()
	id, rack := [16]byte{1}, "r"
	partitions := []Partitions{{TopicID: id, Partitions: []int32{4, 5}}}
	topic := func(name string, indexes ...int32) []ShareTopic {
		return []ShareTopic{{TopicID: id, Name: name, Partitions: indexes}}
	}
	var got strings.Builder
	for _, c := range []Change{
		{TypeShareMember, "g", "m", &ShareMember{RackID: &rack, ClientID: "c", ClientHost: "h", TopicNames: []string{"a", "b"}}},
		{TypeShareGroup, "g", "", &ShareGroup{Epoch: 2, MetadataHash: -3}},
		{TypeShareTargetEpoch, "g", "", &ShareTargetEpoch{TargetEpoch{Epoch: 2, Timestamp: 3}}},
		{TypeShareTarget, "g", "m", &ShareTarget{Target{Partitions: partitions}}},
		{TypeShareCurrent, "g", "m", &ShareCurrent{Epoch: 3, PreviousEpoch: 2, State: 1, Assigned: partitions}},
		{TypeShareTopics, "g", "", &ShareTopics{Initializing: topic("a", 4), Initialized: topic("b", 5), Deleting: topic("c")}},
	} {
		key, value := c.Encode()
		fmt.Fprintf(&got, "%x %x\n", key, value)
		if back, err := Decode(key, value); err != nil || !reflect.DeepEqual(back, c) {
			t.Errorf("%+v is read as %+v, %v", c.Value, back.Value, err)
		}
	}
	if want, err := os.ReadFile("testdata/share.txt"); err != nil || got.String() != string(want) {
		t.Errorf("%s\nwant\n%s%v", &got, want, err)
	}
}
