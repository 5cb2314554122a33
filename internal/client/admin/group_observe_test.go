// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	. "gregor/internal/client/admin"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/testing/assert"
)

func (f *fixture) produceAt(cl *kgo.Client, partition int32, at time.Time) {
	f.t.Helper()
	f.check(cl.ProduceSync(f.ctx, &kgo.Record{Topic: "orders", Partition: partition, Timestamp: at}).FirstErr())
}

// observeMember observes a group with the given offsets as if one member had got both partitions of "orders" an hour ago,
// and had last committed in partition 0 then.
func (f *fixture) observeMember(offsets map[client.TopicPartition]int64) *Observation {
	f.t.Helper()
	f.check(client.AwaitCoordinators(f.ctx, f.cl, client.GroupCoordinator, "billing"))
	f.check(SetOffsets(f.ctx, f.cl, "billing", false, offsets))
	o, err := ObserveGroup(f.ctx, f.cl, "billing")
	f.check(err)
	for i := range o.Partitions {
		o.Partitions[i].Owners = []Member{{ID: "m"}}
	}
	o.Activity.Rebalances = []rebalance.Report{{Ended: o.Activity.Now.Add(-time.Hour)}}
	topics, err := f.adm.ListTopics(f.ctx, "orders")
	f.check(err)
	o.ReadAges(f.ctx, f.cl, topics)
	o.Update(func(p PartitionLag, facts diagnosis.Facts) diagnosis.Facts {
		facts.Assigned, facts.Settled = true, time.Hour
		if p.Partition == 0 {
			facts.Idle = time.Hour
		}
		return facts
	})
	return o
}

func TestVerdictBesideAnotherPartition(t *testing.T) {
	const old, lately, none = 2 * time.Hour, 30 * time.Minute, -1
	for name, c := range map[string]struct {
		waiting, other         time.Duration // the ages of the two records in partitions 0 and 1
		offset, offsetOfOthers int64
		want                   diagnosis.Verdict
	}{
		"the other has a backlog":               {old, old, 0, 1, diagnosis.Slow},
		"the other has just been worked off":    {old, old, 0, 2, diagnosis.Slow},
		"the other keeps up":                    {old, 0, 0, 2, diagnosis.Stuck},
		"no offset, and only older records":     {old, 0, none, 2, diagnosis.Uncommitted},
		"no offset, and records written since":  {lately, 0, none, 2, diagnosis.Stuck},
		"no offset, and a backlog in the other": {lately, old, none, 1, diagnosis.Slow},
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t, brokertest.Override("offsets.topic.num.partitions=1"))
			for range 2 {
				f.produceAt(f.cl, 0, time.Now().Add(-c.waiting))
				f.produceAt(f.cl, 1, time.Now().Add(-c.other))
			}
			offsets := map[client.TopicPartition]int64{orders(1): c.offsetOfOthers}
			if c.offset != none {
				offsets[orders(0)] = c.offset
			}
			got, _ := diagnosis.Judge(f.observeMember(offsets).Facts[orders(0)], 10*time.Minute)
			assert.Equal(t, "verdict", got, c.want)
		})
	}
}

// A read_committed consumer that commits after each record stays before aborted ones.
func TestAbortedRecordsDoNotWait(t *testing.T) {
	f := start(t, brokertest.Override("offsets.topic.num.partitions=1"), brokertest.Override("transaction.state.log.num.partitions=1"))
	f.check(client.AwaitCoordinators(f.ctx, f.cl, client.TransactionCoordinator, "mover"))
	mover, long := f.connect(kgo.TransactionalID("mover")), time.Now().Add(-2*time.Hour)
	f.check(mover.BeginTransaction())
	f.produceAt(mover, 0, long)
	f.check(mover.EndTransaction(f.ctx, kgo.TryAbort))
	// This write waits until the abort is complete.
	f.check(mover.BeginTransaction())
	f.produceAt(mover, 1, long)
	atStart := map[client.TopicPartition]int64{orders(0): 0}
	got, _ := diagnosis.Judge(f.observeMember(atStart).Facts[orders(0)], time.Minute)
	assert.Equal(t, "verdict before an aborted record", got, diagnosis.OK)

	f.produceAt(mover, 0, long)
	got, _ = diagnosis.Judge(f.observeMember(atStart).Facts[orders(0)], time.Minute)
	assert.Equal(t, "verdict when an open transaction follows it", got, diagnosis.Transaction)
}

func TestIdleMembers(t *testing.T) {
	busy, idle := Member{Assigned: kadm.TopicsSet{"t": {0: {}}}}, Member{Assigned: kadm.TopicsSet{"t": {}}}
	for name, c := range map[string]struct {
		group Group
		want  string
	}{
		"all have a partition": {Group{Protocol: "consumer", State: "Stable", Members: []Member{busy}}, ""},
		"one too many":         {Group{Protocol: "consumer", State: "Stable", Members: []Member{busy, idle}}, "1 of 2 members has"},
		"two too many":         {Group{Protocol: "consumer", State: "Stable", Members: []Member{busy, idle, {}}}, "2 of 3 members have"},
		"no such topic":        {Group{Protocol: "consumer", State: "Stable", Members: []Member{{}}}, "no member has"},
		"during a rebalance":   {Group{Protocol: "consumer", State: "Reconciling", Members: []Member{busy, idle}}, ""},
		"workers of Connect":   {Group{Protocol: "connect", State: "Stable", Members: []Member{{}}}, ""},
		"a Streams standby":    {Group{Protocol: "consumer", Assignor: "stream", State: "Stable", Members: []Member{busy, idle}}, ""},
	} {
		if got := c.group.IdleMembersNote(); !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAwaitCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := &net.OpError{Op: "dial", Err: errors.New("connection refused")}
		results := []error{
			refused, &kadm.ShardErrors{Errs: []kadm.ShardError{{Err: refused}}}, kerr.CoordinatorNotAvailable,
			kerr.CoordinatorLoadInProgress, kerr.TransactionalIDAuthorizationFailed, nil,
		}
		err := AwaitCoordinator(t.Context(), func() error {
			next := results[0]
			results = results[1:]
			return next
		})
		isError(t, "the first error that lasts", err, kerr.TransactionalIDAuthorizationFailed)
	})
}
