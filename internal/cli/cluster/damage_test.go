// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/protocol/extension"
)

// damaged returns a partition of a response with the tagged field, encoded and decoded.
func damaged(t *testing.T, tag string) *kmsg.DescribeLogDirsResponseDirTopicPartition {
	t.Helper()
	p := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
	if tag != "" {
		p.UnknownTags.Set(extension.TagDamage, []byte(tag))
	}
	sent := kmsg.NewPtrDescribeLogDirsResponse()
	sent.Version = 4
	sent.Dirs = []kmsg.DescribeLogDirsResponseDir{
		{Topics: []kmsg.DescribeLogDirsResponseDirTopic{{Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{p}}}},
	}
	got := kmsg.NewPtrDescribeLogDirsResponse()
	got.Version = 4
	if err := got.ReadFrom(sent.AppendTo(nil)); err != nil {
		t.Fatal(err)
	}
	return &got.Dirs[0].Topics[0].Partitions[0]
}

// inspectedSnapshot has the damage of a view.
func inspectedSnapshot(v *clusterView) *observe.Snapshot {
	s, inspections := &observe.Snapshot{}, map[int32]observe.Inspection{}
	for _, b := range v.Brokers {
		s.Facts.Brokers = append(s.Facts.Brokers, diagnose.Broker{ID: b.ID})
		inspections[b.ID] = observe.Inspection{Damage: map[client.TopicPartition]extension.LogDamage{}}
	}
	for p, byBroker := range v.damage {
		for id, d := range byBroker {
			inspections[id].Damage[p] = d
		}
	}
	s.AddInspections(inspections)
	return s
}

func TestGapsUnderRepairFailTheCheck(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		tag, want string
		fails     bool
	}{
		{`{"gaps":[[6,10]],"gaps_open":true}`, "which copies them from the other replicas", true},
		{`{"gaps":[[6,10]],"gaps_open":true,"waits_for":[2]}`, "which wait for broker 2", true},
		{`{"gaps":[[6,10]]}`, "unless it was compacted in the past", false},
	} {
		v := newClusterView()
		v.addDamage(client.TopicPartition{Topic: "t"}, 1, damaged(t, c.tag))
		s := damageReport(v.damage)[0]
		want := "t-0 lacks records on broker 1, " + c.want + "; offsets 6-9"
		if got := s.messages(); s.needsRepair() != c.fails || !slices.Equal(got, []string{want}) {
			t.Errorf("%s: fails the check: %v, with %q; want %v, with %q", c.tag, s.needsRepair(), got, c.fails, want)
		}
	}
}

func TestDamageReport(t *testing.T) {
	t.Parallel()
	v := unhealthyCluster()
	at := func(topic string, broker int32, tag string) {
		v.addDamage(client.TopicPartition{Topic: topic, Partition: 0}, broker, damaged(t, tag))
	}
	at("well", 1, "")
	at("well", 2, "no JSON")
	at("mended", 1, `{"repaired":2}`)
	at("waits", 1, `{"damaged":[[3,4],[10,20]],"waits_for":[2,3],"repaired":1}`)
	at("none", 2, `{"damaged":[[3,4]]}`)
	at("nowhere", 2, `{"damaged":[[3,4]],"final":true}`)
	at("lost", 1, `{"lost":[[5,8]]}`)
	at("lost", 2, `{"lost":[[5,8],[9,10]],"repaired":1}`)
	at("x", 2, `{"truncated":[[100,1000]]}`)
	at("y", 3, `{"gaps":[[6,10]]}`)
	r := v.report(nil)
	var got []string
	for _, s := range r.Damage {
		got = append(got, s.messages()...)
	}
	want := []string{
		"lost-0 has lost records: their files are missing or corrupt on every replica; offsets 5-7, 9",
		"lost-0 had damaged records on broker 2, which were replaced; check its disk",
		"mended-0 had damaged records on broker 1, which were replaced; check its disk",
		"none-0 has damaged records on broker 2, which has not repaired them yet (see its log); offsets 3",
		"nowhere-0 has damaged records on broker 2, which no replica has (see gregor topic accept-loss); offsets 3",
		"waits-0 has damaged records on broker 1, which wait for broker 2,3; offsets 3, 10-19",
		"x-0 has lost acknowledged records, which its leader lacked; broker 2 keeps them in x-0/gregor-truncated; offsets 100-999",
		"y-0 lacks records on broker 3, unless it was compacted in the past; offsets 6-9",
	}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	var out bytes.Buffer
	if err := r.print(&command.Connection{Env: &command.Env{Out: &out}}); err != nil || !strings.Contains(out.String(), want[0]+"\n") {
		t.Errorf("%v\n%s", err, &out)
	}
	states := map[string]string{}
	for _, f := range verdictFindings(inspectedSnapshot(v), nil) {
		states[f.Check] = f.State
	}
	for check, state := range map[string]string{
		"records of lost-0": stateWarning, "records of mended-0": stateWarning, "records of y-0": stateWarning,
		"records of none-0": stateProblem, "records of waits-0": stateProblem, "records of x-0": stateProblem,
	} {
		if states[check] != state {
			t.Errorf("%s: %q", check, states[check])
		}
	}
	if fs := recordFindings(&observe.Snapshot{}, nil); len(fs) != 1 || fs[0].State != stateOK {
		t.Errorf("without damage: %+v", fs)
	}
	for _, c := range []struct {
		tag  string
		well bool
	}{{`{"repaired":1}`, true}, {`{"lost":[[1,2]]}`, true}, {`{"damaged":[[1,2]]}`, false}, {`{"truncated":[[1,2]]}`, false}} {
		v := &clusterView{}
		v.addDamage(client.TopicPartition{Topic: "t", Partition: 0}, 1, damaged(t, c.tag))
		if r := v.report(nil); r.Healthy() != c.well {
			t.Errorf("--check with %s: %v", c.tag, r.Healthy())
		}
	}
}

func TestTheStatusNamesUndecidedTransactionsAndLackOfSpace(t *testing.T) {
	t.Parallel()
	for tag, want := range map[string]string{
		`{"lost":[[9,10]],"undecided":[[4,9]],"holds":true}`:   "t-0 has records of a transaction whose marker may be lost; offsets 4-8",
		`{"damaged":[[6,10]],"lacks_space":500}`:               "t-0 has damaged records on broker 1, which needs 500 B more free disk space",
		`{"gaps":[[6,10]],"gaps_open":true,"lacks_space":500}`: "t-0 lacks records on broker 1, which needs 500 B more free disk space",
	} {
		v := newClusterView()
		v.Brokers = []brokerView{{ID: 1}}
		v.addDamage(client.TopicPartition{Topic: "t"}, 1, damaged(t, tag))
		if got := strings.Join(damageReport(v.damage)[0].messages(), "\n"); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", tag, got, want)
		}

		advisesSpace := slices.ContainsFunc(verdictFindings(inspectedSnapshot(v), nil), func(f Finding) bool {
			return f.Check == "records of t-0" && strings.Contains(f.Do, "disk space")
		})
		if want := strings.Contains(tag, "lacks_space"); advisesSpace != want {
			t.Errorf("%s: doctor advises to free space: %t, want %t", tag, advisesSpace, want)
		}
	}
}
