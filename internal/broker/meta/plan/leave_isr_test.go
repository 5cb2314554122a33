// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func unexplained(asked []PartitionAtEpoch) (replicas []LeavingReplica) {
	for _, at := range asked {
		replicas = append(replicas, LeavingReplica{PartitionAtEpoch: at})
	}
	return replicas
}

// Brokers 3 and 2 ask to leave, each on its view that all three are in sync.
func TestOnlyAFullDiskMustLeaveEnoughReplicas(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		reason LeaveReason
		minISR string
		silent int32
		want   []int32
	}{
		{name: "full disks", reason: LeaveDiskFull, minISR: "2", want: []int32{1, 2}},
		{name: "full disks with a minimum of one", reason: LeaveDiskFull, minISR: "1", want: []int32{1}},
		{name: "full disks with a minimum above the replicas", reason: LeaveDiskFull, minISR: "5", want: []int32{1, 2, 3}},
		{name: "a member that may have failed does not count", reason: LeaveDiskFull, minISR: "2", silent: 1, want: []int32{1, 2, 3}},
		{name: "failed disks", reason: LeaveDiskFailed, minISR: "2", want: []int32{1}},
		{name: "damaged logs", reason: LeaveLogDamaged, minISR: "2", want: []int32{1}},
		{name: "no reason", minISR: "2", want: []int32{1}},
		{name: "an unknown reason", reason: 200, minISR: "2", want: []int32{1}},
	} {
		img, e := withChanges(t, trio(t), trioTopic, "min.insync.replicas="+c.minISR), env()
		e.RecentlyHeard = func(id int32) bool { return id != c.silent }
		asked := []LeavingReplica{{PartitionAtEpoch{Topic: img.Topic("trio").ID, Epoch: 5}, c.reason}}
		for _, id := range []int32{3, 2} {
			img = with(t, img, assert.Must(LeaveISR(img, id, img.Broker(id).Epoch, asked, e))...)
		}
		assert.Equal(t, c.name, img.Partition("trio", 0).ISR, c.want)
	}
}

func TestLeaveISR(t *testing.T) {
	t.Parallel()
	img := cluster(t, 2)
	wide, old := img.Topic("wide").ID, img.Topic("old").ID
	env := Env{}
	// The leader leaves, and the other one leads. Other epochs, unknown topics,
	// and partitions without anybody else are passed over.
	records, err := LeaveISR(img, 2, 11, unexplained([]PartitionAtEpoch{
		{wide, 0, 4},
		{wide, 0, 4},
		{wide, 0, 3},
		{meta.UUID{9}, 0, 0},
		{wide, 7, 0},
	}), env)
	if err != nil {
		t.Fatal(err)
	}
	next := with(t, img, records...)
	p := next.Partition("wide", 0)
	if len(records) != 1 || p.Leader != 1 || p.LeaderEpoch != 5 || !slices.Equal(p.ISR, []int32{1}) || slices.Contains(p.ELR, 2) {
		t.Errorf("%d records, %+v", len(records), p)
	}
	records, err = LeaveISR(next, 1, 10, unexplained([]PartitionAtEpoch{{wide, 0, 5}, {old, 0, 0}}), env)
	if err != nil || len(records) != 0 {
		t.Errorf("the last one left: %v, %v", records, err)
	}
	if _, err := LeaveISR(img, 2, 10, nil, env); !errors.Is(err, kerr.StaleBrokerEpoch) {
		t.Errorf("stale: %v", err)
	}
	// A follower leaves and the leader stays, in its epoch.
	records, err = LeaveISR(img, 1, 10, unexplained([]PartitionAtEpoch{{wide, 0, 4}}), env)
	if err != nil || len(records) != 1 {
		t.Fatal(records, err)
	}
	if p := with(t, img, records...).Partition("wide", 0); p.Leader != 2 || p.LeaderEpoch != 4 || !slices.Equal(p.ISR, []int32{2}) {
		t.Errorf("%+v", p)
	}
}
