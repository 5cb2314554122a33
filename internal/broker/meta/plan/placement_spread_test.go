// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// inRacks returns a cluster in which broker i is in rack i modulo racks.
func inRacks(t testing.TB, racks, brokers int) *meta.Image {
	var records []meta.Record
	for id := range brokers {
		records = append(records, meta.BrokerRecord{Broker: meta.Broker{ID: int32(id), Rack: fmt.Sprint(id % racks)}})
	}
	return with(t, meta.Empty(), records...)
}

// requireEven fails if two counts differ by more than limit. It ignores the indexes that skip names.
func requireEven(t *testing.T, what string, counts []int, limit int, skip func(int) bool) {
	t.Helper()
	var kept []int
	for i, n := range counts {
		if skip == nil || !skip(i) {
			kept = append(kept, n)
		}
	}
	if len(kept) > 0 && slices.Max(kept)-slices.Min(kept) > limit {
		t.Fatalf("%s: got %v, want differences of at most %d", what, kept, limit)
	}
}

func TestPlacementInEqualRacksIsEven(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	checkEvenPlacement(t, random, 3, 9, 3, 9)
	checkEvenPlacement(t, random, 3, 30, 3, 30)
	for range 200 {
		racks := 1 + random.IntN(5)
		brokers := racks * (1 + random.IntN(10))
		checkEvenPlacement(t, random, racks, brokers, 1+random.IntN(min(brokers, 4)), 1+random.IntN(4*brokers))
	}
}

func checkEvenPlacement(t *testing.T, random *rand.Rand, racks, brokers, factor, n int) {
	name := fmt.Sprintf("%d partitions of %d replicas on %d brokers in %d racks: ", n, factor, brokers, racks)
	lost := random.IntN(brokers)
	inLostRack := func(i int) bool { return racks > 1 && i%racks == lost%racks }

	leaders, replicas := make([]int, brokers), make([]int, brokers)
	afterBroker, afterRack := make([]int, brokers), make([]int, brokers)
	rackLeaders, racksAfterRack := make([]int, racks), make([]int, racks)
	for _, ids := range assert.Must(PlaceReplicas(inRacks(t, racks, brokers), factor, n, random)) {
		leader := int(ids[0])
		leaders[leader]++
		rackLeaders[leader%racks]++
		for _, id := range ids {
			replicas[id]++
		}
		if factor > 1 && leader == lost {
			afterBroker[ids[1]]++
		}
		if factor > 1 && inLostRack(leader) {
			afterRack[ids[1]]++
			racksAfterRack[int(ids[1])%racks]++
		}
	}

	requireEven(t, name+"leaders by broker", leaders, 1, nil)
	requireEven(t, name+"leaders by rack", rackLeaders, 1, nil)
	requireEven(t, name+"replicas by broker", replicas, 2, nil)
	requireEven(t, name+"heirs of a broker", afterBroker, 1, func(i int) bool { return i == lost || inLostRack(i) })
	requireEven(t, name+"heirs of a rack, by broker", afterRack, 2, inLostRack)
	requireEven(t, name+"heirs of a rack, by rack", racksAfterRack, 2, inLostRack)
}

func TestPlacementInAnyCluster(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	for range 200 {
		img, racks := meta.Empty(), map[string]bool{}
		brokers, mostRacks := 1+random.IntN(20), 1+random.IntN(6)
		for id := range int32(brokers) {
			b := meta.Broker{ID: id, Rack: fmt.Sprint(random.IntN(mostRacks)), Fenced: id > 0 && random.IntN(4) == 0}
			img, racks[b.Rack] = with(t, img, meta.BrokerRecord{Broker: b}), true
		}

		factor, leaders := 1+random.IntN(brokers), make([]int, brokers)
		for _, ids := range assert.Must(PlaceReplicas(img, factor, 1+random.IntN(50), random)) {
			used := map[string]bool{}
			for _, id := range ids {
				used[img.Broker(id).Rack] = true
			}
			assert.Equal(t, "different brokers of a partition", len(slices.Compact(slices.Sorted(slices.Values(ids)))), factor)
			assert.Equal(t, "racks of a partition", len(used), min(factor, len(racks)))
			assert.Equal(t, "the leader is fenced", img.Broker(ids[0]).Fenced, false)
			leaders[ids[0]]++
		}
		requireEven(t, "leaders by broker", leaders, 1, func(i int) bool { return img.Broker(int32(i)).Fenced })
	}
}

func TestPlacementOfSmallTopicsUsesEveryPairOfBrokers(t *testing.T) {
	t.Parallel()
	random, img := seeds.Random(t), inRacks(t, 3, 6)
	pairs := map[[2]int32]bool{}
	for range 1000 {
		pairs[[2]int32(assert.Must(PlaceReplicas(img, 3, 1, random))[0])] = true
	}
	assert.Equal(t, "pairs of a leader and a second replica", len(pairs), 6*4)
}

func TestPlacementOfAddedPartitions(t *testing.T) {
	t.Parallel()
	img, e := inRacks(t, 3, 9), env()
	e.Random = seeds.Random(t)
	topic := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: 2, ReplicationFactor: 3}
	records, _ := CreateTopics(img, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}}, e)
	img = with(t, img, records...)
	for count := int32(3); count <= 9; count++ {
		more := &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: count}}}
		records, _ = CreatePartitions(img, more, e)
		assert.Equal(t, "changed partitions", len(records), 1)
		img = with(t, img, records...)
	}

	leaders := map[int32]bool{}
	for _, p := range img.Topic("t").Partitions() {
		leaders[p.Leader] = true
	}
	assert.Equal(t, "brokers that lead", len(leaders), 9)
}

func TestPlacementOfLeadersHasNoPeriod(t *testing.T) {
	t.Parallel()
	const disks = 3
	used := map[[2]int]bool{}
	for i, ids := range assert.Must(PlaceReplicas(inRacks(t, 3, 3), 3, 300, seeds.Random(t))) {
		used[[2]int{int(ids[0]), i % disks}] = true
	}
	assert.Equal(t, "disks with leaders", len(used), 3*disks)
}

func BenchmarkPlacement(b *testing.B) {
	img := inRacks(b, 3, 500)
	for b.Loop() {
		assert.Must(PlaceReplicas(img, 3, 10_000, new(counter)))
	}
}
