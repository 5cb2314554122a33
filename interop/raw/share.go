// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"math/rand/v2"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Share groups. Kafka creates their state in the background, so the generated requests keep to
// groups whose responses do not depend on that, and shareState sends a fixed sequence.

// sharePool returns the values of a field of the requests with Share in their name, or nil.
func sharePool(key kmsg.Key, name string) func(*filler) choice {
	if !strings.Contains(key.Name(), "Share") {
		return nil
	}
	if p := sharePools[key.Name()+"."+name]; p != nil {
		return p
	}
	return sharePools[name]
}

var sharePools = map[string]func(*filler) choice{
	"GroupID":     fixed("stored", unknownName),
	"GroupIDs[]":  groups,
	"GroupIDs":    fixed(nil, empty{}),
	"Groups":      fixed(nil, empty{}),
	"Topics":      fixed(nil),
	"Partitions":  fixed(nil),
	"MemberID":    fixed("member", "", strings.Repeat("m", 37)),
	"LeaderEpoch": fixed(0, 5, -1),
	"StateEpoch":  fixed(0, 5, -1),
	"StartOffset": fixed(0, 1, 99),
	"FirstOffset": fixed(0, 1),
	"LastOffset":  fixed(1, 200),

	"ShareGroupHeartbeat.GroupID":                fresh("shared", "", group),
	"ShareGroupHeartbeat.MemberEpoch":            fixed(0, -1, -2, 99),
	"ShareGroupHeartbeat.SubscribedTopicNames[]": fixed("absent", ""),
	"DescribeShareGroupOffsets.GroupID":          fixed("unshared", group),
	"DescribeShareGroupOffsets.Topics":           fixed(nil, null{}, empty{}),
	"DescribeShareGroupOffsets.Partitions[]":     fixed(0), // Kafka retries unknown partitions for long
	"AlterShareGroupOffsets.GroupID":             fresh("altered", "", group),
	"AlterShareGroupOffsets.Partition":           fixed(0, 1, 99),
	"DeleteShareGroupOffsets.GroupID":            groups,

	"ShareFetch.GroupID":                 fresh("fetched", "", null{}),
	"ShareFetch.MaxWaitMillis":           fixed(0),
	"ShareFetch.ShareSessionEpoch":       fixed(1, -1, 99),
	"ShareFetch.ShareAcquireMode":        fixed(0, 1),
	"ShareAcknowledge.GroupID":           fresh("fetched", "", null{}),
	"ShareAcknowledge.ShareSessionEpoch": fixed(1, 0, -1),
}

// startShareCoordinator has __share_group_state created, and waits until its partition is loaded.
func (b *Broker) startShareCoordinator() error {
	req := &kmsg.FindCoordinatorRequest{Version: 6, CoordinatorType: 2, CoordinatorKeys: []string{"a:b:" + clusterID + ":0"}}
	if err := b.until(req); err != nil {
		return err
	}
	f := filler{b: b, key: kmsg.ReadShareGroupStateSummary}
	return b.until(f.request(1))
}

// shareState writes overlapping batches to one share partition, with old and new epochs, and reads
// the merged state after each write.
func (r *Run) shareState() {
	const id = "scripted"
	random := rand.New(rand.NewPCG(1, 2))
	read := func(epoch int32) {
		send(r, 0, func(_ *Broker, req *kmsg.ReadShareGroupStateRequest) {
			req.GroupID, req.Topics[0].Partitions[0].LeaderEpoch = id, epoch
		})
		send(r, 1, func(_ *Broker, req *kmsg.ReadShareGroupStateSummaryRequest) { req.GroupID = id })
	}
	for _, epoch := range []int32{2, 1} {
		send(r, 0, func(_ *Broker, req *kmsg.InitializeShareGroupStateRequest) {
			req.GroupID, req.Topics[0].Partitions[0].StateEpoch = id, epoch
		})
	}
	for i := range int32(60) {
		p := kmsg.WriteShareGroupStateRequestTopicPartition{
			StateEpoch:            1 + random.Int32N(5),
			LeaderEpoch:           i/10 + random.Int32N(4),
			StartOffset:           int64(i + random.Int32N(5)),
			DeliveryCompleteCount: random.Int32N(9),
		}
		for range random.IntN(4) {
			first := int64(i + random.Int32N(30))
			p.StateBatches = append(p.StateBatches, kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch{
				FirstOffset:   first,
				LastOffset:    first + random.Int64N(8),
				DeliveryState: int8(2 * random.IntN(3)),
				DeliveryCount: int16(random.IntN(3)),
			})
		}
		send(r, 1, func(_ *Broker, req *kmsg.WriteShareGroupStateRequest) {
			req.GroupID, req.Topics[0].Partitions[0] = id, p
		})
		read(i/10 + 1)
	}
	read(0)
	send(r, 0, func(_ *Broker, req *kmsg.DeleteShareGroupStateRequest) { req.GroupID = id })
	read(0)
	send(r, 0, func(_ *Broker, req *kmsg.AlterShareGroupOffsetsRequest) { req.GroupID, req.Topics[0].Topic = id, inbox })
	send(r, 1, func(_ *Broker, req *kmsg.DescribeShareGroupOffsetsRequest) {
		req.Groups[0].GroupID, req.Groups[0].Topics[0].Topic = id, inbox
	})
}
