// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/streamsapp"
)

func TestInternalTopics(t *testing.T) {
	t.Parallel()
	for topic, want := range map[string]bool{
		"app-counts-changelog":                                          true,
		"app-by-key-repartition":                                        true,
		"app-join-subscription-response-topic":                          true,
		"app-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic": true,
		"app-output-topic":                                              false,
		"application-counts-changelog":                                  false,
		"orders":                                                        false,
	} {
		if got := streamsapp.NamedAsInternal(topic, "app"); got != want {
			t.Errorf("%s is named as an internal topic of app: %t, want %t", topic, got, want)
		}
	}
	got := streamsapp.Deletable("app", []string{"app-counts-changelog", "app-input-changelog", "orders"}, []string{"app-input-changelog"})
	if want := []string{"app-counts-changelog"}; !slices.Equal(got, want) {
		t.Errorf("deletable topics = %q, want %q", got, want)
	}
}

func TestResetOfAStreamsGroup(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	const changelog = "app-counts-changelog"
	b := brokertest.Start(t)
	b.Topic("orders", 1)
	b.Topic(changelog, 1)
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	check(err)
	defer cl.Close()
	adm := kadm.NewClient(cl)
	heartbeat := func(req *kmsg.StreamsGroupHeartbeatRequest) {
		t.Helper()
		req.Group = "app"
		req.MemberID = "member-1"
		check(streamsapp.AtCoordinator(ctx, cl, "app", req, func(resp *kmsg.StreamsGroupHeartbeatResponse) error {
			return client.CodeError(resp.ErrorCode, resp.ErrorMessage)
		}))
	}
	hasChangelog := func() bool {
		t.Helper()
		topics, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl)
		check(err)
		return slices.ContainsFunc(topics.Topics, func(topic kmsg.MetadataResponseTopic) bool { return *topic.Topic == changelog })
	}
	heartbeat(&kmsg.StreamsGroupHeartbeatRequest{
		RebalanceTimeoutMillis: 60_000, ProcessID: new("process-1"),
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"orders"}}},
		},
	})
	g, err := streamsapp.Describe(ctx, cl, "app", false)
	check(err)
	if len(g.Members) != 1 || len(g.Topology.Subtopologies) != 1 {
		t.Fatalf("the group has %d members and %d subtopologies, want one of each", len(g.Members), len(g.Topology.Subtopologies))
	}

	offsets := map[client.TopicPartition]int64{{Topic: "orders"}: 7}
	internal := []string{changelog, "app-deleted-changelog"}
	if err := streamsapp.Reset(ctx, cl, "app", true, offsets, internal); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("a reset while the group has a member: error %v, want UNKNOWN_MEMBER_ID", err)
	}
	if !hasChangelog() {
		t.Error("a refused reset has deleted the changelog")
	}

	heartbeat(&kmsg.StreamsGroupHeartbeatRequest{MemberEpoch: -1})
	protect := func(value string) {
		_, err := adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "gregor.protected", Value: &value}}, changelog)
		check(err)
	}
	protect("true")
	err = streamsapp.Reset(ctx, cl, "app", true, offsets, internal)
	if rewound, _ := adm.FetchOffsets(ctx, "app"); !errors.Is(err, admin.ErrProtected) || len(rewound) > 0 {
		t.Errorf("a reset with a protected changelog: error %v and offsets %v, want a refusal and none", err, rewound)
	}

	protect("false")
	b.Topic("former-input", 1)
	check(streamsapp.Rewind(ctx, adm, "app", map[client.TopicPartition]int64{{Topic: "former-input"}: 3}, nil))
	var sent sentRequests
	watched, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.WithHooks(&sent))
	check(err)
	defer watched.Close()
	check(streamsapp.Reset(ctx, watched, "app", true, offsets, internal))
	if sent.deleteGroups.Load() {
		t.Error("the reset has deleted the group, so a kill would have left it without offsets")
	}
	if hasChangelog() {
		t.Error("the reset has not deleted the changelog")
	}
	committed, err := adm.FetchOffsets(ctx, "app")
	check(err)
	if got := committed["orders"][0].At; got != 7 || len(committed) != 1 {
		t.Errorf("offsets after the reset = %v, want only 7 of orders", committed)
	}
	g, err = streamsapp.Describe(ctx, cl, "app", false)
	if !errors.Is(err, kerr.GroupIDNotFound) || len(g.Topology.Subtopologies) > 0 {
		t.Errorf("after the reset: topology %v and error %v, want an empty one and GROUP_ID_NOT_FOUND", g.Topology, err)
	}
}

// sentRequests is a hook that notes whether a client has sent DeleteGroups.
type sentRequests struct{ deleteGroups atomic.Bool }

func (s *sentRequests) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.DeleteGroups {
		s.deleteGroups.Store(true)
	}
}
