// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// MaxClockSkew is by how many milliseconds the clock of a leader that removes records by age may differ from the controller's.
const MaxClockSkew = 10 * 60 * 1000

// TierCommit is a broker's request to change what the metadata says about the store.
type TierCommit struct {
	Broker      int32
	BrokerEpoch int64
	Clock       int64 // the broker's, in ms since 1970
	// Store is the store that the broker has checked. If NewStore is set, that takes its place.
	Store, NewStore meta.UUID
	Pointers        []PointerChange
	Emptied         []meta.UUID // deleted topics whose objects are gone
}

// PointerChange proposes the next pointer of a partition.
type PointerChange struct {
	meta.PartitionID
	LeaderEpoch int32
	Pointer     meta.Pointer
	Point       int64 // the backup point that a new manifest carries
	ByAge       bool  // the start rises because records are old
	// Adopt takes a manifest that the metadata has lost. The leader epoch rises above that of its writer.
	Adopt bool
}

// CommitTier decides on a TierCommit at the time now. It returns an error or nil for each pointer. A change that was
// applied already succeeds again, so that a request may be repeated.
func CommitTier(img *meta.Image, c *TierCommit, now int64) (records []meta.Record, results []error, err error) {
	if err := checkBrokerEpoch(img, c.Broker, c.BrokerEpoch); err != nil {
		return nil, nil, err
	}
	if records, err = changeStore(img, c); err != nil {
		return nil, nil, err
	}
	seen := make(map[meta.PartitionID]bool, len(c.Pointers))
	for i := range c.Pointers {
		change := &c.Pointers[i]
		if seen[change.PartitionID] {
			results = append(results, fail(kerr.InvalidUpdateVersion, "The request has another pointer of this partition."))
			continue
		}
		seen[change.PartitionID] = true
		made, err := changePointer(img, c, change, now)
		records = append(records, made...)
		results = append(results, err)
	}
	for _, id := range c.Emptied {
		if _, ok := img.DeletedTopic(id); ok && c.Store == img.StoreID() {
			records = append(records, meta.RemoveDeletedTopicRecord{ID: id})
		}
	}
	return records, results, nil
}

// changeStore records the first store, or replaces one in which nothing is kept.
func changeStore(img *meta.Image, c *TierCommit) ([]meta.Record, error) {
	if c.NewStore == (meta.UUID{}) || c.NewStore == img.StoreID() {
		return nil, nil
	}
	if c.Store != img.StoreID() {
		return nil, fail(kerr.InvalidUpdateVersion, "Another broker has recorded the store meanwhile.")
	}
	if err := CheckStoreUnused(img); err != nil {
		return nil, err
	}
	return []meta.Record{meta.StoreRecord{ID: c.NewStore}}, nil
}

// CheckStoreUnused returns an error if a partition has objects in the cluster's store.
func CheckStoreUnused(img *meta.Image) error {
	for id, p := range img.Pointers() {
		if !p.Manifest.IsZero() {
			return fail(kerr.PolicyViolation, "Topic %s has objects in the cluster's store. Copy the cluster's whole directory to the new store instead. If the former store is lost, add --lost.",
				img.TopicByID(id.Topic).Name)
		}
	}
	return nil
}

func changePointer(img *meta.Image, c *TierCommit, change *PointerChange, now int64) ([]meta.Record, error) {
	topic := img.TopicByID(change.Topic)
	if topic == nil || topic.Partition(change.Index) == nil {
		return nil, standardError(kerr.UnknownTopicID)
	}
	partition, next := topic.Partition(change.Index), change.Pointer
	current, exists := img.Pointer(change.Topic, change.Index)
	switch {
	case exists && current == next:
		return nil, nil
	case partition.Leader != c.Broker || partition.LeaderEpoch != change.LeaderEpoch:
		return nil, standardError(kerr.NotLeaderForPartition)
	case next.Sequence != current.Sequence+1:
		return nil, fail(kerr.InvalidUpdateVersion, "The pointer has changed meanwhile.")
	case (next.Mode == meta.ModeTiered) != isTiered(img.Settings(meta.TopicResource, topic.Name)):
		return nil, fail(kerr.InvalidUpdateVersion, "%s has changed meanwhile.", config.RemoteStorageEnable)
	case next.Start < 0 || next.Start > next.End:
		return nil, fail(kerr.InvalidRequest, "The pointer starts at %d and ends at %d.", next.Start, next.End)
	case change.ByAge && max(c.Clock-now, now-c.Clock) > MaxClockSkew:
		return nil, fail(kerr.InvalidTimestamp, "No records are removed by age, because the clock of broker %d differs from the controller's "+
			"by %d seconds. Synchronise the clocks.", c.Broker, (c.Clock-now)/1000)
	}
	if err := checkSuccessor(img, c, change, current); err != nil {
		return nil, err
	}
	records := []meta.Record{meta.PointerRecord{Topic: change.Topic, Index: change.Index, Pointer: next}}
	if change.Adopt {
		raised := *partition
		raised.Lossless = false // The adopted records may replace those of the log.
		raised.LeaderEpoch = max(raised.LeaderEpoch, next.Manifest.Epoch) + 1
		raised.PartitionEpoch++
		records = append(records, meta.PartitionRecord{Topic: change.Topic, Index: change.Index, Partition: raised})
	}
	return records, nil
}

// checkSuccessor checks the offsets and the manifest of a change against the current pointer.
func checkSuccessor(img *meta.Image, c *TierCommit, change *PointerChange, current meta.Pointer) error {
	next := change.Pointer
	newManifest := next.Manifest != current.Manifest
	switch {
	case newManifest && c.Store != img.StoreID():
		return fail(kerr.InvalidUpdateVersion, "The manifest is in another store.")
	case change.Adopt:
		return nil
	case current.Mode == meta.ModeTiered && (next.Start < current.Start || next.End < current.End):
		return fail(kerr.InvalidRequest, "The offsets of a tiered partition cannot fall.")
	case !newManifest && next.End > max(current.End, next.Start):
		return fail(kerr.InvalidRequest, "The uploaded end cannot rise without a manifest.")
	case !newManifest:
		return nil
	case next.Manifest.Number != current.Manifest.Number+1 || next.Manifest.Epoch != change.LeaderEpoch:
		return fail(kerr.InvalidRequest, "Manifest %d of leader epoch %d cannot follow manifest %d.",
			next.Manifest.Number, next.Manifest.Epoch, current.Manifest.Number)
	case change.Point != img.LastPoint():
		return fail(kerr.InvalidUpdateVersion, "Backup point %d has begun meanwhile.", img.LastPoint())
	}
	return nil
}

func isTiered(s meta.Settings) bool {
	value, _ := s.Get(config.RemoteStorageEnable)
	return config.IsTiered(value)
}

// endTiering returns the pointers of the topics whose tiering the records turn off. They change with the setting, so that
// no replica counts on uploaded records afterwards, even if tiering is turned on again at once.
func endTiering(img *meta.Image, records []meta.Record) (pointers []meta.Record) {
	for _, r := range records {
		c, ok := r.(meta.ConfigRecord)
		if !ok || c.Type != meta.TopicResource || c.Key != config.RemoteStorageEnable || (c.Value != nil && config.IsTiered(*c.Value)) {
			continue
		}
		topic := img.Topic(c.Name)
		for index, p := range img.PointersOf(topic.ID) {
			if p.Mode == meta.ModeTiered {
				p.Sequence++
				p.Mode = meta.ModeUntiering
				pointers = append(pointers, meta.PointerRecord{Topic: topic.ID, Index: index, Pointer: p})
			}
		}
	}
	return pointers
}
