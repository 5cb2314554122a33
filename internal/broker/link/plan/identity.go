// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"slices"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

// nameIDPrefix tells the ids of NameID from random ones. They are stored in the metadata, so it never changes.
const nameIDPrefix = "\x00named"

// NameID stands for the id of a topic whose source has none. A topic that is created again has the same, so its records
// must show that it is still the one that was copied. Such sources have no dependable leader epochs either: theirs count as 0.
func NameID(topic string) (id meta.UUID) {
	sum := sha256.Sum256([]byte(topic))
	n := copy(id[:], nameIDPrefix)
	copy(id[n:], sum[:])
	return id
}

// IsNameID tells whether an id comes from NameID.
func IsNameID(id meta.UUID) bool { return string(id[:len(nameIDPrefix)]) == nameIDPrefix }

// IdentifyByName gives a topic the id and the leader epochs of a source without ids.
func (t *SourceTopic) IdentifyByName(name string) {
	t.ID = NameID(name)
	for i := range t.Leaders {
		t.Leaders[i].Epoch = 0
	}
}

// KeepNameIDs hides the ids that an upgrade of the source has given to topics which a link knows by name. They would
// otherwise count as created again.
func (c *Cluster) KeepNameIDs(img *meta.Image, link *meta.Link) {
	anyDeleted := slices.ContainsFunc(link.Deleted, IsNameID)
	for name, t := range c.Topics {
		x := img.ImportOf(name)
		mirrored := x != nil && x.Link == link.Name && IsNameID(x.Source)
		if mirrored || anyDeleted && slices.Contains(link.Deleted, NameID(name)) {
			t.IdentifyByName(name)
		}
	}
}

// lacksIDsMark follows the cluster's id in the record of a link whose source has no topic ids. A broker of Gregor 0.3,
// which would confuse the topics, takes the source for another cluster, and waits for its upgrade.
const lacksIDsMark = " (without topic ids, which needs Gregor 0.4)"

// RecordedID returns what a new link records of its source.
func (c *Cluster) RecordedID() string {
	if c.LacksIDs {
		return c.ID + lacksIDsMark
	}
	return c.ID
}

// SourceID returns the cluster's id in a result of RecordedID.
func SourceID(recorded string) string { return strings.TrimSuffix(recorded, lacksIDsMark) }

// Verdict says whether a source still has a mirror's last batch.
type Verdict uint8

// The verdicts.
const (
	Unanswered Verdict = iota // the answer had no room for the batch
	Confirmed
	Doubted // the cursor must begin again, and then decides whether the mirror stops
)

// Confirm judges the answer to a fetch of the mirror's last offset. That fetch follows one by name which has brought new
// batches: if the topic is still the same afterwards, they are its own. last is the header of the log's last batch.
func Confirm(own *Own, last batch.View, f *Fetched) Verdict {
	batches, failure := split(f.Records, own.End-1)
	switch {
	case f.Err != nil || f.HighWatermark < own.End || len(batches) == 0 && failure.Problem != "":
		return Doubted
	case len(batches) == 0:
		return Unanswered
	case batches[0].BaseOffset() >= own.End && own.Compacted:
		return Confirmed // The cursor has seen the source agree within recentAgreement.
	}
	if same, _ := own.endsWith(last, batches[0]); same {
		return Confirmed
	}
	return Doubted
}

// recentAgreement is a time, in ms, that is taken to be too short for a topic to be deleted, created, filled beyond the
// mirror's end and compacted.
const recentAgreement = 30_000

// endsWith tells whether a batch of the source is the log's last, whose header is given. A converted batch is compared
// by its records, because compaction moves its base offset, and another release may compress it differently.
func (own *Own) endsWith(last, theirs batch.View) (bool, error) {
	converted := theirs.LeaderEpoch() < 0 && !theirs.HasProducerID() && !last.HasProducerID()
	if same := sameBatch(last, theirs); same || !converted || last.LastOffset() != theirs.LastOffset() {
		return same, nil
	}
	ours, err := own.Log.LastBatch()
	if err != nil {
		return false, err
	}
	return sameRecords(ours, theirs), nil
}

var errDiffers = errors.New("the records differ")

// sameRecords tells whether two batches have offsets in common, and the same records there.
func sameRecords(a, b batch.View) bool {
	timestamp := func(v batch.View, r batch.Record) int64 {
		if v.Attributes().LogAppendTime() {
			return v.MaxTimestamp()
		}
		return v.BaseTimestamp() + r.TimestampDelta
	}
	records := map[int64]batch.Record{}
	err := a.Each(nil, func(r batch.Record) error {
		records[a.BaseOffset()+int64(r.OffsetDelta)] = r // Without a buffer to reuse, its memory stays valid.
		return nil
	})
	if err != nil {
		return false
	}

	common := false
	err = b.Each(nil, func(r batch.Record) error {
		other, found := records[b.BaseOffset()+int64(r.OffsetDelta)]
		if found && !(bytes.Equal(r.Key, other.Key) && bytes.Equal(r.Value, other.Value) && timestamp(b, r) == timestamp(a, other)) {
			return errDiffers
		}
		common = common || found
		return nil
	})
	return common && err == nil
}
