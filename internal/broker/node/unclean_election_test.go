// SPDX-License-Identifier: Apache-2.0

package node

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

// emptyFirstReplica leaves t-0 without a leader. Its first replica has a new, empty log, and its
// second replica has one of the two records. The result has the nodes of both.
func emptyFirstReplica(t *testing.T) (v *voters, empty, behind *Node) {
	v = newVoters(t, 1, "broker", "broker")
	v.roles[0] = "controller"
	t.Cleanup(v.close)
	v.startAllWhole()
	v.await("two brokers", func(n *Node) bool { return inService(n) == 2 })
	v.create(v.nodes[1], "t", 1, 2)
	v.awaitPartitions("both in sync", isWhole)
	v.writeToEach(v.nodes[1])

	replicas := v.nodes[0].Image().Partition("t", 0).Replicas
	first, second := int(replicas[0]-1), int(replicas[1]-1)
	v.stopNode(second)
	v.awaitPartitions("one in sync", func(p *meta.Partition) bool { return slices.Equal(p.ISR, replicas[:1]) })
	v.writeToEach(v.nodes[first])
	v.stopNode(first)
	v.await("no broker", func(n *Node) bool { return inService(n) == 0 })

	v.disks[first] = vfs.NewMem()
	v.startWhole(first)
	v.startWhole(second)
	lost := heldBack(t, v.nodes[first], "/data")
	assert.NoError(t, v.nodes[first].replicas.acceptDirectoryLoss(lost))
	v.awaitPartitions("the new directory", func(p *meta.Partition) bool { return p.Dirs[0] != lost })
	return v, v.nodes[first], v.nodes[second]
}

func TestUncleanElectionKeepsTheRecords(t *testing.T) {
	t.Parallel()
	for name, elect := range map[string]func(*testing.T, *kadm.Client){
		"requested": func(t *testing.T, admin *kadm.Client) {
			results, err := admin.ElectLeaders(t.Context(), kadm.ElectLiveReplica, kadm.TopicsSet{"t": {0: {}}})
			assert.NoError(t, err)
			assert.NoError(t, results["t"][0].Err)
		},
		"automatic": func(t *testing.T, admin *kadm.Client) {
			enable := []kadm.AlterConfig{{Name: "unclean.leader.election.enable", Value: new("true")}}
			_, err := admin.AlterTopicConfigs(t.Context(), enable, "t")
			assert.NoError(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v, empty, behind := emptyFirstReplica(t)
			elect(t, kadm.NewClient(client(t, empty)))
			v.awaitPartitions("both in sync", isWhole)
			checkEnds(t, empty, 1)
			checkEnds(t, behind, 1)
		})
	}
}

func TestOperatorNamesTheReplica(t *testing.T) {
	t.Parallel()
	v, empty, behind := emptyFirstReplica(t)
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = 1
	assert.NoError(t, extension.ReplicaChoice{Topic: "t", Replica: empty.live.Broker().NodeID}.SetIn(req))
	resp, err := req.RequestWith(t.Context(), client(t, behind))
	assert.NoError(t, err)
	assert.Equal(t, "the error code", resp.Topics[0].Partitions[0].ErrorCode, 0)
	v.awaitPartitions("both in sync", isWhole)
	checkEnds(t, behind, 0)
}

func TestBrokerKnowsTheSessionOfADedicatedController(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1, "broker")
	v.roles[0] = "controller"
	defer v.close()
	v.startAllWhole()
	v.stopNode(0)
	v.startWhole(0, "broker.session.timeout.ms=77000")
	v.await("the session", func(*Node) bool {
		return v.nodes[1].health.reporter.Details(activity.DetailsRequest{Sessions: true}, nil).Sessions[1] == 77*time.Second
	})
}
