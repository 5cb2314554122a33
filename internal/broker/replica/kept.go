// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/keptapi"
)

// keptLogs are the logs that this broker keeps for want of a proof (proof.go). One stays kept until a partition adopts it, its
// topic is deleted, or the operator discards it. No partition gets it by chance, because its records would mix with others.
//
// Concurrency: mu is a leaf and guards the other fields. Whoever changes a log on disk takes it out of byID first.
type keptLogs struct {
	mu   sync.Mutex
	byID map[meta.UUID]keptLog
	// former are images that a starting broker has left by a jump, oldest first. They describe the logs that it finds.
	former []*meta.Image
}

type keptLog struct {
	dir *storage.Dir
	storage.KeptLog
}

// maxFormer bounds keptLogs.former. The first jump is that from the broker's own log, so the oldest images stay.
const maxFormer = 4

func (k *keptLogs) add(l keptLog) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byID == nil {
		k.byID = map[meta.UUID]keptLog{}
	}
	k.byID[l.ID] = l
}

// take removes a log from the list, for a caller that changes it.
func (k *keptLogs) take(id meta.UUID) (l keptLog, found bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	l, found = k.byID[id]
	delete(k.byID, id)
	return l, found
}

func (k *keptLogs) all() []keptLog {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Collect(maps.Values(k.byID))
}

// adoptedBy returns the kept log that a partition has adopted, or nil.
func (k *keptLogs) adoptedBy(img *meta.Image, topic meta.UUID, index int32) *keptLog {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, id := range img.Adopted(topic, index) {
		if l, found := k.byID[id]; found && l.TopicID == topic && l.Name.Partition == index {
			return &l
		}
	}
	return nil
}

// loadKept reads the kept logs of a directory.
func (t *Table) loadKept(d *storage.Dir) {
	logs, err := d.KeptLogs()
	for _, l := range logs {
		t.kept.add(keptLog{d, l})
	}
	if err != nil {
		t.tellLeftover(Leftover{Dir: d.Path(), Err: fmt.Errorf("read the kept logs: %w", err)})
	}
}

// NoteFormer gives a starting broker metadata that it had, and that the cluster may have lost.
func (t *Table) NoteFormer(img *meta.Image) {
	t.kept.mu.Lock()
	defer t.kept.mu.Unlock()
	if img.TopicCount() > 0 && len(t.kept.former) < maxFormer {
		t.kept.former = append(t.kept.former, img)
	}
}

// takeFormer returns the images of NoteFormer, and forgets them if the start is over.
func (k *keptLogs) takeFormer(forget bool) []*meta.Image {
	k.mu.Lock()
	defer k.mu.Unlock()
	former := k.former
	if forget {
		k.former = nil
	}
	return former
}

// describeFormer returns what the newest of some images that assigns a partition to a broker says about it, or nil.
func describeFormer(images []*meta.Image, self int32, topic meta.UUID, index int32) json.RawMessage {
	for _, img := range slices.Backward(images) {
		m := partitionByID(img, topic, index)
		if m == nil || !m.HasReplica(self) {
			continue
		}

		t := img.TopicByID(topic)
		former := keptapi.Former{
			MetadataVersion: img.Version(), Partitions: int32(t.Len()), Replicas: m.Replicas,
			Settings: img.Settings(meta.TopicResource, t.Name).Map(),
		}
		if pointer, has := img.Pointer(topic, index); has {
			former.Pointer = meta.AppendPointer(nil, pointer)
		}
		text, _ := json.Marshal(former) // It cannot fail for numbers, strings and lists.
		return text
	}
	return nil
}

// keptConfig is the configuration of a log that no partition has: nothing removes its records.
var keptConfig = storage.LogConfig{Retention: -1, RetentionBytes: -1}

// keep makes a log of a topic a kept one, and reports that. former are images that may describe it, oldest first.
func (t *Table) keep(log *storage.Log, topic meta.UUID, former []*meta.Image) error {
	config := log.Config()
	config.Delete, config.Tiered = false, false
	log.Configure(config)

	dir, name := log.Dir(), log.Name()
	k, err := log.Keep(describeFormer(former, t.config.NodeID, topic, name.Partition), t.config.Now())
	if k.Path != "" {
		t.kept.add(keptLog{dir, k})
	}
	t.tellLeftover(Leftover{Dir: dir.Path(), Name: name, KeptAt: k.Path, Unproven: true, Err: err})
	return err
}

// clearName deletes or keeps the log that a directory has under a name, although no partition uses it.
func (t *Table) clearName(img *meta.Image, d *storage.Dir, n storage.Name) error {
	topic, err := d.TopicID(n)
	if err != nil {
		return err
	}
	named, owner := img.Topic(n.Topic), img.TopicByID(topic)
	if named != nil && owner != nil && owner.ID != named.ID {
		// The folder is a copy of another topic's. As a log it would share the durable point of the original, and remove it.
		path, err := d.SetAsideOutdated(n, named.ID)
		t.tellLeftover(Leftover{Dir: d.Path(), Name: n, KeptAt: path, Err: err})
		return err
	}
	if img.WasDeleted(topic) {
		return t.deleteLeftover(d, n)
	}
	if topic == (meta.UUID{}) {
		return errors.New("the log has no topic id")
	}

	log, err := d.Open(n, topic, keptConfig)
	if err != nil {
		return err
	}
	m := partitionByID(img, topic, n.Partition)
	assigned := m != nil && m.HasReplica(t.config.NodeID)
	if (assigned && log.End() == 0) || (!assigned && wasReplaced(m, log.LatestEpoch(), log.End())) {
		return t.deleteLeftover(d, n)
	}
	return t.keep(log, topic, t.kept.takeFormer(false))
}

// clearNameEverywhere queues clearName for all directories.
func (t *Table) clearNameEverywhere(r *round, img *meta.Image, n storage.Name) {
	for _, d := range t.Dirs() {
		r.addForDir(d, func() error {
			if !d.HasLog(n) {
				return nil
			}
			return t.clearName(img, d, n)
		})
	}
}

func (t *Table) deleteLeftover(d *storage.Dir, n storage.Name) error {
	err := d.Delete(n)
	t.tellLeftover(Leftover{Dir: d.Path(), Name: n, Err: err})
	return err
}

func (t *Table) tellLeftover(l Leftover) {
	if t.config.Leftover != nil {
		t.config.Leftover(l)
	}
}

// deleteKeptOfDeleted deletes the kept logs of topics that have a tombstone.
func (t *Table) deleteKeptOfDeleted(r *round, img *meta.Image) {
	for _, l := range t.kept.all() {
		if img.WasDeleted(l.TopicID) {
			r.addForDir(l.dir, func() error { return t.DiscardKept(l.ID) })
		}
	}
}

// DiscardKept deletes a kept log. It is no error if there is none with that id.
func (t *Table) DiscardKept(id meta.UUID) error {
	l, found := t.kept.take(id)
	if !found {
		return nil
	}
	if err := l.dir.DeleteKept(l.KeptLog); err != nil {
		t.kept.add(l)
		return fmt.Errorf("delete %s: %w", l.Path, err)
	}
	return nil
}

// openAdopted makes a kept log that of a partition.
func (t *Table) openAdopted(id meta.UUID, n storage.Name, c storage.LogConfig) (*storage.Log, error) {
	l, found := t.kept.take(id)
	if !found {
		return nil, errors.New("the kept log that the partition has adopted was discarded")
	}

	hadName := l.dir.HasLog(n)
	log, err := l.dir.OpenKept(l.KeptLog, n, c)
	if stillKept := err != nil && (hadName || !l.dir.HasLog(n)); stillKept {
		t.kept.add(l)
	}
	return log, err
}

// KeptLogs returns the kept logs by topic and partition. It does not wait for a disk.
func (t *Table) KeptLogs() []keptapi.Log {
	all := t.kept.all()
	slices.SortFunc(all, func(a, b keptLog) int {
		return cmp.Or(
			cmp.Compare(a.Name.Topic, b.Name.Topic), cmp.Compare(a.Name.Partition, b.Name.Partition), bytes.Compare(a.ID[:], b.ID[:]),
		)
	})

	logs := make([]keptapi.Log, len(all))
	for i, l := range all {
		logs[i] = keptapi.Log{
			ID: meta.FormatUUID(l.ID), Broker: t.config.NodeID, Path: l.Path, Topic: l.Name.Topic, TopicID: meta.FormatUUID(l.TopicID),
			Partition: l.Name.Partition, Start: l.Start, End: l.End, LeaderEpoch: l.LeaderEpoch, Bytes: l.Bytes, Since: l.Since,
		}
		if len(l.Former) > 0 && json.Unmarshal(l.Former, &logs[i].Former) != nil {
			logs[i].Former = nil
		}
	}
	return logs
}

// KeptSize returns the number of kept logs and their bytes. It does not wait for a disk.
func (t *Table) KeptSize() (logs, size int64) {
	for _, l := range t.kept.all() {
		logs++
		size += l.Bytes
	}
	return logs, size
}
