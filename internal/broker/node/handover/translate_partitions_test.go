// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

var thirdBroker = meta.BrokerRecord{Broker: meta.Broker{ID: 3, Epoch: 1}}

func onThree(minISR string, p meta.Partition) setup {
	return with(secondBroker, thirdBroker, ofOrders("min.insync.replicas", minISR), partition(p, 1, 2, 3))
}

func (f *fixture) notes(plan *Plan) string {
	return strings.Join(assert.Must(f.Check(plan)).Notes, "\n")
}

func TestOnlySeveralBrokersAreToldToEndTransactions(t *testing.T) {
	t.Parallel()
	isTold := func(s setup) bool {
		f := s.stopped(t)
		assert.Must(f.mem.Lock("/b/.lock")) // The node runs.
		return strings.Contains(f.notes(nil), "end all transactions")
	}
	assert.Equal(t, "a note for three brokers", isTold(onThree("2", meta.Partition{Leader: 3, ISR: []int32{1, 2, 3}})), true)
	assert.Equal(t, "a note for one broker", isTold(setup{}), false)
}

func TestKafkasFirstElection(t *testing.T) {
	t.Parallel()
	const none, oneDisk, anyOrder = meta.NoLeader, "if one disk fails", "acks=1"
	for _, c := range []struct {
		what string
		setup
		want, note string
	}{
		{"a single replica", setup{}, "ELR [1], last [1]", ""},
		{"a stop in turn", onThree("2", meta.Partition{Leader: 3, ISR: []int32{3}, ELR: []int32{2}}), "ELR [3], last [2]", ""},
		{"no leader", onThree("2", meta.Partition{Leader: none, ELR: []int32{2, 3}, LastELR: []int32{3}}), "ELR [3], last [2]", ""},
		{"a stop at once", onThree("1", meta.Partition{Leader: 2, ISR: []int32{1, 2, 3}}), "ELR [2], last [1]", ""},
		{"a minimum of one", onThree("1", meta.Partition{Leader: 3, ISR: []int32{3}}), "ELR [3], last []", oneDisk},
		{"an incomplete last leader", onThree("2", meta.Partition{Leader: none, ELR: []int32{2}, LastELR: []int32{3}}), "ELR [2], last []", oneDisk},
		{"a marked member", onThree("2", meta.Partition{Leader: 2, ISR: []int32{1, 2, 3}, Marked: []int32{1}}), "ELR [2], last [3]", ""},
		{"a candidate", onThree("2", meta.Partition{Leader: 3, ISR: []int32{3}, Candidates: []int32{2}}), "ELR [3], last []", oneDisk},
		{"a minimum of three", onThree("3", meta.Partition{Leader: 3, ISR: []int32{3}, ELR: []int32{1, 2}}), "ELR [3 1 2], last [3]", anyOrder},
	} {
		f := c.stopped(t)
		e := &examination{Node: f.Node}
		assert.NoError(t, e.run())
		got := "no partition"
		for _, record := range e.translate() {
			if r, isPartition := record.(meta.PartitionRecord); isPartition && len(r.ISR) == 0 && r.Leader == none {
				got = fmt.Sprint("ELR ", r.ELR, ", last ", r.LastELR)
			}
		}
		assert.Equal(t, "the partition after "+c.what, got, c.want)
		for _, note := range []string{oneDisk, anyOrder} {
			assert.Equal(t, c.what+" has a note with "+note, strings.Contains(f.notes(nil), note), note == c.note)
		}
	}
}

func TestAMarkedMemberDoesNotLeadAfterTheEndOfAllButOne(t *testing.T) {
	t.Parallel()
	s := onThree("2", meta.Partition{Leader: 2, ISR: []int32{1, 2, 3}, Marked: []int32{1}})
	s.records = append(s.records, ofOrders("gregor.flush.replicas", "all-but-one"), ofOrders("gregor.flush.replicas", "all"))
	f := s.stopped(t)
	assert.Equal(t, "a note", strings.Contains(f.notes(nil), "gregor.flush.replicas is dropped"), true)

	e := &examination{Node: f.Node}
	assert.NoError(t, e.run())
	var elected []int32
	for _, record := range e.translate() {
		if r, isPartition := record.(meta.PartitionRecord); isPartition {
			elected = slices.Concat(r.ELR, r.LastELR)
		}
	}
	assert.Equal(t, "the replicas that Kafka may elect", elected, []int32{2, 3})
}

func TestAMinimumOfOneIsNotedWhileGregorRuns(t *testing.T) {
	t.Parallel()
	for minISR, want := range map[string]bool{"1": true, "2": false} {
		f := onThree(minISR, meta.Partition{Leader: 1, ISR: []int32{1, 2, 3}}).stopped(t)
		assert.Must(f.mem.Lock("/b/.lock"))
		assert.Equal(t, "a note with a minimum of "+minISR, strings.Contains(f.notes(nil), "min.insync.replicas=1: orders"), want)
	}
}

func TestTheMarkersMatchTheRegistrations(t *testing.T) {
	t.Parallel()
	s := onThree("2", meta.Partition{Leader: 3, ISR: []int32{3}, ELR: []int32{2}})
	s.records = append(s.records, meta.BrokerRecord{Broker: meta.Broker{ID: 4, Epoch: 1}})
	f := s.stopped(t)
	snapshot := f.handOver().Snapshot.Content

	// The epoch follows the incarnation. Broker 4 has no replicas.
	assert.Equal(t, "registrations in epoch 0", bytes.Count(snapshot, []byte("gregor.handover."+strings.Repeat("\x00", 8))), 3)
	for _, dir := range []string{"/a", "/b"} {
		assert.Equal(t, "the marker in "+dir, f.files()[dir+"/kafka.data/"+cleanStopName], `{"version":0,"brokerEpoch":0}`)
	}
	assert.Equal(t, "the brokers that have joined Kafka", f.kafkasImage().BrokerCount(), 0)
}

func TestACandidateWithoutItsLogIsFound(t *testing.T) {
	t.Parallel()
	stopped := func(minISR string) *fixture {
		f := onThree(minISR, meta.Partition{Leader: 3, ISR: []int32{3}, ELR: []int32{1, 2}}).stopped(t)
		assert.NoError(t, f.mem.RemoveAll("/b/orders-0"))
		return f
	}
	stopped("3").wantRefusal(nil, "lacks its log")
	assert.Equal(t, "a note for the last resort", strings.Contains(stopped("2").notes(nil), "lacks its log of orders-0"), true)
}

func TestAPlanOfTheFirstVersionIsWrittenWithANote(t *testing.T) {
	t.Parallel()
	f := with(secondBroker).stopped(t)
	content := assert.Must(f.handOver().Encode())
	assert.Equal(t, "release 0.8 would accept the plan", bytes.HasPrefix(content, []byte(firstPlanHeader)), false)

	old := assert.Must(ParsePlan(bytes.Replace(content, []byte(planHeader), []byte(firstPlanHeader), 1)))
	notes := assert.Must(f.Write(old, storage.LinkSegments)).Notes
	assert.Equal(t, "a note advises a new plan", strings.Contains(strings.Join(notes, "\n"), "make a new plan"), true)
}
