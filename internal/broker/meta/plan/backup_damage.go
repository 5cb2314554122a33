// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

func leavesIntactPoint(img *meta.Image, removed []int64) bool {
	for p := range img.Points() {
		if p.Intact() && !slices.Contains(removed, p.Number) {
			return true
		}
	}
	return false
}

// markPoints leaves partial points alone, whose problem tells why they are partial.
func markPoints(img *meta.Image, damage map[int64]string) (records []meta.Record) {
	for p := range img.Points() {
		if problem, named := damage[p.Number]; named && p.State == meta.PointComplete && p.Problem != problem {
			p.Problem = problem
			records = append(records, meta.PointRecord{Point: p})
		}
	}
	return records
}

// LostStore gives up the cluster's store with all its objects, and takes an empty one.
type LostStore struct {
	Old, New meta.UUID
	// Surviving are the points that the backup store has. The others are removed.
	Surviving []int64
}

// CheckStoreDispensable returns an error if more than backups depends on the cluster's store.
func CheckStoreDispensable(img *meta.Image) error {
	if img.Restore().State == meta.RestoreRunning {
		return fail(kerr.PolicyViolation, "A restore is running. Wait for it, or run gregor restore --cancel.")
	}
	for id, p := range img.Pointers() {
		// With a store that works, the replicas would delete the local segments that count as uploaded.
		if p.Mode == meta.ModeTiered && p.Start < p.End {
			return fail(kerr.PolicyViolation, "The tiered topic %[1]s has records in the lost store. To keep those that the brokers have "+
				"and give up the others, run: gregor config set %[1]s remote.storage.enable=false remote.log.delete.on.disable=true",
				img.TopicByID(id.Topic).Name)
		}
	}
	return nil
}

func replaceLostStore(img *meta.Image, lost *LostStore) ([]meta.Record, error) {
	if img.StoreID() == lost.New {
		return nil, nil // The request is a repetition.
	}
	if img.StoreID() != lost.Old {
		return nil, fail(kerr.InvalidUpdateVersion, "Another broker has recorded the store meanwhile.")
	}
	if err := CheckStoreDispensable(img); err != nil {
		return nil, err
	}

	records := []meta.Record{meta.StoreRecord{ID: lost.New}}
	for p := range img.Points() {
		if !p.State.Finished() || !slices.Contains(lost.Surviving, p.Number) {
			records = append(records, meta.RemovePointRecord{Number: p.Number})
		}
	}

	for id, p := range img.Pointers() {
		// A new leader epoch keeps the leader from committing what it has uploaded to the lost store.
		raised := *img.TopicByID(id.Topic).Partition(id.Index)
		raised.LeaderEpoch++
		raised.PartitionEpoch++
		empty := meta.Pointer{
			Sequence: p.Sequence + 1, Mode: p.Mode, Manifest: meta.ObjectName{Number: p.Manifest.Number + 1, Epoch: raised.LeaderEpoch},
			Start: p.Start, End: p.Start, FirstEpoch: -1, LastEpoch: -1, MaxTimestamp: -1,
		}
		records = append(records,
			meta.PointerRecord{Topic: id.Topic, Index: id.Index, Pointer: empty},
			meta.PartitionRecord{Topic: id.Topic, Index: id.Index, Partition: raised})
	}
	return records, nil
}
