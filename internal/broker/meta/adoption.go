// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"encoding/binary"
	"fmt"
	"math"

	"gregor/internal/base/tree"
)

const kindAdoption kind = 39

// AdoptionRecord names the kept logs that become the replicas of a partition. A broker that still keeps one of them puts it
// in the place of its present log. The record stays until the topic is deleted or the partition adopts others.
type AdoptionRecord struct {
	PartitionID
	Logs []UUID
}

func (AdoptionRecord) kind() kind { return kindAdoption }

func (r AdoptionRecord) appendBody(b []byte) []byte {
	b = binary.AppendVarint(append(b, r.Topic[:]...), int64(r.Index))
	return appendUUIDs(b, r.Logs)
}

// Adopted returns the ids of the kept logs that a partition has adopted last.
func (i *Image) Adopted(topic UUID, index int32) []UUID {
	logs, _ := tree.Get(i.adoptions, PartitionID{topic, index})
	return logs
}

func (e *edit) setAdoption(r AdoptionRecord) error {
	if t := e.img.TopicByID(r.Topic); t == nil || t.Partition(r.Index) == nil {
		return fmt.Errorf("adoption by the unknown partition %d of topic %s", r.Index, FormatUUID(r.Topic))
	}
	e.img.adoptions = tree.Put(e.img.adoptions, e.owner, r.PartitionID, r.Logs)
	return nil
}

func (e *edit) removeAdoptions(t *Topic) {
	if tree.Len(e.img.adoptions) == 0 {
		return
	}
	for index := range t.Partitions() {
		e.img.adoptions = tree.Delete(e.img.adoptions, e.owner, PartitionID{t.ID, index})
	}
}

func (i *Image) eachAdoptionRecord(yield func(Record) bool) bool {
	for id, logs := range tree.All(i.adoptions) {
		if !yield(AdoptionRecord{id, logs}) {
			return false
		}
	}
	return true
}

// epochsPerEra divides leader epochs into eras. A partition begins a new era when its history in the metadata breaks: the
// metadata are repaired, or it adopts kept logs. So within an era, a higher epoch has followed from a lower one.
const epochsPerEra = 1 << 20

// Era returns the era of a leader epoch. A log without epochs is of the first.
func Era(leaderEpoch int32) int32 { return max(leaderEpoch, 0) / epochsPerEra }

// FirstEpochBeside returns the leader epoch of a new partition, of which another one of the topic has leaderEpoch. After the first
// era that is in the middle of the era, which marks the partition for AddedAfterLoss.
func FirstEpochBeside(leaderEpoch int32) int32 {
	if Era(leaderEpoch) == 0 {
		return 0
	}
	return Era(leaderEpoch)*epochsPerEra + epochsPerEra/2
}

// AddedAfterLoss tells whether the partition began empty in its era, so that no log of an earlier era belongs to it. Elections
// cannot lead to such epochs, because each raises the partition epoch too.
func (p *Partition) AddedAfterLoss() bool {
	withinEra := p.LeaderEpoch % epochsPerEra
	return withinEra >= epochsPerEra/2 && withinEra > p.PartitionEpoch
}

// NextEra returns the first leader epoch of the era after that of leaderEpoch. The last era has no successor, and gets the next epoch.
func NextEra(leaderEpoch int32) int32 {
	if Era(leaderEpoch) == Era(math.MaxInt32) {
		return leaderEpoch + 1
	}
	return (Era(leaderEpoch) + 1) * epochsPerEra
}
