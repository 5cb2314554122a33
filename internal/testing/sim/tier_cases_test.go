// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

// These tests each go through one situation of docs/guide/tiered-storage.md, in simulated time.

package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/objstore"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose/activity"
)

func TestSimTierServesBothTiers(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 3, Replicas: 3}, func(r *tierRig) {
		// An aborted transaction covers several objects, and its marker is at offset 50.
		r.produce(r.client, 20)
		aborting := r.Client(kgo.TransactionalID("x"))
		defer aborting.Close()
		r.must(aborting.BeginTransaction())
		r.produce(aborting, 30)
		r.must(aborting.EndTransaction(r.ctx(), kgo.TryAbort))
		r.await("the marker is written", func() bool { return r.offsetAt(-1) == 51 })
		r.next++
		r.produce(r.client, 49)
		r.awaitTiering(1, 2, 3)
		all, committed := r.read(99), r.read(99, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		if len(all) != 99 || len(committed) != 69 || committed[20] != 51 {
			r.t.Errorf("got %v, and as committed %v; want all but 50, and all but 20 to 50", all, committed)
		}
		r.await("a follower serves offset 0", func() bool { return len(r.fetch(2, 0).RecordBatches) > 0 })
		local, pending := r.log(1).Start(), r.offsetAt(-6)
		for timestamp, want := range map[int64]int64{-2: 0, -3: 50, -4: local, -5: pending - 1, recordTime(33).UnixMilli(): 33} {
			if got := r.offsetAt(timestamp); got != want || pending < local {
				r.t.Errorf("ListOffsets %d: got %d, want %d", timestamp, got, want)
			}
		}
	})
}

func TestSimTierDeletes(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 1, Replicas: 1}, func(r *tierRig) {
		if got := r.offsetAt(-6); got != -1 {
			r.t.Errorf("an empty partition has offset %d to upload, want -1", got)
		}
		r.produce(r.client, 100)
		r.awaitTiering(1)
		before := len(r.objects("/d/"))
		r.deleteBelow(35)
		r.expectFrom(35)
		if code := r.fetch(1, 34).ErrorCode; code != kerr.OffsetOutOfRange.Code {
			r.t.Errorf("a deleted offset gives the error %d, want OFFSET_OUT_OF_RANGE", code)
		}
		r.await("three objects and the old manifests are deleted", func() bool {
			return len(r.objects("/d/")) == before-3 && len(r.objects("/m/")) == 1
		})
		r.alter(map[string]string{"retention.bytes": "10000"})
		r.await("retention deletes more", func() bool { return len(r.objects("/d/")) <= 3 })
		r.expectFrom(r.offsetAt(-2))
		_, err := r.admin.DeleteTopic(r.ctx(), "t")
		r.must(err)
		r.await("only the store's id is left, and the topic is forgotten", func() bool {
			return len(r.store.Keys()) == 1 && len(slices.Collect(r.machines[0].running().Image().DeletedTopics())) == 0
		})
	})
}

func TestSimTierServesShareGroups(t *testing.T) {
	overrides := []string{"share.coordinator.state.topic.num.partitions=1"}
	withTieredTopic(t, Config{Nodes: 1, Replicas: 1, Overrides: overrides}, func(r *tierRig) {
		r.produce(r.client, 60)
		r.awaitTiering(1)
		r.configureShareGroup("share.auto.offset.reset", "earliest")
		r.store.SetFaults(func(objstore.Operation, string) objstore.Fault { return objstore.Fault{Delay: 2 * time.Second} })
		r.expectFrom(0, kgo.ShareGroup("g"))
	})
}

func TestSimTierKeepsTheOrderOfAKey(t *testing.T) {
	overrides := []string{"share.coordinator.state.topic.num.partitions=1"}
	withTieredTopic(t, Config{Nodes: 1, Replicas: 1, Overrides: overrides}, func(r *tierRig) {
		for ; r.next < 60; r.next++ {
			record := &kgo.Record{Topic: "t", Key: []byte("k"), Value: fmt.Appendf(nil, "%-300d", r.next), Timestamp: recordTime(r.next)}
			r.must(r.client.ProduceSync(r.ctx(), record).FirstErr())
		}
		r.awaitTiering(1)
		r.configureShareGroup("share.auto.offset.reset", "earliest")
		r.configureShareGroup("gregor.share.order", "key")
		r.store.SetFaults(func(objstore.Operation, string) objstore.Fault { return objstore.Fault{Delay: 2 * time.Second} })

		worker := r.Client(kgo.ShareGroup("g"), kgo.ConsumeTopics("t"))
		defer worker.Close()
		for offset := range r.next {
			if got := worker.PollFetches(r.ctx()).Records(); len(got) != 1 || got[0].Offset != offset {
				r.must(fmt.Errorf("got %d records, want only offset %d", len(got), offset))
			}
		}
	})
}

func (r *tierRig) configureShareGroup(name, value string) {
	group := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{group}}
	_, err := r.client.Request(r.ctx(), req)
	r.must(err)
}

func TestSimTierNewReplicaSkipsWhatIsUploaded(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 3, Replicas: 1}, func(r *tierRig) {
		r.produce(r.client, 100)
		r.awaitTiering(1)
		r.alter(map[string]string{"local.retention.bytes": "-2"})
		r.failRequests(objstore.ErrBusy) // Replication does not wait for the store.
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("t", 0, []int32{2})
		_, err := r.admin.AlterPartitionAssignments(r.ctx(), move)
		r.must(err)
		r.await("broker 2 leads", func() bool { return r.log(1) == nil && r.log(2) != nil })
		if start := r.log(2).Start(); start < 75 {
			r.t.Errorf("the new replica has copied from offset %d on", start)
		}
		r.produce(r.client, 30)
		r.store.SetFaults(nil)
		r.expectFrom(0)
	})
}

func TestSimTierNewReplicaSkipsLocalSegments(t *testing.T) {
	overrides := []string{"follower.fetch.last.tiered.offset.enable=true"}
	withTieredTopic(t, Config{Nodes: 3, Replicas: 1, Overrides: overrides}, func(r *tierRig) {
		r.alter(map[string]string{"local.retention.bytes": "-2"})
		r.produce(r.client, 95)
		r.await("the segments are uploaded", func() bool { return r.offsetAt(-6) == 90 })
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("t", 0, []int32{1, 2})
		_, err := r.admin.AlterPartitionAssignments(r.ctx(), move)
		r.must(err)
		r.await("broker 2 has the end", func() bool { return r.log(2) != nil && r.log(2).End() == r.next })
		if leader, follower := r.log(1).Start(), r.log(2).Start(); leader != 0 || follower != 90 {
			r.t.Errorf("the logs start at %d and %d, want 0 and 90", leader, follower)
		}
	})
}

func TestSimTierWinsAfterAnUncleanElection(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 3, Replicas: 2}, func(r *tierRig) {
		r.alter(map[string]string{"unclean.leader.election.enable": "true"})
		r.produce(r.client, 5)
		r.machines[1].stop()
		r.produce(r.client, 95)
		r.awaitTiering(1)
		time.Sleep(2 * time.Second)
		r.next = r.offsetAt(-6)
		r.machines[0].crash()
		r.machines[1].restart()
		r.connect()
		r.await("broker 2 continues at the uploaded end", func() bool { return r.log(2) != nil && r.log(2).End() == r.next })
		r.produce(r.client, 40)
		r.restart(1)
		r.must(r.AwaitWhole(time.Minute))
		r.expectFrom(0)
		r.awaitTiering(1, 2)
	})
}

func TestSimTierWhileTheStoreFails(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 1, Replicas: 1}, func(r *tierRig) {
		r.produce(r.client, 50)
		r.awaitTiering(1)
		for err, advice := range map[error]string{
			objstore.ErrNoBucket: "Create the bucket", objstore.ErrDenied: "Check the access key",
			objstore.ErrClock: "Synchronise the clocks", errors.New("connection refused"): "Check that the store runs",
		} {
			r.failRequests(err)
			r.awaitReport(advice)
		}
		r.store.SetFaults(func(objstore.Operation, string) objstore.Fault { return objstore.Fault{Delay: time.Hour} })
		start := r.log(1).Start()
		r.produce(r.client, 50)
		r.awaitStorageError(0)
		r.awaitReport("too slow")
		r.failRequests(objstore.ErrFull, objstore.OpPut)
		r.awaitReport("Free space in the store")
		r.expectFrom(0)
		if now := r.log(1).Start(); now > max(start, 50) {
			r.t.Errorf("the local start has risen from %d to %d without uploads", start, now)
		}
		r.store.SetFaults(nil)
		r.awaitTiering(1)
		r.expectFrom(0)
	})
}

func TestSimTierWaitsOnceForTheEpochsOfARequest(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 3, Replicas: 2}, func(r *tierRig) {
		r.produce(r.client, 20)
		r.machines[0].stop()
		r.produce(r.client, 70)
		r.awaitTiering(2)
		r.store.SetFaults(func(_ objstore.Operation, key string) (fault objstore.Fault) {
			if strings.Contains(key, "/m/") {
				fault.Delay = time.Hour
			}
			return fault
		})
		r.restart(1)
		r.must(r.AwaitWhole(time.Minute))
		r.machines[1].stop()
		r.connect()
		r.produce(r.client, 1)
		// Each entry for epoch 0 needs the manifest, and the last entry does not.
		partitions := slices.Repeat([]kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}, 4)
		partitions[3].LeaderEpoch = r.log(1).LatestEpoch()
		req := kmsg.NewPtrOffsetForLeaderEpochRequest()
		req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t", Partitions: partitions}}
		began := time.Now()
		resp, err := req.RequestWith(r.ctx(), r.client.Broker(1))
		r.must(err)
		if waited := time.Since(began); waited > 6*time.Second {
			r.t.Errorf("the request has waited for %v, want five seconds", waited)
		}
		if got := resp.Topics[0].Partitions; got[2].ErrorCode != kerr.KafkaStorageError.Code || got[3].EndOffset != r.next {
			r.t.Errorf("got %+v, want KAFKA_STORAGE_ERROR for epoch 0, and the end %d for the latest", got, r.next)
		}
		r.store.SetFaults(nil)
	})
}

func TestSimTierInAWrongStore(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 1, Replicas: 1}, func(r *tierRig) {
		r.produce(r.client, 50)
		r.awaitTiering(1)
		time.Sleep(5 * time.Second)
		r.store.Change(r.objects("/store/")[0], func([]byte) []byte { return nil })
		r.awaitReport("it is not the cluster's store")
		before := r.store.Keys()
		r.produce(r.client, 50)
		r.deleteBelow(30)
		time.Sleep(time.Minute)
		if now := r.store.Keys(); !slices.Equal(now, before) || r.log(1).Start() > 50 {
			r.t.Errorf("the store had %v and has %v; the log starts at %d", before, now, r.log(1).Start())
		}
	})
}

func TestSimTierWithDamagedObjects(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 1, Replicas: 1}, func(r *tierRig) {
		r.produce(r.client, 100)
		r.awaitTiering(1)
		data := r.objects("/d/")
		r.store.Change(data[0], func([]byte) []byte { return nil })
		r.store.Change(data[1], func(b []byte) []byte {
			b[7]++ // The checksum of a batch does not cover its base offset.
			return b
		})
		for i, offset := range []int64{0, 15} {
			r.awaitStorageError(offset)
			r.awaitReport(data[i])
		}
		for read, want := range map[bool]int{false: 1, true: 2} {
			if got := r.ask(activity.TierRequest{Operation: activity.TierVerify, Read: read}).Verified.Faults; len(got) != want {
				r.t.Errorf("verify with read=%t finds %q, want %d faults", read, got, want)
			}
		}
		r.awaitReport("deleting the records below offset 20")
		r.deleteBelow(20)
		r.expectFrom(20)
		r.awaitReport("Problems:[]")
	})
}

func TestSimTierRepairsALocalSegment(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 1, Replicas: 1}, func(r *tierRig) {
		r.alter(map[string]string{"local.retention.bytes": "-2"})
		r.produce(r.client, 50)
		r.await("the segments are uploaded", func() bool { return r.offsetAt(-6) >= 40 })
		r.machines[0].stop()
		f, err := r.machines[0].mem.OpenRW("/data/t-0/00000000000000000010.log")
		r.must(err)
		_, err = f.WriteAt([]byte("damage"), 1000)
		r.must(errors.Join(err, f.Sync(), f.Close()))
		r.restart(1)
		r.expectFrom(0)
	})
}

func TestSimTierAfterTheMetadataWentBack(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 1, Replicas: 1}, func(r *tierRig) {
		m := r.machines[0]
		r.produce(r.client, 30)
		r.awaitTiering(1)
		m.stop()
		old := m.mem.CrashClone(func(int64) int64 { return 1 })
		r.restart(1)
		for range 3 {
			r.produce(r.client, 30)
			r.awaitTiering(1)
		}
		time.Sleep(2 * time.Second)
		r.next = r.offsetAt(-6)
		m.stop()
		before := r.store.Keys()
		m.mem = old
		r.restart(1)
		r.connect()
		r.awaitReport("gregor tier adopt t --dry-run")
		planned := r.ask(activity.TierRequest{Operation: activity.TierAdopt, DryRun: true}).Adopted
		time.Sleep(time.Minute)
		if planned == nil || planned.End != r.next || !planned.ReplacesLog || !slices.Equal(r.store.Keys(), before) {
			r.must(fmt.Errorf("got %+v and %v, want the end %d and %v", planned, r.store.Keys(), r.next, before))
		}
		r.ask(activity.TierRequest{Operation: activity.TierAdopt})
		r.produce(r.client, 40)
		r.awaitTiering(1)
		r.expectFrom(0)
	})
}

func TestSimTierIsTurnedOff(t *testing.T) {
	withTieredTopic(t, Config{Nodes: 3, Replicas: 2}, func(r *tierRig) {
		r.produce(r.client, 50)
		r.awaitTiering(1, 2)
		// The follower comes to have a later local start than the leader.
		r.alter(map[string]string{"local.retention.bytes": "-2"})
		r.produce(r.client, 50)
		r.await("the segments are uploaded", func() bool { return r.offsetAt(-6) >= 90 })
		r.must(r.log(2).IncrementStart(80))
		r.alter(map[string]string{"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
		r.await("the objects are deleted", func() bool { return len(r.store.Keys()) == 1 })
		r.produce(r.client, 5)
		time.Sleep(10 * time.Second)
		if log := r.log(2); log.Start() != 80 || log.End() != r.next {
			r.t.Errorf("the follower has the offsets %d to %d, want it to keep 80 to %d", log.Start(), log.End(), r.next)
		}
		r.expectFrom(r.log(1).Start())
		r.machines[0].stop()
		r.expectFrom(80)
		r.alter(tieredTopic)
		r.produce(r.client, 30)
		r.awaitTiering(2)
		r.expectFrom(80)
	})
}

func TestSimTierFailsOverBeforeItsFirstUpload(t *testing.T) {
	// A new leader whose log is empty does not know the epoch of the former leader's last records.
	for name, followerStart := range map[string]int64{"a later start": 80, "an empty log": 100} {
		t.Run(name, func(t *testing.T) {
			withTieredTopic(t, Config{Nodes: 3, Replicas: 2}, func(r *tierRig) { failOverBeforeFirstUpload(r, followerStart) })
		})
	}
}

func failOverBeforeFirstUpload(r *tierRig, followerStart int64) {
	r.alter(map[string]string{"local.retention.bytes": "-2"})
	r.produce(r.client, 100)
	time.Sleep(5 * time.Second)
	r.must(r.log(2).IncrementStart(followerStart))
	r.alter(map[string]string{"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
	r.await("the objects are deleted", func() bool { return len(r.objects("/d/")) == 0 })

	r.failRequests(objstore.ErrBusy, objstore.OpPut)
	r.alter(tieredTopic)
	time.Sleep(5 * time.Second)
	r.machines[0].crash()
	r.store.SetFaults(nil)
	r.connect()
	r.produce(r.client, 5)
	r.await("the new leader points to the other replica", func() bool {
		resp, err := admin.AskTier(r.ctx(), r.client.Broker(2), activity.TierRequest{Operation: activity.TierStatus})
		return err == nil && strings.Contains(fmt.Sprint(resp.Tier.Problems), "Another replica may still have")
	})

	r.restart(1)
	r.must(r.AwaitWhole(time.Minute))
	_, err := r.admin.ElectLeaders(r.ctx(), kadm.ElectPreferredReplica, kadm.TopicsSet{"t": {0: {}}})
	r.must(err)
	r.awaitTiering(1)
	r.expectFrom(0)
}
