// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
)

const (
	year = 365 * 24 * time.Hour
	// shortRetention is how long the clusters of this file keep everything.
	shortRetention = 5 * time.Minute
	// agingKeys is the number of groups and of transactional ids. Their names spread them over all coordinators.
	agingKeys = 6
)

var agingCluster = Config{Nodes: 3, Replicas: 3, Overrides: []string{
	"offsets.retention.minutes=5", "offsets.retention.check.interval.ms=1000", "offsets.topic.num.partitions=3",
	"transactional.id.expiration.ms=300000", "transaction.remove.expired.transaction.cleanup.interval.ms=1000",
	"transaction.state.log.num.partitions=3", "leader.imbalance.check.interval.seconds=1",
}}

// aging counts the stored things that expire.
type aging struct{ records, tieredRecords, groups, transactionalIDs int }

var allAging = aging{records: 3, tieredRecords: 30, groups: agingKeys, transactionalIDs: agingKeys}

// TestSimClockAhead: the active controller, which also leads partitions, has started a year ahead.
func TestSimClockAhead(t *testing.T) {
	withTieredTopic(t, agingCluster, func(r *tierRig) {
		r.storeAging()
		r.restartWithClock(year)
		r.await("node 1 is the active controller", func() bool {
			id := r.activeController()
			if id != 1 {
				r.resignToFirstNode(id)
			}
			return id == 1
		})
		r.expectAgingOnTime()
	})
}

// TestSimClockBehind: what a node has stored while its clock was a year behind is not old for the other nodes.
func TestSimClockBehind(t *testing.T) {
	withTieredTopic(t, agingCluster, func(r *tierRig) {
		r.restartWithClock(-year)
		r.awaitPreferredLeaders()
		r.storeAging()
		r.restartWithClock(0)
		r.expectAgingOnTime()
	})
}

// TestSimClockBehindStillExpiresTieredRecords: the controller compares its stamp with the leader's stamp, not with the leader's machine.
func TestSimClockBehindStillExpiresTieredRecords(t *testing.T) {
	withTieredTopic(t, agingCluster, func(r *tierRig) {
		r.restartWithClock(-time.Hour)
		r.awaitPreferredLeaders()
		r.alter(map[string]string{"retention.ms": fmt.Sprint(shortRetention.Milliseconds())})
		r.must(r.client.ProduceSync(r.ctx(), &kgo.Record{Timestamp: time.Now().Add(-2 * time.Hour)}).FirstErr())
		r.await("the old record has expired", func() bool {
			starts, err := r.admin.ListStartOffsets(r.ctx(), "t")
			return err == nil && starts["t"][0].Offset == 1
		})
	})
}

func (r *tierRig) restartWithClock(ahead time.Duration) {
	m := r.machines[0]
	m.stop()
	m.clock.step(ahead - m.clock.offset())
	r.restart(m.id)
}

func (r *tierRig) activeController() int32 {
	time.Sleep(2 * time.Second)
	topic := kmsg.DescribeQuorumRequestTopic{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}
	resp, err := (&kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{topic}}).RequestWith(r.ctx(), r.client)
	r.must(err)
	return resp.Topics[0].Partitions[0].LeaderID
}

// resignToFirstNode has node 2 or 3 give up the lead of the quorum while the other of the two is stopped.
func (r *tierRig) resignToFirstNode(leader int32) {
	other := r.others([]*machine{r.machines[0], r.machines[leader-1]})[0]
	other.stop()
	time.Sleep(5 * time.Second)

	req := kmsg.NewPtrElectLeadersRequest()
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "__cluster_metadata", Partitions: []int32{0}}}
	req.UnknownTags.Set(extension.TagResign, fields.AppendInt32(nil, leader))
	r.connect()
	_, err := req.RequestWith(r.ctx(), r.client.SeedBrokers()[leader-1])
	r.must(err)
	r.restart(other.id)
}

func (r *tierRig) awaitPreferredLeaders() {
	r.await("the preferred replicas lead", func() bool {
		topics, err := r.admin.ListTopicsWithInternal(r.ctx())
		all := err == nil
		topics.EachPartition(func(p kadm.PartitionDetail) { all = all && p.Leader == p.Replicas[0] })
		return all
	})
}

// storeAging stores allAging. The brokers choose all of its times.
func (r *tierRig) storeAging() {
	retention := fmt.Sprint(shortRetention.Milliseconds())
	r.alter(map[string]string{"retention.ms": retention, "message.timestamp.type": "LogAppendTime"})
	settings := map[string]*string{"retention.ms": &retention, "message.timestamp.type": new("LogAppendTime")}
	_, err := r.admin.CreateTopic(r.ctx(), int32(allAging.records), 3, settings, "local")
	r.must(err)

	producer := r.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer producer.Close()
	for i := range int32(allAging.records) {
		r.must(producer.ProduceSync(r.ctx(), &kgo.Record{Topic: "local", Partition: i}).FirstErr())
	}
	r.produce(r.client, allAging.tieredRecords)

	for i := range agingKeys {
		var offsets kadm.Offsets
		offsets.AddOffset("local", 0, 1, -1)
		r.must(r.admin.CommitAllOffsets(r.ctx(), fmt.Sprint("group", i), offsets))

		transactional := r.Client(kgo.TransactionalID(fmt.Sprint("id", i)))
		_, _, err := transactional.ProducerID(r.ctx())
		transactional.Close()
		r.must(err)
	}
}

func (r *tierRig) expectAgingOnTime() {
	r.awaitPreferredLeaders()
	time.Sleep(15 * time.Second)
	if got := r.countAging(); got != allAging {
		r.t.Errorf("within the retention: got %+v, want %+v", got, allAging)
	}

	time.Sleep(shortRetention)
	if got := r.countAging(); got != (aging{}) {
		r.t.Errorf("after the retention: got %+v, want nothing", got)
	}
}

func (r *tierRig) countAging() aging {
	r.connect()
	starts, err := r.admin.ListStartOffsets(r.ctx(), "local", "t")
	r.must(err)
	r.must(starts.Error())
	groups, err := r.admin.ListGroups(r.ctx())
	r.must(err)
	ids, err := r.admin.ListTransactions(r.ctx(), nil, nil)
	r.must(err)

	left := allAging
	for _, start := range starts["local"] {
		left.records -= int(start.Offset)
	}
	left.tieredRecords -= int(starts["t"][0].Offset)
	left.groups, left.transactionalIDs = len(groups), len(ids)
	return left
}
