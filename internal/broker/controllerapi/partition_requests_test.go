// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/testing/assert"
)

func TestReasonsFollowTheListOfLeavingReplicas(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		first, second plan.LeaveReason
		want          []byte
	}{
		"no reasons":  {want: []byte{0, 0}},
		"one reason":  {second: plan.LeaveDiskFull, want: []byte{0, 1}},
		"two reasons": {first: plan.LeaveDiskFailed, second: plan.LeaveLogDamaged, want: []byte{2, 3}},
	} {
		replicas := []plan.LeavingReplica{
			{PartitionAtEpoch: plan.PartitionAtEpoch{Topic: meta.UUID{1}, Partition: 2, Epoch: 3}, Reason: c.first},
			{PartitionAtEpoch: plan.PartitionAtEpoch{Topic: meta.UUID{4}, Partition: 500, Epoch: 6}, Reason: c.second},
		}
		var sent, received LeaveISRRequest
		sent.setReplicas(replicas)
		body, list := sent.AppendTo(nil), sent.partitionList.AppendTo(nil)
		assert.Equal(t, name+": the bytes after the list", body[len(list):], c.want)
		assert.NoError(t, received.ReadFrom(body))
		assert.Equal(t, name, received.replicas(), replicas)

		for _, wrong := range [][]byte{body[:len(body)-1], append(body, 1)} {
			if received.ReadFrom(wrong) == nil {
				t.Errorf("%s: a body of %d bytes instead of %d is accepted", name, len(wrong), len(body))
			}
		}
	}
}
