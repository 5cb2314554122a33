//go:build interop

// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// The new consumer protocol (KIP-848) with the clients that have it.

// consumerClients have the new protocol.
var consumerClients = []fixture.Client{fixture.Java, fixture.Confluent, fixture.Franz}

// TestConsumerGroups: as TestGroups, with the new protocol.
func TestConsumerGroups(t *testing.T) {
	t.Parallel()
	var settings []string
	// By default a killed member keeps its partitions for 45 seconds. As in Kafka, that time starts again when the group gets
	// another coordinator, so it would never end while nodes restart in turn.
	if testing.Short() || fixture.Nodes(t) > 1 {
		settings = []string{
			"group.consumer.min.session.timeout.ms=10000", "group.consumer.session.timeout.ms=10000",
			"group.consumer.min.heartbeat.interval.ms=1000", "group.consumer.heartbeat.interval.ms=1000",
		}
	}
	fixture.UseBrokers(t, settings...)
	for _, c := range consumerClients {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			fixture.GroupLife(t, c, "consumer")
		})
	}
}

// TestConsumerGroupMigration: a group of the classic protocol changes to the new one when a member
// of that joins, and back when it leaves. All the time its partitions have owners.
func TestConsumerGroupMigration(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	fixture.UseBrokers(t)
	topic, group := fixture.NewTopic(t, ""), fixture.Name(t, "g")
	java := fixture.Java
	cl := fixture.Connect(t, fixture.Bootstrap(t))
	args := []string{"topic=" + topic, "group=" + group}
	kind := func() string {
		resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(context.Background(), cl)
		if err != nil {
			return err.Error()
		}
		for _, g := range resp.Groups {
			if g.Group == group {
				return g.GroupType
			}
		}
		return "none"
	}
	classic := []*fixture.Member{java.Join(t, append(args, "strategy=eager")...), java.Join(t, append(args, "strategy=eager")...)}
	settle := func(what, want string, members []*fixture.Member) {
		t.Helper()
		await.Until(t, what, func() (bool, string) {
			ok, state := fixture.Balanced(members, fixture.Partitions)
			is := kind()
			return ok && is == want, state + is
		})
	}
	settle("the classic protocol", "classic", classic)
	modern := java.Join(t, append(args, "strategy=consumer")...)
	settle("both protocols", "consumer", append(classic, modern))
	if err := modern.Stdin.Close(); err != nil {
		t.Fatal(err)
	}
	settle("the classic protocol again", "classic", classic)
}

// TestConsumerGroupsSurviveABroker: of three brokers, the coordinator of a group is killed.
func TestConsumerGroupsSurviveABroker(t *testing.T) {
	t.Parallel()
	c := fixture.StartCluster(t, 3)
	fixture.SetBootstrap(t, c.Seeds())
	cl := fixture.Connect(t, c.Seeds())
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(context.Background(), fixture.Partitions, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	var members []*fixture.Member
	for _, x := range consumerClients {
		members = append(members, x.Join(t, "topic=orders", "group=g", "strategy=consumer"))
	}
	settle := func(what string) {
		t.Helper()
		await.Until(t, what, func() (bool, string) { return fixture.Balanced(members, fixture.Partitions) })
	}
	settle("three brokers")
	at := adm.FindGroupCoordinators(context.Background(), "g")["g"]
	if at.Err != nil {
		t.Fatal(at.Err)
	}
	c.Nodes[at.NodeID-1].Kill()
	late := fixture.Franz.Join(t, "topic=orders", "group=g", "strategy=consumer")
	members = append(members, late)
	settle("after the coordinator was killed")
	for i := range 100 {
		r := kgo.StringRecord(fmt.Sprintf("%d|", i))
		r.Topic = "orders"
		if err := cl.ProduceSync(context.Background(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	await.Until(t, "every record read", func() (bool, string) {
		read := fixture.Seen(members...)
		return len(read) == 100, fmt.Sprintf("%d of 100", len(read))
	})
	c.Nodes[at.NodeID-1].Launch()
	c.Await()
}

// beat is one request of the script that TestConsumerGroupResponses sends.
type beat struct {
	member   string
	epoch    int32 // as the answer before said: keep
	change   func(*kmsg.ConsumerGroupHeartbeatRequest)
	describe bool // then
}

const keep = 1000

// TestConsumerGroupResponses: to the same heartbeats, Kafka and gregor give the same answers.
func TestConsumerGroupResponses(t *testing.T) {
	t.Parallel()
	k := fixture.NewKafka(t)
	k.Start(t)
	s := fixture.StartGregor(t, "offsets.topic.num.partitions=3")
	t.Cleanup(s.Kill)
	want, got := heartbeatScript(t, k.Addr), heartbeatScript(t, s.Addr)
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("step %d:\n Kafka  %s\n gregor %s", i, want[i], got[i])
		}
	}
}

func names(topics ...string) func(*kmsg.ConsumerGroupHeartbeatRequest) {
	return func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicNames = topics }
}

func heartbeatScript(t *testing.T, addr string) (answers []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), await.Limit)
	defer cancel()
	cl := fixture.Connect(t, addr)
	adm := kadm.NewClient(cl)
	ids := map[[16]byte]string{}
	for topic, n := range map[string]int32{"a": 4, "b": 2} {
		r, err := adm.CreateTopic(ctx, n, 1, nil, topic)
		if err != nil {
			t.Fatal(err)
		}
		ids[r.ID] = topic
	}
	idOf := func(topic string) [16]byte {
		for id, name := range ids {
			if name == topic {
				return id
			}
		}
		return [16]byte{}
	}
	own := func(partitions ...string) func(*kmsg.ConsumerGroupHeartbeatRequest) {
		return func(r *kmsg.ConsumerGroupHeartbeatRequest) {
			r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			for _, p := range partitions {
				r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{
					TopicID: idOf(p[:1]), Partitions: []int32{int32(p[1] - '0')},
				})
			}
		}
	}
	both := func(fs ...func(*kmsg.ConsumerGroupHeartbeatRequest)) func(*kmsg.ConsumerGroupHeartbeatRequest) {
		return func(r *kmsg.ConsumerGroupHeartbeatRequest) {
			for _, f := range fs {
				f(r)
			}
		}
	}
	text := kmsg.StringPtr
	static := func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = text("i") }
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: 32, ResourceName: "g",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "consumer.assignment.interval.ms", Value: text("0")}},
	}}
	if r, err := alter.RequestWith(ctx, cl); err != nil || r.Resources[0].ErrorCode != 0 {
		t.Fatal(err, r)
	}
	script := []beat{
		{member: "m1", epoch: 5},
		{member: "m1", epoch: 0, change: func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RebalanceTimeoutMillis = -1 }},
		{member: "m1", epoch: 0, change: func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.ServerAssignor = text("other") }},
		{member: "m1", epoch: 0, change: names("a"), describe: true},
		{member: "m1", epoch: keep},
		{member: "m1", epoch: keep, change: own("a0", "a1", "a2", "a3")},
		{member: "m2", epoch: 0, change: names("a"), describe: true},
		{member: "m1", epoch: keep, describe: true},
		{member: "m2", epoch: keep},
		{member: "m1", epoch: keep, change: own("a0", "a1"), describe: true},
		{member: "m2", epoch: keep, describe: true},
		{member: "m2", epoch: 1},
		{member: "m2", epoch: 100},
		{member: "m2", epoch: keep, change: names("a", "b"), describe: true},
		{member: "m1", epoch: keep, describe: true},
		{member: "m1", epoch: keep, change: both(names("b"), own("a0", "a1")), describe: true},
		{member: "m1", epoch: keep, change: own(), describe: true},
		{member: "m2", epoch: keep, describe: true},
		{member: "m1", epoch: keep, describe: true},
		{member: "m2", epoch: keep, change: func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.ServerAssignor = text("range") }, describe: true},
		{member: "m1", epoch: keep, change: func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicRegex = text("(") }},
		{member: "m1", epoch: -1, describe: true},
		{member: "m1", epoch: -1},
		{member: "m2", epoch: keep, describe: true},
		{member: "m3", epoch: 0, change: both(names("b"), static), describe: true},
		{member: "m4", epoch: 0, change: both(names("b"), static)},
		{member: "m2", epoch: keep, describe: true},
		{member: "m3", epoch: -2, change: static, describe: true},
		{member: "m4", epoch: 0, change: both(names("b"), static), describe: true},
		{member: "m3", epoch: keep, change: static},
		{member: "m4", epoch: -2},
		{member: "m4", epoch: -3},
		{member: "m4", epoch: -1, change: static, describe: true},
		{member: "m2", epoch: -1, describe: true},
		{member: "m2", epoch: 0, change: names("a", "missing"), describe: true},
	}
	epochs := map[string]int32{}
	for _, b := range script {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Group, req.MemberID, req.MemberEpoch = "g", b.member, b.epoch
		switch b.epoch {
		case keep:
			req.MemberEpoch = epochs[b.member]
		case 0:
			req.RebalanceTimeoutMillis, req.Topics = 60_000, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			req.SubscribedTopicNames = []string{}
		}
		if b.change != nil {
			b.change(req)
		}
		resp, err := request(ctx, cl, req)
		if err != nil {
			t.Fatal(err)
		}
		a := resp.(*kmsg.ConsumerGroupHeartbeatResponse)
		if a.ErrorCode == 0 {
			epochs[b.member] = a.MemberEpoch
		}
		line := fmt.Sprintf("%s %d: %v epoch %d interval %d", b.member, b.epoch,
			kerr.ErrorForCode(a.ErrorCode), a.MemberEpoch, a.HeartbeatIntervalMillis)
		if a.MemberID != nil {
			line += " member " + *a.MemberID
		}
		if a.Assignment != nil {
			var has []string
			for _, x := range a.Assignment.Topics {
				slices.Sort(x.Partitions)
				has = append(has, fmt.Sprint(ids[x.TopicID], x.Partitions))
			}
			slices.Sort(has)
			line += " has " + strings.Join(has, " ")
		}
		if b.describe {
			line += describeGroup(ctx, t, cl)
		}
		answers = append(answers, line)
	}
	return answers
}

// request sends a request to the coordinator, and again while that is not ready.
func request(ctx context.Context, cl *kgo.Client, req kmsg.Request) (kmsg.Response, error) {
	for {
		resp, err := cl.Request(ctx, req)
		if a, ok := resp.(*kmsg.ConsumerGroupHeartbeatResponse); ok && err == nil {
			err = kerr.ErrorForCode(a.ErrorCode)
			if !errors.Is(err, kerr.CoordinatorNotAvailable) && !errors.Is(err, kerr.NotCoordinator) &&
				!errors.Is(err, kerr.CoordinatorLoadInProgress) {
				return resp, nil
			}
		}
		if (resp != nil && err == nil) || ctx.Err() != nil {
			return resp, err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func describeGroup(ctx context.Context, t *testing.T, cl *kgo.Client) string {
	t.Helper()
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{"g"}
	resp, err := request(ctx, cl, req)
	if err != nil {
		t.Fatal(err)
	}
	g := resp.(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
	out := fmt.Sprintf("\n   %v %s epoch %d target %d by %s",
		kerr.ErrorForCode(g.ErrorCode), g.State, g.Epoch, g.AssignmentEpoch, g.AssignorName)
	slices.SortFunc(g.Members, func(a, b kmsg.ConsumerGroupDescribeResponseGroupMember) int {
		return strings.Compare(a.MemberID, b.MemberID)
	})
	list := func(a kmsg.Assignment) string {
		var has []string
		for _, x := range a.TopicPartitions {
			slices.Sort(x.Partitions)
			has = append(has, fmt.Sprint(x.Topic, x.Partitions))
		}
		slices.Sort(has)
		return strings.Join(has, " ")
	}
	for _, m := range g.Members {
		slices.Sort(m.SubscribedTopics)
		regex := "null"
		if m.SubscribedTopicRegex != nil {
			regex = fmt.Sprintf("%q", *m.SubscribedTopicRegex)
		}
		out += fmt.Sprintf("\n   %s epoch %d type %d %v %s has %s, is to have %s", m.MemberID, m.MemberEpoch,
			m.MemberType, m.SubscribedTopics, regex, list(m.Assignment), list(m.TargetAssignment))
	}
	return out
}
