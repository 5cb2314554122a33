// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/takeover/kafkameta"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
)

func (p *plan) eachLog(yield func(*storage.KafkaLog) bool) {
	for _, k := range p.dirs {
		for i := range k.Logs {
			if !yield(&k.Logs[i]) {
				return
			}
		}
	}
}

// partitionOf returns nil unless the metadata has that partition. A zero id matches any topic of that name.
func (p *plan) partitionOf(name storage.Name, id meta.UUID) *meta.Partition {
	if topic := p.image.Topic(name.Topic); topic != nil && (id == topic.ID || id == meta.UUID{}) {
		return topic.Partition(name.Partition)
	}
	return nil
}

func (t *Takeover) hosts(partition *meta.Partition) bool {
	return partition != nil && slices.Contains(partition.Replicas, t.written.NodeID)
}

// listed names all topics of a set, because the user must act on each of them.
func listed(topics map[string]bool) string {
	return strings.Join(slices.Sorted(maps.Keys(topics)), ", ")
}

func (p *plan) refuseOldFormats() {
	topics := map[string]bool{}
	for l := range p.eachLog {
		if l.HasOldFormat {
			topics[l.Name.Topic] = true
		}
	}
	if len(topics) == 0 {
		return
	}

	ofGroups := ""
	if topics[config.OffsetsTopic] {
		ofGroups = ". Keep " + config.OffsetsTopic + ", which has the positions of all groups: " +
			"compaction removes its old messages once their groups have committed again or expired"
	}
	p.refusef("these topics have messages of format 0 or 1: %s. Use a cluster link, which converts them, "+
		"or let Kafka write format 2 until retention or compaction has removed them%s", listed(topics), ofGroups)
}

// matchLogs compares this node's logs with the metadata.
func (t *Takeover) matchLogs(p *plan) {
	p.Topics = p.image.TopicCount()
	found, withLostID := map[storage.Name]bool{}, map[string]bool{}
	var strays []string
	for l := range p.eachLog {
		if found[l.Name] {
			p.refusef("two directories have a log of %s", l.Name)
		}
		found[l.Name] = true
		if topic := p.image.Topic(l.Name.Topic); topic != nil && l.TopicID == (meta.UUID{}) {
			l.TopicID = topic.ID
		}

		// With KRaft, another id means a deleted topic. With ZooKeeper, a deletion waits for all replicas.
		switch {
		case t.hosts(p.partitionOf(l.Name, l.TopicID)):
		case p.Source == string(zooKeeper) && t.hosts(p.partitionOf(l.Name, meta.UUID{})):
			withLostID[l.Name.Topic] = true
		case l.Bytes > 0:
			strays = append(strays, l.Name.String())
		}
	}

	if len(withLostID) > 0 {
		p.refusef("ZooKeeper has lost the ids that the logs of these topics have, so they would come up empty: %s. Older tools cause that "+
			"when they add partitions. Stop Kafka, and on every broker remove the file partition.metadata from the folders of these topics",
			listed(withLostID))
	}
	if len(strays) > 0 {
		p.notef("these logs will not be served, because the metadata has no such replica on this node: %s", abridged(strays))
	}
	t.refuseLackingLogs(p, found)
}

func (t *Takeover) refuseLackingLogs(p *plan, found map[storage.Name]bool) {
	var lacking []string
	for topic, index := range p.image.Hosted(t.written.NodeID) {
		name := storage.Name{Topic: topic.Name, Partition: index}
		if !found[name] && slices.Contains(topic.Partition(index).ELR, t.written.NodeID) {
			lacking = append(lacking, name.String())
		}
	}
	if len(lacking) > 0 {
		p.refusef("this node has the only complete replica of %s, and none of its directories has the log: use the same log.dirs as Kafka. "+
			"If the topic is new, start Kafka and stop it cleanly", abridged(lacking))
	}
}

func (t *Takeover) checkMoves(p *plan) {
	for _, k := range p.dirs {
		for _, future := range k.Futures {
			if t.hosts(p.partitionOf(future.Name, future.TopicID)) {
				p.refusef("%s is an unfinished move between log directories: let Kafka finish it", future.Path)
			} else {
				p.notef("%s is ignored, because it belongs to no replica of this node", future.Path)
			}
		}
	}
}

// orderEpochs prepares the correction of leader epochs that go down, or that are above the partition's present epoch.
func (t *Takeover) orderEpochs(p *plan, c *kafkameta.Cluster) {
	for _, k := range p.dirs {
		// After a power cut, a node's copy of the metadata may lack the election in whose epoch a log was last written.
		knowsAllElections := k.Clean || p.Source == string(zooKeeper) || len(p.others) == 0
		limit := func(l *storage.KafkaLog, written time.Time) int32 {
			partition := p.partitionOf(l.Name, l.TopicID)
			if partition == nil || (!knowsAllElections && written.Add(clockTolerance).UnixMilli() > c.Written) {
				return math.MaxInt32
			}
			return partition.LeaderEpoch - 1 // The translation has raised the epoch.
		}
		if err := k.OrderEpochs(t.cfg.FS, limit); err != nil {
			p.Refusals = append(p.Refusals, err)
		}
	}

	var names []string
	var bytes int64
	for l := range p.eachLog {
		if l.CopiedBytes > 0 {
			names, bytes = append(names, l.Name.String()), bytes+l.CopiedBytes
		}
	}
	if len(names) > 0 {
		p.notef("the leader epochs of %s are inconsistent, as after a rebuilt metadata store: the takeover reads these logs, "+
			"and needs up to %s of free space for corrected copies", abridged(names), bytesize.Text(bytes))
	}
}
