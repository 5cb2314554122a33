// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

func TestCreateTopics(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 250)
	gap := assigned("x", []int32{1}, []int32{1})
	gap.ReplicaAssignment[1].Partition = 2
	twice := assigned("x", []int32{1}, []int32{1})
	twice.ReplicaAssignment[1].Partition = 0
	counted := assigned("x", []int32{1})
	counted.NumPartitions = 1
	factored := assigned("x", []int32{1})
	factored.ReplicationFactor = 1
	for _, c := range []struct {
		name  string
		topic kmsg.CreateTopicsRequestTopic
		want  *kerr.Error
		parts int
	}{
		{"counts", topic("x", 4, 2), nil, 4},
		{"defaults", topic("x", -1, -1), nil, 3},
		{"longest name", topic(long[:249], 1, 1), nil, 1},
		{"exists", topic("old", 1, 1), kerr.TopicAlreadyExists, 0},
		{"empty name", topic("", 1, 1), kerr.InvalidTopicException, 0},
		{"dot", topic(".", 1, 1), kerr.InvalidTopicException, 0},
		{"dots", topic("..", 1, 1), kerr.InvalidTopicException, 0},
		{"long name", topic(long, 1, 1), kerr.InvalidTopicException, 0},
		{"slash", topic("a/b", 1, 1), kerr.InvalidTopicException, 0},
		{"not ASCII", topic("ä", 1, 1), kerr.InvalidTopicException, 0},
		{"looks alike", topic("a_b", 1, 1), kerr.InvalidTopicException, 0},
		{"metadata topic", topic("__cluster_metadata", 1, 1), kerr.InvalidRequest, 0},
		{"no partitions", topic("x", 0, 1), kerr.InvalidPartitions, 0},
		{"minus two partitions", topic("x", -2, 1), kerr.InvalidPartitions, 0},
		{"no replicas", topic("x", 1, 0), kerr.InvalidReplicationFactor, 0},
		{"too many replicas", topic("x", 1, 3), kerr.InvalidReplicationFactor, 0},
		{"10,000 partitions", topic("x", 10_000, 1), kerr.PolicyViolation, 0},
		{"10,001 partitions", topic("x", 10_001, 1), kerr.PolicyViolation, 0},
		{"9,999 partitions", topic("x", 9_999, 1), nil, 9_999},
		{"a setting", configured(topic("x", 1, 1), "number", "5"), nil, 1},
		{"an unknown setting", configured(topic("x", 1, 1), "colour", "5"), kerr.InvalidConfig, 0},
		{"a bad value", configured(topic("x", 1, 1), "number", "abc"), kerr.InvalidConfig, 0},
		{"a null value", configured(topic("x", 1, 1), "number", "null"), kerr.InvalidConfig, 0},
		{"a huge value", configured(topic("x", 1, 1), "text", strings.Repeat("1", 1<<15)), kerr.InvalidConfig, 0},
		{"assigned", assigned("x", []int32{2, 1}, []int32{1, 2}), nil, 2},
		{"assigned and counted", counted, kerr.InvalidRequest, 0},
		{"assigned and factored", factored, kerr.InvalidRequest, 0},
		{"assigned with a gap", gap, kerr.InvalidReplicaAssignment, 0},
		{"assigned twice", twice, kerr.InvalidReplicaAssignment, 0},
		{"assigned to nobody", assigned("x", []int32{}), kerr.InvalidReplicaAssignment, 0},
		{"assigned to a stranger", assigned("x", []int32{9}), kerr.InvalidReplicaAssignment, 0},
		{"assigned to one twice", assigned("x", []int32{1, 1}), kerr.InvalidReplicaAssignment, 0},
		{"assigned unevenly", assigned("x", []int32{1}, []int32{1, 2}), kerr.InvalidReplicaAssignment, 0},
	} {
		img := with(t, cluster(t, 2), meta.TopicRecord{Name: "a.b", ID: meta.UUID{15: 9}})
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = append(req.Topics, c.topic)
		records, resp := CreateTopics(img, req, env())
		if len(resp.Topics) != 1 {
			t.Fatalf("%s: %d answers", c.name, len(resp.Topics))
		}
		got := resp.Topics[0]
		check(t, c.name, got.ErrorCode, c.want)
		if c.want != nil {
			if len(records) > 0 || got.ErrorMessage == nil || *got.ErrorMessage == "" {
				t.Errorf("%s: %d records, message %v", c.name, len(records), got.ErrorMessage)
			}
			continue
		}
		next := with(t, img, records...)
		made := next.Topic(c.topic.Topic)
		if made == nil || made.Len() != c.parts || got.NumPartitions != int32(c.parts) ||
			got.TopicID != made.ID || got.ErrorMessage != nil {
			t.Fatalf("%s: %+v in the image, %+v answered", c.name, made, got)
		}
		for i, p := range made.Partitions() {
			if p.Leader != p.Replicas[0] || len(p.Replicas) != int(got.ReplicationFactor) ||
				!slices.Equal(p.ISR, p.Replicas) || p.Dirs[0] != dir(byte(p.Replicas[0])) {
				t.Errorf("%s: partition %d is %+v", c.name, i, p)
			}
		}
		req.ValidateOnly = true
		if records, resp := CreateTopics(img, req, env()); len(records) > 0 || resp.Topics[0].ErrorCode != 0 {
			t.Errorf("%s: validating made %d records", c.name, len(records))
		}
	}
}

func TestCreateTopicsTogether(t *testing.T) {
	t.Parallel()
	img := cluster(t, 1)
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{topic("a", 1, 1), topic("b", 1, 1), topic("a", 2, 1), topic("old", 1, 1)}
	records, resp := CreateTopics(img, req, env())
	var got []string
	for _, r := range resp.Topics {
		got = append(got, fmt.Sprint(r.Topic, " ", r.ErrorCode))
	}
	if want := []string{"a 42", "b 0", "old 36"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if next := with(t, img, records...); next.Topic("b") == nil || next.Topic("a") != nil {
		t.Error("the wrong topics were made")
	}
	req.Topics = []kmsg.CreateTopicsRequestTopic{topic("a", 6_000, 1), topic("b", 4_001, 1)}
	if records, resp := CreateTopics(img, req, env()); len(records) > 0 ||
		resp.Topics[0].ErrorCode != kerr.PolicyViolation.Code || resp.Topics[1].ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("10,001 partitions in two topics: %+v", resp.Topics)
	}
}

func TestDeleteTopics(t *testing.T) {
	t.Parallel()
	img := cluster(t, 2)
	oldID, wideID := img.Topic("old").ID, img.Topic("wide").ID
	name := func(s string) *string { return &s }
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version = 6
	req.Topics = []kmsg.DeleteTopicsRequestTopic{
		{Topic: name("old")}, {TopicID: wideID}, {Topic: name("wide")}, {}, {Topic: name("x"), TopicID: oldID},
		{Topic: name("none")}, {TopicID: meta.UUID{1}}, {Topic: name("dup")}, {Topic: name("dup")}, {TopicID: meta.UUID{2}}, {TopicID: meta.UUID{2}},
	}
	records, resp := DeleteTopics(img, req, Env{})
	got := map[string]int16{}
	for _, r := range resp.Topics {
		k := meta.FormatUUID(r.TopicID)
		if r.Topic != nil {
			k = *r.Topic
		}
		got[k] += r.ErrorCode
	}
	want := map[string]int16{
		"old":                         0,
		"wide":                        kerr.InvalidRequest.Code,
		meta.FormatUUID(meta.UUID{}):  kerr.InvalidRequest.Code,
		"x":                           kerr.InvalidRequest.Code,
		"none":                        kerr.UnknownTopicOrPartition.Code,
		meta.FormatUUID(meta.UUID{1}): kerr.UnknownTopicID.Code,
		"dup":                         kerr.InvalidRequest.Code,
		meta.FormatUUID(meta.UUID{2}): kerr.InvalidRequest.Code,
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%v\nwant %v", got, want)
	}
	if next := with(t, img, records...); next.TopicCount() != 0 {
		t.Errorf("%d topics are left", next.TopicCount())
	}
	req = kmsg.NewPtrDeleteTopicsRequest()
	req.Version, req.TopicNames = 3, []string{"old"}
	if records, resp := DeleteTopics(img, req, Env{}); len(records) != 1 || resp.Topics[0].ErrorCode != 0 {
		t.Errorf("by name to v5: %+v", resp.Topics)
	}
}

func TestCreatePartitions(t *testing.T) {
	t.Parallel()
	img := cluster(t, 2)
	for _, c := range []struct {
		what   string
		topic  string
		count  int32
		assign [][]int32
		want   *kerr.Error
	}{
		{"more", "old", 5, nil, nil},
		{"assigned", "old", 4, [][]int32{{2}, {1}}, nil},
		{"same", "old", 2, nil, kerr.InvalidPartitions},
		{"fewer", "old", 1, nil, kerr.InvalidPartitions},
		{"negative", "old", -1, nil, kerr.InvalidPartitions},
		{"unknown", "none", 5, nil, kerr.UnknownTopicOrPartition},
		{"assigned too few", "old", 4, [][]int32{{2}}, kerr.InvalidReplicaAssignment},
		{"assigned another factor", "old", 3, [][]int32{{2, 1}}, kerr.InvalidReplicaAssignment},
		{"assigned to a stranger", "old", 3, [][]int32{{7}}, kerr.InvalidReplicaAssignment},
		{"too many", "old", 10_003, nil, kerr.PolicyViolation},
	} {
		req := kmsg.NewPtrCreatePartitionsRequest()
		rt := kmsg.NewCreatePartitionsRequestTopic()
		rt.Topic, rt.Count = c.topic, c.count
		for _, a := range c.assign {
			rt.Assignment = append(rt.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: a})
		}
		req.Topics = append(req.Topics, rt)
		records, resp := CreatePartitions(img, req, env())
		check(t, c.what, resp.Topics[0].ErrorCode, c.want)
		next := with(t, img, records...)
		if (c.want == nil && next.Topic("old").Len() != int(c.count)) || (c.want != nil && len(records) > 0) {
			t.Errorf("%s: %d records", c.what, len(records))
		}
		req.ValidateOnly = true
		if records, _ := CreatePartitions(img, req, env()); len(records) > 0 {
			t.Errorf("%s: validating made records", c.what)
		}
	}
}

func BenchmarkCreateTopic(b *testing.B) {
	img := cluster(b, 2)
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic("x", 10, 1))
	e := env()
	for b.Loop() {
		records, _ := CreateTopics(img, req, e)
		if _, _, err := img.With(records); err != nil {
			b.Fatal(err)
		}
	}
}
