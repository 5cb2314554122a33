// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/balance"
	"gregor/internal/base/wait"
	"gregor/internal/client"
)

func orders(partition int32) client.TopicPartition {
	return client.TopicPartition{Topic: "orders", Partition: partition}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func connect(t *testing.T, addrs ...string) (context.Context, *kgo.Client) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
	check(t, err)
	t.Cleanup(cl.Close)
	return ctx, cl
}

// recorder accepts all changes of settings, and notes them.
type recorder struct{ changes []string }

func (r *recorder) send(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	for _, resource := range req.(*kmsg.IncrementalAlterConfigsRequest).Resources {
		for _, c := range resource.Configs {
			r.changes = append(r.changes, resource.ResourceName+" "+c.Name+"="+*cmp.Or(c.Value, new("(removed)")))
		}
	}
	return req.ResponseKind(), nil
}

func TestThrottles(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for _, c := range []struct {
		name   string
		change func(client.Send) error
		want   []string
	}{
		{
			"a move from broker 1 to broker 2",
			func(send client.Send) error {
				return SetThrottle(ctx, send, map[client.TopicPartition]Move{orders(3): {[]int32{1}, []int32{2}}}, 1000)
			},
			[]string{
				"orders " + leaderReplicas + "=3:1", "orders " + followerReplicas + "=3:2",
				"1 " + leaderRate + "=1000", "1 " + followerRate + "=1000", "2 " + leaderRate + "=1000", "2 " + followerRate + "=1000",
			},
		},
		{
			"two moves between directories of one broker",
			func(send client.Send) error {
				return SetDirThrottle(ctx, send, []Replica{{orders(0), 1}, {orders(1), 1}}, 500)
			},
			[]string{"1 " + dirRate + "=500"},
		},
		{
			"removing all throttles",
			func(send client.Send) error { return Unthrottle(ctx, send, []int32{1}, []string{"orders"}) },
			[]string{
				"1 " + leaderRate + "=(removed)", "1 " + followerRate + "=(removed)", "1 " + dirRate + "=(removed)",
				"orders " + leaderReplicas + "=(removed)", "orders " + followerReplicas + "=(removed)",
			},
		},
	} {
		var r recorder
		check(t, c.change(r.send))
		if !slices.Equal(r.changes, c.want) {
			t.Errorf("%s: changes %q, want %q", c.name, r.changes, c.want)
		}
	}
}

func TestExecute(t *testing.T) {
	t.Parallel()
	cluster := brokertest.StartCluster(t, 3)
	ctx, cl := connect(t, cluster.Addrs()...)
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "orders", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}, {Partition: 1, Replicas: []int32{1}}},
	}}
	created, err := create.RequestWith(ctx, cl)
	check(t, err)
	check(t, kerr.ErrorForCode(created.Topics[0].ErrorCode))
	cluster.Await()

	moves := []balance.Move{
		{Topic: "orders", Index: 0, From: []int32{1}, To: []int32{2}},
		{Topic: "orders", Index: 1, From: []int32{1}, To: []int32{3}},
	}
	var progress []int
	check(t, Execute(ctx, cl, moves, 1, 1<<20, func(done int) { progress = append(progress, done) }))
	if want := []int{1, 2}; !slices.Equal(progress, want) {
		t.Errorf("progress = %v, want %v", progress, want)
	}
	for _, m := range moves {
		for cluster.Leader("orders", m.Index).ID() != m.To[0] { // The broker that is asked may lag.
			if wait.Sleep(ctx, 20*time.Millisecond) != nil {
				t.Fatalf("orders-%d is not led by broker %d", m.Index, m.To[0])
			}
		}
	}
	moving, err := List(ctx, cl.Request, []client.TopicPartition{orders(0), orders(1)})
	if err != nil || len(moving) > 0 {
		t.Errorf("reassignments afterwards = %v (%v), want none", moving, err)
	}

	err = Execute(ctx, cl, []balance.Move{{Topic: "orders", From: []int32{2}, To: []int32{9}}}, 1, 0, func(int) {})
	if want := "0 of 1 partitions moved: refused: orders-0: "; err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("a move to a broker that does not exist: error %v, want one that begins with %q", err, want)
	}
	refused, err := Alter(ctx, cl.Request, map[client.TopicPartition][]int32{orders(0): {2, 3}}, true)
	if err != nil || !errors.Is(refused[orders(0)], kerr.InvalidReplicationFactor) {
		t.Errorf("a second replica with the same factor: refused %v (%v), want INVALID_REPLICATION_FACTOR", refused, err)
	}
}

func TestDirectories(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("orders", 2)
	ctx, cl := connect(t, b.Addr())
	first, second, missing := Replica{orders(0), 1}, Replica{orders(1), 1}, Replica{orders(7), 1}
	states, err := DirStates(ctx, cl, []Replica{first, missing})
	check(t, err)
	if len(states) != 1 || states[first].Current == "" || states[first].Future != "" {
		t.Fatalf("states = %v, want only the current directory of %s", states, first)
	}

	done, refused, err := AlterDirs(ctx, cl, map[Replica]string{first: states[first].Current, second: "/no/such/directory"})
	check(t, err)
	if !slices.Equal(done, []Replica{first}) || !slices.Equal(refused, []Replica{second}) {
		t.Errorf("accepted %v and refused %v, want %s and %s", done, refused, first, second)
	}
	if err := Unthrottle(ctx, cl.Request, []int32{9}, nil); !errors.Is(err, kerr.RequestTimedOut) {
		t.Errorf("a setting of a broker that does not exist: error %v, want REQUEST_TIMED_OUT", err)
	}
}
