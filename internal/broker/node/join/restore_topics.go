// SPDX-License-Identifier: Apache-2.0

package join

import (
	"fmt"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/topics"
	"gregor/internal/broker/quorum"
	"gregor/internal/config"
)

// restoredEpoch is the leader epoch of a partition that is restored from its log. It is higher
// than any former one.
const restoredEpoch = 1 << 20

// restoredIDs is the number of producer ids to skip, because the last allocated ones may be
// unknown.
const restoredIDs = 1 << 32

// restoreCluster cancels an unfinished change, which would swallow the records that follow. If the first records of the cluster
// are lost, it adds new ones with the founding of the directories, so that the other nodes still follow.
func (e *Entry) restoreCluster(s *quorum.Salvage) error {
	if _, open := s.Image.TransactionOpen(); open {
		if err := s.Add([]meta.Record{meta.AbortTransactionRecord{}}); err != nil {
			return err
		}
	}
	if id := s.Image.ClusterID(); id != "" && id != e.Cluster {
		return fmt.Errorf("the metadata log is of cluster %s, and meta.properties says cluster %s", id, e.Cluster)
	} else if id != "" {
		return nil
	}

	records := e.cfg.InitialRecords()
	if stored, err := e.storedFounding(0); err == nil && stored.Founding != 0 {
		records = append(records, meta.ClusterRecord{ID: e.Cluster, Created: stored.Founding})
	}
	return s.Add(records)
}

// beginEras gives every partition a leader epoch above those that the metadata may have lost. That also tells the brokers that
// the present replicas did not take over from theirs.
func beginEras(s *quorum.Salvage) error {
	var records []meta.Record
	for t := range s.Image.Topics() {
		for index, p := range t.Partitions() {
			next := *p
			next.LeaderEpoch = meta.NextEra(p.LeaderEpoch)
			next.PartitionEpoch = meta.NextEra(p.PartitionEpoch)
			records = append(records, meta.PartitionRecord{Topic: t.ID, Index: index, Partition: next})
		}
	}
	return s.Add(records)
}

// holdRetention stops the removal of records, because the lost changes may have raised a retention or ended a compaction. It is
// in the same snapshot as the older settings, so no broker acts on those without it.
func holdRetention(s *quorum.Salvage) error {
	hold := meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource}, Key: config.HoldRetention, Value: new("true")}
	return s.Add([]meta.Record{hold})
}

// restoreTopics adds the topics of the logs on disk to salvaged metadata: name, id and
// partitions. Their settings are lost, so records are not deleted by age or size until an
// operator sets a limit. If there were several brokers, nothing is added, because others may
// have newer replicas.
func (e *Entry) restoreTopics(s *quorum.Salvage) error {
	if err := beginEras(s); err != nil {
		return err
	}
	if s.Image.BrokerCount() <= 1 {
		if err := e.addTopics(s); err != nil {
			return err
		}
	}
	return s.Add([]meta.Record{meta.ProducerIDsRecord{Broker: e.cfg.Live.Broker().NodeID, Next: s.Image.NextProducerID() + restoredIDs}})
}

func (e *Entry) addTopics(s *quorum.Salvage) error {
	type home struct {
		id    meta.UUID
		parts map[int32]meta.UUID // by partition, the directory
		last  int32
	}

	homes := map[string]*home{}
	var names []string
	for _, d := range e.dirs {
		for _, l := range d.Logs() {
			id, err := d.TopicID(l)
			if err != nil {
				return err
			}
			h := homes[l.Topic]
			if l == MetadataLog || id == (meta.UUID{}) || (h != nil && h.id != id) {
				continue
			}
			if h == nil {
				h = &home{id: id, parts: map[int32]meta.UUID{}}
				homes[l.Topic] = h
				names = append(names, l.Topic)
			}
			h.parts[l.Partition], h.last = d.ID(), max(h.last, l.Partition)
		}
	}

	for _, name := range names {
		h := homes[name]
		var records []meta.Record
		known := s.Image.Topic(name)
		switch {
		case (known != nil && known.ID != h.id) || (known == nil && s.Image.TopicByID(h.id) != nil) || s.Image.WasDeleted(h.id):
			continue // The broker deletes or keeps these logs.
		case known == nil:
			records = append(append(records, meta.TopicRecord{Name: name, ID: h.id}), e.restoredSettings(name)...)
		}

		first := int32(0)
		if known != nil {
			first = int32(known.Len())
		}
		for i := first; i <= h.last; i++ {
			records = append(records, e.restoredPartition(h.id, i, h.parts[i]))
		}

		if err := s.Add(records); err != nil {
			return fmt.Errorf("restore topic %s: %w", name, err)
		}
		if len(records) > 0 {
			e.cfg.Log.Warn("a topic is restored from its logs; its settings are gone", "topic", name, "partitions", h.last+1)
		}
	}
	return nil
}

func (e *Entry) restoredPartition(topic meta.UUID, index int32, dir meta.UUID) meta.Record {
	me := e.cfg.Live.Broker().NodeID
	return meta.PartitionRecord{Topic: topic, Index: index, Partition: meta.Partition{
		Replicas: []int32{me}, Dirs: []meta.UUID{dir}, ISR: []int32{me}, Leader: me, LeaderEpoch: restoredEpoch,
	}}
}

func (e *Entry) restoredSettings(topic string) (out []meta.Record) {
	set := func(key, value string) {
		out = append(out, meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: topic}, Key: key, Value: &value})
	}
	if topic == config.OffsetsTopic || topic == config.TxnTopic {
		for _, c := range topics.Spec(e.cfg.Live.Broker(), topic).Configs {
			set(c.Name, *c.Value)
		}
		return out
	}
	set("retention.ms", "-1")
	set("retention.bytes", "-1")
	return out
}
