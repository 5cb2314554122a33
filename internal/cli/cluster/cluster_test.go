// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/balance"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/observe"
)

// unhealthyCluster returns a cluster of three brokers of which 3 is down, with one partition for each
// possible problem.
func unhealthyCluster() *clusterView {
	at := func(topic string) client.TopicPartition { return client.TopicPartition{Topic: topic, Partition: 0} }
	v := &clusterView{
		ID: "c", Controller: 1, Voters: []int32{1, 2}, LateVoters: []int32{2},
		Brokers: []brokerView{{1, "h:1", "a", false}, {2, "h:2", "b", false}, {3, "h:3", "c", true}},
		Moving:  map[client.TopicPartition]kmsg.ListPartitionReassignmentsResponseTopicPartition{at("grows"): {AddingReplicas: []int32{2}}},
		logs: map[client.TopicPartition]map[int32]logView{
			at("well"):  {1: {bytes: 100}, 2: {bytes: 100}},
			at("lags"):  {1: {bytes: 5000}, 2: {bytes: 4000, lag: 17}},
			at("grows"): {1: {bytes: 3 << 20}, 2: {bytes: 1 << 20}},
		},
	}
	p := func(topic string, leader int32, replicas, isr []int32) {
		v.Partitions = append(v.Partitions, partitionView{TopicPartition: at(topic), Leader: leader, Replicas: replicas, ISR: isr})
	}
	p("well", 1, []int32{1, 2}, []int32{1, 2})
	p("grows", 1, []int32{1, 2}, []int32{1})
	p("lags", 1, []int32{2, 1}, []int32{1})
	p("down", 2, []int32{2, 3}, []int32{2})
	p("lost", -1, []int32{3}, []int32{3})
	p("gone", 1, []int32{1, 9}, []int32{1})
	p("disk", 1, []int32{1, 2}, []int32{1})
	v.Partitions[6].Offline = []int32{2}
	p("elr", -1, []int32{3, 9}, nil)
	v.Partitions[7].Eligible = []int32{3, 9}
	p("none", -1, []int32{3}, nil)
	return v
}

// A broker that is down may have crashed, and only some topics promise that its disk then has every record.
func TestOnlyAFlushedReplicaIsSaidToHaveEveryRecord(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		settings topicSettings
		want     string
	}{
		{topicSettings{"gregor.durable": "true"}, "broker 3, which has every record, must come back"},
		{topicSettings{"gregor.durable": "false"}, "broker 3, which was in sync, must come back"},
		{nil, "broker 3, which was in sync, must come back"},
		{
			topicSettings{"gregor.durable": "true", "gregor.flush.replicas": "all-but-one"},
			"broker 3, which was in sync, must come back (with gregor.flush.replicas=all-but-one, a replica that has crashed does not lead alone)",
		},
		{
			topicSettings{"gregor.durable": "true", "gregor.flush.replicas": "all", "gregor.flush.replicas.former": "all-but-one"},
			"broker 3, which was in sync, must come back (with gregor.flush.replicas=all-but-one, a replica that has crashed does not lead alone)",
		},
	} {
		p := partitionView{Leader: -1, Replicas: []int32{1, 2, 3}, Eligible: []int32{3}}
		if got := new(clusterView).noLeaderReason(p, c.settings); got != c.want {
			t.Errorf("with the settings %v: %q, want %q", c.settings, got, c.want)
		}
	}
}

func TestTheStatusNamesAPartitionWhoseEndIsUnknown(t *testing.T) {
	t.Parallel()
	for _, isUnknown := range []bool{false, true} {
		v := unhealthyCluster()
		v.snapshot = &observe.Snapshot{Topics: []*observe.Topic{{Name: "down", Partitions: []observe.Partition{{EndUnknown: isUnknown}}}}}
		for _, p := range v.Partitions {
			u, _ := v.checkPartition(p, topicSettings{"min.insync.replicas": "2"})
			want := isUnknown && p.Topic == "down"
			if strings.Contains(strings.Join(u.Reasons, "; "), "ask for its end wait") != want {
				t.Errorf("%s has the reasons %q, want one about its end: %v", p.Topic, u.Reasons, want)
			}
		}
	}
}

func TestClusterReport(t *testing.T) {
	t.Parallel()
	v := unhealthyCluster()
	r := v.report(map[string]topicSettings{"down": {"min.insync.replicas": "2"}, "lost": {}, "elr": {}})
	want := map[string]string{
		"lags": "under-replicated: broker 2 is catching up, 17 records behind",
		"down": "below min.insync.replicas: broker 3 is down",
		"lost": "no leader: broker 3, which has every record, must come back",
		"elr":  "no leader: broker 3 is down; broker 9 is not registered; one of brokers 3,9, which have every record, must come back",
		"none": "no leader: broker 3 is down; no replica is known to have every record: see kafka-leader-election --election-type unclean" +
			" (start all replicas first: it elects the best one that runs, and the others then drop what that one lacks)",
		"gone": "under-replicated: broker 9 is not registered",
		"disk": "under-replicated: the log directory on broker 2 failed",
	}
	for _, u := range r.Unhealthy {
		if got := u.State + ": " + strings.Join(u.Reasons, "; "); got != want[u.Topic] {
			t.Errorf("%s: %q, want %q", u.Topic, got, want[u.Topic])
		}
		delete(want, u.Topic)
	}
	if len(want) > 0 {
		t.Errorf("not told: %v", want)
	}
	if r.Partitions != (statusCounts{All: 9, Leaderless: 3, UnderReplicated: 6, BelowMinInSync: 1, Moving: 1, NotLedByPreferred: 1}) {
		t.Errorf("%+v", r.Partitions)
	}
	if b := r.Brokers[1]; b.State != "up" || b.Roles != "voter" || b.Leaders != 1 || b.Replicas != 5 || b.OutOfSync != 3 ||
		b.Bytes != 100+4000+1<<20 {
		t.Errorf("%+v", b)
	}
	if r.Brokers[2].State != "down" || r.Healthy() {
		t.Errorf("%+v", r.Brokers[2])
	}
	grows := v.Partitions[1]
	if why := v.outOfSyncReason(grows, 2); why != "broker 2 is copying the partition, 2 MiB behind" {
		t.Error(why)
	}
	v.unresponsive = map[int32]error{2: errors.New("timeout")}
	if why := v.outOfSyncReason(grows, 2); why != "broker 2 does not respond" {
		t.Error(why)
	}
	if w := (&StatusReport{LateVoters: []int32{2}}); w.Healthy() {
		t.Error("a cluster with a lagging voter is healthy")
	}
	var out bytes.Buffer
	if err := r.print(&command.Connection{Env: &command.Env{Out: &out}}); err != nil ||
		!strings.HasPrefix(out.String(), "cluster c\ncontroller 1, of voters 1,2; lagging behind the metadata log: 2\n") ||
		!strings.Contains(out.String(), "9 partitions, 3 without a leader, 1 below min.insync.replicas, 6 under-replicated, 1 being moved, 1 not led by the first replica\n") {
		t.Errorf("%v\n%s", err, &out)
	}
}

func TestBrokerProblems(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	open := l.Addr().String()
	if why := downReason(t.Context(), open); !strings.Contains(why, "accepts connections") {
		t.Error(why)
	}
	l.Close()
	if why := downReason(t.Context(), open); why != "is stopped: nothing listens at "+open {
		t.Error(why)
	}
	v := &clusterView{Brokers: []brokerView{{ID: 1}}, dirs: map[int32][]dirView{1: {
		{"/well", false, false, 100, 50}, {"/gone", true, false, -1, -1}, {"/full", false, false, 100, 0}, {"/near", false, false, 100 << 20, 1 << 20}, {"/closed", false, true, 100, 50}}}}
	p := kmsg.NewDescribeQuorumResponseTopicPartition()
	w := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
	w.ReplicaID, w.ReplicaDirectoryID = 3, [16]byte{1}
	p.CurrentVoters = append(p.CurrentVoters, w)
	now := time.Unix(1000, 0)
	w.LastFetchTimestamp = now.UnixMilli()
	p.Observers = append(p.Observers, w) // the same directory: well
	v.findLostVotes(admin.Quorum{DescribeQuorumResponseTopicPartition: p}, now)
	w.ReplicaDirectoryID = [16]byte{2}
	p.Observers = append(p.Observers, w)
	v.findLostVotes(admin.Quorum{DescribeQuorumResponseTopicPartition: p}, now)
	want := []string{
		"broker 1 has lost the log directory /gone: the disk failed or the directory was removed; see the broker's log",
		"broker 1 has a full disk under /full, and refuses records for the partitions there",
		"broker 1 has little free space under /near: 1 MiB of 100 MiB",
		"broker 1 creates no new replicas in /closed, because it is cordoned (cordoned.log.dirs)",
		"controller 3 has a new metadata directory, and the voter is still the old one. To replace it: gregor cluster replace-controller 3 -b ",
	}
	if got := v.brokerProblems(t.Context(), nil); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

func TestFeatureText(t *testing.T) {
	t.Parallel()
	for want, s := range map[string]featureStatus{
		"f is at level 1; broker 3 runs an older version, which does not support level 2":    {"f", 1, 2, []int32{3}, ""},
		"f is at level 1; brokers 2,3 run an older version, which does not support level 2":  {"f", 1, 2, []int32{2, 3}, ""},
		"f is at level 1; level 2 cannot be finalized: Controller 9 only":                    {"f", 1, 2, nil, "Controller 9 only"},
		"f is at level 1; every node supports level 2: kafka-features upgrade --feature f=2": {"f", 1, 2, nil, ""},
	} {
		if got := s.text(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestBalanceInput: a broker that is down gets no replicas, and partitions that are being moved or have
// no leader are not moved.
func TestBalanceInput(t *testing.T) {
	t.Parallel()
	c := unhealthyCluster().balanceInput([]int32{1}, nil)
	if want := []balance.Broker{
		{ID: 1, Rack: "a", Leaving: true}, {ID: 2, Rack: "b"}, {ID: 3, Rack: "c", Down: true},
	}; !slices.Equal(c.Brokers, want) {
		t.Errorf("%+v", c.Brokers)
	}
	for _, p := range c.Partitions {
		if p.Busy != slices.Contains([]string{"grows", "lost", "elr", "none"}, p.Topic) {
			t.Errorf("%+v", p)
		}
	}
}

func TestParseThrottle(t *testing.T) {
	t.Parallel()
	for s, want := range map[string]int64{
		"0": 0, "10": 10, "10B": 10, "2KiB": 2048, "50MiB": 50 << 20, "20MB": 20_000_000, "3 GB": 3e9, "1.5MB": 1_500_000, "1gi": 1 << 30,
		"+5MB": 5e6, " 5  MB": 5e6,
	} {
		if got, err := parseThrottle(s); err != nil || got != want {
			t.Errorf("%s: %d, %v", s, got, err)
		}
	}
	for _, s := range []string{"", "x", "-1", "10XB", "9999999999GiB", "5M"} {
		if _, err := parseThrottle(s); err == nil {
			t.Errorf("%q is taken", s)
		}
	}
}
