// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

// stubSchema knows three settings of topics and takes any other resource's.
type stubSchema struct{}

func (stubSchema) IsList(_ meta.ResourceType, key string) bool { return key == "list" }

func (stubSchema) Default(_ meta.ResourceType, key string) (string, bool) {
	return "delete", key == "list"
}

func (stubSchema) Validate(r meta.Resource, all, _ map[string]string) error {
	for _, k := range sortedKeys(all) {
		switch {
		case r.Type == meta.TopicResource && k != "list" && k != "number" && k != "text":
			return errors.New("Unknown topic config name: " + k)
		case k == "number" && strings.ContainsAny(all[k], "abcdefghijklmnopqrstuvwxyz"):
			return errors.New("Invalid value for number")
		case k == "closed":
			return fmt.Errorf("%w: closed", kerr.ClusterAuthorizationFailed)
		}
	}
	return nil
}

func (stubSchema) Topic(_ *meta.Image, set map[string]string) []TopicSetting {
	v := set["number"]
	return []TopicSetting{{Name: "number", Value: &v, Source: 1}}
}

// counter is a source that is far from random.
type counter uint64

func (c *counter) Uint64() uint64 { *c += 0x9E3779B97F4A7C15; return uint64(*c) }

func env() Env {
	return Env{Random: new(counter), Schema: stubSchema{}, Partitions: 3, Replication: 1,
		Supported: []meta.FeatureRange{{Name: "kraft.version", Min: 0, Max: 1}, {Name: "metadata.version", Min: 1, Max: 5}}}
}

func dir(n byte) meta.UUID { return meta.UUID{0: 0xd, 15: n} }

// cluster has brokers 1 to n in service, with the topic "old" (2 partitions)
// on broker 1 and, when n > 1, "wide" of factor 2 on brokers 1 and 2.
func cluster(t testing.TB, n int) *meta.Image {
	t.Helper()
	rs := []meta.Record{meta.ClusterRecord{ID: "c"}, meta.FeatureRecord{Name: "metadata.version", Level: 3}}
	for i := range int32(n) {
		rs = append(rs, meta.BrokerRecord{
			Broker: meta.Broker{ID: i + 1, Epoch: int64(i + 10), Incarnation: dir(byte(100 + i)), Dirs: []meta.UUID{dir(byte(i + 1))},
				Features: []meta.FeatureRange{{Name: "kraft.version", Min: 0, Max: 1}, {Name: "metadata.version", Min: 1, Max: 5}}},
		})
	}
	old := meta.UUID{15: 1}
	rs = append(rs, meta.TopicRecord{Name: "old", ID: old})
	for i := range int32(2) {
		rs = append(rs, meta.PartitionRecord{
			Topic:     old,
			Index:     i,
			Partition: meta.Partition{Replicas: []int32{1}, Dirs: []meta.UUID{dir(1)}, ISR: []int32{1}, Leader: 1},
		})
	}
	if n > 1 {
		wide := meta.UUID{15: 2}
		rs = append(rs, meta.TopicRecord{Name: "wide", ID: wide},
			meta.PartitionRecord{
				Topic: wide,
				Index: 0,
				Partition: meta.Partition{
					Replicas:       []int32{1, 2},
					Dirs:           make([]meta.UUID, 2),
					ISR:            []int32{2, 1},
					Leader:         2,
					LeaderEpoch:    4,
					PartitionEpoch: 8,
				},
			})
	}
	return with(t, meta.Empty(), rs...)
}

func with(t testing.TB, img *meta.Image, rs ...meta.Record) *meta.Image {
	t.Helper()
	next, _, err := img.With(rs)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func topic(name string, partitions int32, factor int16) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, factor
	return t
}

func configured(t kmsg.CreateTopicsRequestTopic, kv ...string) kmsg.CreateTopicsRequestTopic {
	for i := 0; i < len(kv); i += 2 {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name = kv[i]
		if kv[i+1] != "null" {
			c.Value = &kv[i+1]
		}
		t.Configs = append(t.Configs, c)
	}
	return t
}

func assigned(name string, replicas ...[]int32) kmsg.CreateTopicsRequestTopic {
	t := topic(name, -1, -1)
	for i, r := range replicas {
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = int32(i), r
		t.ReplicaAssignment = append(t.ReplicaAssignment, a)
	}
	return t
}

func check(t *testing.T, what string, code int16, want *kerr.Error) {
	t.Helper()
	got := kerr.ErrorForCode(code)
	if (want == nil && got != nil) || (want != nil && !errors.Is(got, want)) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}
