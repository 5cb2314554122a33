// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"fmt"
	"testing"

	"gregor/internal/client"
)

// What Apache Kafka 4.2.0 says of files that make no sense.
func TestReassignmentFile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, want string }{
		{`{"version":1,"partitions":[{"topic":"foo","partition":0,"replicas":[3,3]}]}`, "Partition replica lists may not contain duplicate entries: foo-0 contains multiple entries for 3"},
		{`{"version":1,"partitions":[{"topic":"foo","partition":0,"replicas":[3,1],"log_dirs":["any"]}]}`, "Size of replicas list [3, 1] is different from size of log dirs list [any] for partition foo-0"},
		{`{"version":1,"partitions":[{"topic":"foo","partition":0,"replicas":[1]},{"topic":"foo","partition":0,"replicas":[2]}]}`, "Partition reassignment contains duplicate topic partitions: foo-0"},
		{`{"version":1,"partitions":[{"topic":"foo","partition":0,"replicas":[]}]}`, "Partition replica list cannot be empty"},
		{`{"version":2,"partitions":[]}`, "Not supported version field value 2"},
		{`{"version":1,"partitions":[]}`, "Partition reassignment list cannot be empty"},
		{`{"partitions":[{"partition":0,"replicas":[1]}]}`, "No such field exists: `topic`"},
	} {
		a, err := ParsePlan([]byte(c.file))
		if err == nil {
			err = a.Check()
		}
		if err == nil || err.Error() != c.want {
			t.Errorf("%s:\n got %v\nwant %s", c.file, err, c.want)
		}
	}
	const file = `{"version":1,"partitions":[{"topic":"foo","partition":1,"replicas":[2,1],"log_dirs":["any","/d"]},{"topic":"foo","partition":0,"replicas":[1]}]}`
	a, err := ParsePlan([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	got, err := FormatPlan(a.Replicas, a.Dirs)
	if want := `{"version":1,"partitions":[{"topic":"foo","partition":0,"replicas":[1],"log_dirs":["any"]},{"topic":"foo","partition":1,"replicas":[2,1],"log_dirs":["any","/d"]}]}`; err != nil || got != want {
		t.Errorf("written again: %s, %v", got, err)
	}
}

// The values are those that Kafka's tool set on a cluster of its own.
func TestThrottledReplicas(t *testing.T) {
	t.Parallel()
	foo := func(i int32) client.TopicPartition { return client.TopicPartition{Topic: "foo", Partition: i} }
	underWay := map[client.TopicPartition]Ongoing{
		foo(0): {Replicas: []int32{3, 1, 2}, AddingReplicas: []int32{3}, RemovingReplicas: []int32{2}},
		foo(1): {Replicas: []int32{3, 2, 1}, AddingReplicas: []int32{3}, RemovingReplicas: []int32{1}},
	}
	moves := ProposedMoves(underWay, map[client.TopicPartition][]int32{foo(2): {1, 2, 3}},
		map[client.TopicPartition][]int32{foo(2): {1, 2}})
	leaders := throttledReplicas(moves, func(m Move) []int32 { return m.Sources })["foo"]
	followers := throttledReplicas(moves, func(m Move) []int32 { return m.Destinations })["foo"]
	if leaders != "0:1,0:2,1:1,1:2,2:1,2:2" || followers != "0:3,1:3,2:3" {
		t.Errorf("leaders %s, followers %s", leaders, followers)
	}
}

func TestParseTopics(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		`{"version":1,"topics":[{"topic":"a"},{"topic":"b"}]}`: "[a b] <nil>",
		`{"version":2}`:   "[] Not supported version field value 2",
		`{"topics":[{}]}`: "[] No such field exists: `topic`",
		`{`:               "[] The input string is not a valid JSON",
	} {
		if got := fmt.Sprint(ParseTopics([]byte(file))); got != want {
			t.Errorf("%s: got %s, want %s", file, got, want)
		}
	}
}
