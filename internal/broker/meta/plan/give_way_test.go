// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/condition"
)

func diskOf(node int32, kind condition.Kind) condition.Condition {
	return condition.Condition{Kind: kind, Node: node, DirID: dir(byte(node)), Delay: time.Second, GivesWay: true}
}

func unreached(from, to int32, seconds int) condition.Condition {
	return condition.Condition{Kind: condition.Unreachable, Node: from, Peer: to, Delay: time.Duration(seconds) * time.Second}
}

func starved(node int32) condition.Condition {
	return condition.Condition{Kind: condition.Starved, Node: node}
}

func reporting(conditions ...condition.Condition) Env {
	vitals := ClusterVitals{1: {}, 2: {}, 3: {}}
	for _, c := range conditions {
		v := vitals[c.Node]
		v.Conditions = append(v.Conditions, c)
		if c.Kind != condition.Unreachable {
			v.DiskDelay = c.Delay
		}
	}
	return Env{Vitals: vitals}
}

func settingOfT(key, value string) meta.Record {
	return meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Key: key, Value: &value}
}

// onThreeBrokers has a partition t-0, which the first member of isr leads.
func onThreeBrokers(t *testing.T, minISR int, isr ...int32) *meta.Image {
	id := meta.UUID{15: 9}
	p := meta.Partition{Replicas: []int32{1, 2, 3}, Dirs: []meta.UUID{dir(1), dir(2), dir(3)}, ISR: isr, Leader: isr[0]}
	return with(t, cluster(t, 3),
		meta.TopicRecord{Name: "t", ID: id}, meta.PartitionRecord{Topic: id, Partition: p}, settingOfT(setMinISR, fmt.Sprint(minISR)))
}

// settled describes t-0 when neither GiveWay nor preferred elections change anything more.
func settled(t *testing.T, img *meta.Image, env Env) string {
	for range 5 {
		gaveWay, _ := GiveWay(img, 10, env)
		img = with(t, img, gaveWay...)
		elected, _ := ElectPreferredLeaders(img, 10, env)
		img = with(t, img, elected...)
		if len(gaveWay)+len(elected) == 0 {
			p := img.Partition("t", 0)
			return fmt.Sprint(p.Leader, " leads ", p.ISR)
		}
	}
	return "flaps"
}

func TestGiveWay(t *testing.T) {
	t.Parallel()
	const slow, hangs = condition.DiskSlow, condition.DiskHangs
	otherDisk := diskOf(3, slow)
	otherDisk.DirID = dir(99)
	busy, unreported, unheard := reporting(diskOf(3, slow)), reporting(diskOf(3, slow)), reporting(diskOf(3, slow))
	busy.Vitals[2].DiskDelay = time.Second / 2
	delete(unreported.Vitals, 2)
	unheard.RecentlyHeard = func(id int32) bool { return id != 2 }
	for _, c := range []struct {
		name   string
		minISR int
		env    Env
		want   string
	}{
		{"slow follower", 2, reporting(diskOf(3, slow)), "1 leads [1 2]"},
		{"slow leader", 2, reporting(diskOf(1, slow)), "2 leads [2 3]"},
		{"slow but needed", 3, reporting(diskOf(1, slow)), "1 leads [1 2 3]"},
		{"two slow", 2, reporting(diskOf(1, slow), diskOf(2, slow)), "1 leads [1 2 3]"},
		{"another disk is slow", 2, reporting(otherDisk), "1 leads [1 2 3]"},
		{"a member is hardly quicker", 2, busy, "1 leads [1 2 3]"},
		{"a broker has no vitals", 2, unreported, "1 leads [1 2 3]"},
		{"a member may have failed", 2, unheard, "1 leads [1 2 3]"},
		{"hangs although needed", 3, reporting(diskOf(1, hangs)), "2 leads [2 3]"},
		{"all hang", 1, reporting(diskOf(1, hangs), diskOf(2, hangs), diskOf(3, hangs)), "1 leads [1 2 3]"},
		{"leader cut off", 2, reporting(unreached(2, 1, 6), unreached(3, 1, 6)), "2 leads [2 3]"},
		{"leader cut off but needed", 3, reporting(unreached(2, 1, 6), unreached(3, 1, 6)), "2 leads [1 2 3]"},
		{"both followers lack CPU time", 2, reporting(unreached(2, 1, 9), starved(2), unreached(3, 1, 9), starved(3)), "1 leads [1 2 3]"},
		{"leader cut off, and a follower lacks CPU time", 2, reporting(unreached(2, 1, 6), starved(2), unreached(3, 1, 6)), "3 leads [2 3]"},
		{"only the first report", 2, reporting(unreached(2, 1, 6)), "1 leads [1 2 3]"},
		{"follower cut off", 2, reporting(unreached(2, 1, 9)), "1 leads [1 3]"},
		{"pair cut and all needed", 3, reporting(unreached(2, 1, 9), unreached(1, 2, 9)), "3 leads [1 2 3]"},
	} {
		if got := settled(t, onThreeBrokers(t, c.minISR, 1, 2, 3), c.env); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}

	notDurable := with(t, onThreeBrokers(t, 2, 1, 2, 3), settingOfT("gregor.durable", "false"))
	if got, want := settled(t, notDurable, reporting(diskOf(3, slow))), "1 leads [1 2 3]"; got != want {
		t.Errorf("slow follower of a topic that is not durable: %s, want %s", got, want)
	}
}

func TestAReplicaWithGapsDoesNotLeadBeforeABetterOne(t *testing.T) {
	t.Parallel()
	lacking := func(better map[int32][]int32, conditions ...condition.Condition) Env {
		env := reporting(conditions...)
		for id, others := range better {
			env.Vitals[id].Incomplete = []IncompleteReplica{{Topic: meta.UUID{15: 9}, Better: others}}
		}
		return env
	}
	otherPartition := lacking(map[int32][]int32{1: {2}})
	otherPartition.Vitals[1].Incomplete[0].Partition = 1
	for _, c := range []struct {
		name string
		isr  []int32
		env  Env
		want string
	}{
		{"the leader", []int32{1, 2, 3}, lacking(map[int32][]int32{1: {3}}), "3 leads [1 2 3]"},
		{"the preferred replica", []int32{2, 1, 3}, lacking(map[int32][]int32{1: nil}), "2 leads [2 1 3]"},
		{"two of three", []int32{1, 2, 3}, lacking(map[int32][]int32{1: {2, 3}, 2: {3}}), "3 leads [1 2 3]"},
		{"all", []int32{1, 2, 3}, lacking(map[int32][]int32{1: {2}, 2: {3}, 3: {1}}), "1 leads [1 2 3]"},
		{"nobody is known to be better", []int32{1, 2, 3}, lacking(map[int32][]int32{1: nil}), "1 leads [1 2 3]"},
		{"the better one is not in sync", []int32{1, 2}, lacking(map[int32][]int32{1: {3}}), "1 leads [1 2]"},
		{"the better one is cut off", []int32{1, 2, 3}, lacking(map[int32][]int32{1: {3}}, unreached(2, 3, 6)), "1 leads [1 2 3]"},
		{"another partition", []int32{1, 2, 3}, otherPartition, "1 leads [1 2 3]"},
	} {
		if got := settled(t, onThreeBrokers(t, 2, c.isr...), c.env); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}

	img := onThreeBrokers(t, 2, 1, 2, 3)
	for want, env := range map[int32]Env{3: lacking(map[int32][]int32{2: nil}), 2: lacking(map[int32][]int32{2: nil, 3: nil})} {
		s := &partitionChange{img: img, env: &env, out: map[int32]bool{1: true}}
		records := s.decideAll([]int32{1}, func(*meta.Partition) bool { return true })
		if got := with(t, img, records...).Partition("t", 0).Leader; got != want {
			t.Errorf("after the leader's failure %d leads, want %d", got, want)
		}
	}
}

func TestNoCombinationOfFaultsFlapsOrBreaksTheMinimum(t *testing.T) {
	t.Parallel()
	var faults []condition.Condition
	for _, id := range []int32{1, 2, 3} {
		faults = append(faults, diskOf(id, condition.DiskSlow), unreached(id, id%3+1, 9), unreached(id%3+1, id, 9))
	}
	for minISR := 1; minISR <= 3; minISR++ {
		img := onThreeBrokers(t, minISR, 1, 2, 3)
		for set := range 1 << len(faults) {
			var present []condition.Condition
			for i, f := range faults {
				if set>>i&1 == 1 {
					present = append(present, f)
				}
			}
			got := settled(t, img, reporting(present...))
			if _, isr, _ := strings.Cut(got, "leads"); len(strings.Fields(isr)) < minISR {
				t.Fatalf("%v: %s, want a stable ISR of at least %d", present, got, minISR)
			}
		}
	}
}

func TestImpairedReplicaJoinsOnlyWhereItIsNeeded(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fault  condition.Condition
		minISR int
		joins  bool
	}{
		{diskOf(3, condition.DiskSlow), 2, false},
		{diskOf(3, condition.DiskSlow), 3, true},
		{diskOf(3, condition.DiskHangs), 3, false},
		{diskOf(2, condition.DiskSlow), 2, true},
		{unreached(3, 1, 6), 2, false},
		{unreached(3, 2, 6), 2, true},
	} {
		img := onThreeBrokers(t, c.minISR, 1, 2)
		proposal := ISRProposal{Topic: img.Topic("t").ID, ISR: []ISRMember{{1, -1}, {2, -1}, {3, -1}}}
		records, _, err := AlterPartition(img, 1, 10, []ISRProposal{proposal}, reporting(c.fault))
		if err != nil || len(records) > 0 != c.joins {
			t.Errorf("%v, minimum %d: %d records, error %v; want broker 3 to join: %v", c.fault, c.minISR, len(records), err, c.joins)
		}
	}
}

func TestASaturatedBrokerIsNotImpaired(t *testing.T) {
	env := reporting(diskOf(1, condition.DiskSaturated), diskOf(2, condition.DiskSaturated), starved(2))
	if got := fmt.Sprint(env.Vitals.Impaired()); got != "[2]" {
		t.Errorf("impaired brokers: %s, want [2]", got)
	}
}

func TestBlockedBrokerStaysFenced(t *testing.T) {
	t.Parallel()
	img := cluster(t, 3).AsFenced(1)
	for _, stay := range []bool{false, true} {
		_, reply, err := Heartbeat(img, HeartbeatRequest{Broker: 1, Epoch: 10, Applied: 10, Vitals: &Vitals{StayFenced: stay}}, true, Env{})
		if err != nil || reply.Fenced != stay {
			t.Errorf("fenced %v, error %v; want %v", reply.Fenced, err, stay)
		}
	}
}

func TestPeersHaveTheConditionsOfFencedBrokersButNotTheirDelays(t *testing.T) {
	t.Parallel()
	img, vitals := cluster(t, 3), reporting(diskOf(3, condition.DiskHangs)).Vitals
	if got := vitals.PeersOf(img, 1); got.InService != 2 || got.QuickestDelay != 0 || got.MedianDelay != time.Second {
		t.Errorf("peers = %+v, want two, with delays of 0 and 1 s", got)
	}
	if got := vitals.PeersOf(img.AsFenced(3), 1); got.MedianDelay != 0 || len(got.Conditions) != 1 {
		t.Errorf("peers with broker 3 fenced = %+v, want its condition and no delay", got)
	}
}
