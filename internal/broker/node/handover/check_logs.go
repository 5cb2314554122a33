// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"encoding/hex"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/internaltopic"
)

// checkLogs compares the node's directories with the plan, and leaves out the logs that the plan does not assign to the node.
func (e *examination) checkLogs() error {
	found := map[storage.Name]bool{}
	for _, d := range e.stored {
		e.checkDirectory(d)
		d.Logs = slices.DeleteFunc(d.Logs, func(l *storage.StoredLog) bool { return !e.isAssigned(l) })
		for _, l := range d.Logs {
			if found[l.Name] {
				e.refusef("two directories have a log of %s: %s", l.Name, restartAdvice)
			}
			found[l.Name] = true
			if err := e.checkLog(d, l); err != nil {
				return err
			}
		}
	}

	img, self := e.plan.image, e.effective.NodeID
	if registered := img.Broker(self); registered != nil {
		for _, id := range registered.Dirs {
			e.requireDirectory(id)
		}
	}
	for topic, index := range img.Hosted(self) {
		p, name := topic.Partition(index), storage.Name{Topic: topic.Name, Partition: index}
		if slices.ContainsFunc(img.Adopted(topic.ID, index), e.keeps) {
			e.refusef("the adoption of a kept log for %s is unfinished: %s", name, restartAdvice)
		}
		if found[name] {
			continue
		}
		e.requireDirectory(p.Dir(self))
		switch eligible, lastResort := e.candidates(topic, p); {
		case e.IsRunning:
		case slices.Contains(eligible, self):
			e.refusef("Kafka can elect this node to lead %s, and the node lacks its log: %s", name, restartAdvice)
		case slices.Contains(lastResort, self):
			e.notef("this node lacks its log of %s, so the partition is erased if its leader loses its disk: %s", name, restartAdvice)
		}
	}
	return nil
}

func (e *examination) keeps(log meta.UUID) bool {
	return slices.ContainsFunc(e.stored, func(d *storage.StoredDir) bool { return slices.Contains(d.Kept, hex.EncodeToString(log[:])) })
}

func (e *examination) requireDirectory(id meta.UUID) {
	isPresent := slices.ContainsFunc(e.stored, func(d *storage.StoredDir) bool { return d.DirectoryID == id })
	if !isPresent && id != meta.DirUnassigned && id != meta.DirMigrating {
		e.refusef("the directory with the id %s is missing: name it in log.dirs, or replace its disk (docs/guide/disk-failures.md)",
			meta.FormatUUID(id))
	}
}

func (e *examination) checkDirectory(d *storage.StoredDir) {
	if d.ClusterID != e.plan.image.ClusterID() {
		e.refusef("%s belongs to the cluster %.100q: use the node's settings", d.Path, d.ClusterID)
	}
	for _, folder := range d.Moving {
		e.refusef("%s is an unfinished move between directories: let Gregor finish it", folder)
	}
	if len(d.Kept) > 0 {
		e.notef("the kept logs in %s stay there, and Kafka does not serve them (docs/guide/metadata-loss.md)", d.Path)
	}

	// The metadata counts on a directory only as it was at the end of the last registration.
	registered := e.plan.image.Broker(d.NodeID)
	if e.IsRunning || registered == nil || len(d.Logs) == 0 {
		return
	}
	if d.BrokerEpoch != registered.Epoch || d.Generation.Number < registered.Generation {
		e.refusef("%s is an older copy, or its last run did not join the cluster: %s", d.Path, restartAdvice)
	}
}

func (e *examination) isAssigned(l *storage.StoredLog) bool {
	img := e.plan.image
	topic, p := img.Topic(l.Name.Topic), img.Partition(l.Name.Topic, l.Name.Partition)
	if p != nil && p.HasReplica(e.effective.NodeID) && (l.TopicID == topic.ID || l.TopicID == meta.UUID{}) {
		l.TopicID = topic.ID
		return true
	}
	e.notef("the log %s stays behind, because it is of a deleted topic or has moved to another broker", l.Name)
	return false
}

func (e *examination) checkLog(d *storage.StoredDir, l *storage.StoredLog) error {
	topic := l.Name.Topic
	if l.Damage != "" {
		e.refusef("the log %s is damaged (%s), and Kafka cannot repair it: run Gregor, read the topic, "+
			"and wait for the repair (docs/guide/disk-failures.md)", l.Name, l.Damage)
		return nil
	}
	complete := completeReplicas(e.plan.image.Partition(topic, l.Name.Partition))
	if topic == internaltopic.Offsets && slices.Index(complete, d.NodeID) == 0 {
		e.noteMembers(d, l)
	}
	// Kafka 4.4 writes no marker to a partition without a leader (KAFKA-20734), and each partition waits for its last leader.
	// The producer's next transaction would then decide about these records. A single broker leads all partitions at once.
	if l.HasOpenTransaction && e.plan.image.BrokerCount() > 1 && slices.Contains(complete, d.NodeID) {
		e.refusef("%s has an open transaction, whose outcome Kafka 4.4 can reverse while it starts: start Gregor, stop the applications "+
			"that use transactions, and run gregor txn end --at %s/%d if it stays open (docs/guide/handover.md)", l.Name, topic, l.Name.Partition)
	}
	if l.HasLosses {
		e.notef("the topic %s has lost records, which Kafka skips and no longer reports", topic)
	}

	// The first link of a cluster raises its producer ids.
	const firstAfterLink = 1 << 32
	hasImported := e.plan.image.Restore().State != meta.NoRestore || e.plan.image.NextProducerID() >= firstAfterLink
	switch barriers, err := l.Barriers(e.FS, e.IsRunning && hasImported); {
	case err != nil:
		return err
	case barriers.EndTransaction:
		e.refusef("a link has missed the end of a transaction in %s, which Kafka could keep open for ever: "+
			"wait until the oldest segment has expired, or %s", l.Name, mirrorMaker)
	case barriers.Found && !slices.Contains(e.confirmed.RestartedTopics, topic):
		e.refusef("the topic %s was restored or mirrored, and Kafka can lose records of a producer that has run since before that: "+
			"restart its producers, and confirm with --producers-restarted %[1]s", topic)
	}
	return e.checkRetention(d, l)
}
