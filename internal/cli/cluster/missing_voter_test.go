// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/admin"
)

func TestStatusNamesAMissingVoter(t *testing.T) {
	now := time.Now()
	q := admin.Quorum{Nodes: []kmsg.DescribeQuorumResponseNode{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}}}
	q.CurrentVoters = []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 1}, {ReplicaID: 3}}
	q.Observers = []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 2, LastFetchTimestamp: now.UnixMilli()}}

	v := newClusterView()
	v.findLostVotes(q, now)
	if len(v.lostVotes) != 1 || !strings.Contains(v.lostVotes[0], "gregor cluster replace-controller 2") {
		t.Errorf("the lines are %q, want one with the command for controller 2", v.lostVotes)
	}
}
