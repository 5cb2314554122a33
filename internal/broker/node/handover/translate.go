// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"slices"

	"gregor/internal/broker/meta"
)

// metadataVersion44 is the level of Kafka 4.4.
const metadataVersion44 = 33

// kafkasFeatures has the highest level of each feature that Kafka 4.4 continues.
var kafkasFeatures = map[string]int16{
	meta.MetadataVersion: metadataVersion44, "group.version": 1, "share.version": 2, "streams.version": 1, "transaction.version": 2,
}

// omittedFeatures are left out. Kafka's voters are static. With eligible leader replicas, Kafka would take each broker's
// first registration for an unclean restart, and elect nobody.
var omittedFeatures = []string{meta.GregorVersion, "kraft.version", "eligible.leader.replicas.version"}

var kafkasQuotas = []string{
	"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate",
}

// translate returns Kafka's records. A kind of record that has no case here is refused.
func (e *examination) translate() []meta.Record {
	img := e.plan.image
	// Kafka needs the metadata version before all other records.
	records := []meta.Record{meta.FeatureRecord{Name: meta.MetadataVersion, Level: img.Feature(meta.MetadataVersion)}}
	for record := range img.Records() {
		isKept := true
		switch r := record.(type) {
		case meta.TopicRecord, meta.ScramRecord, meta.ProducerIDsRecord:
		case meta.PartitionRecord:
			record = e.translatePartition(r)
		case meta.ConfigRecord:
			isKept = e.keepsSetting(r)
		case meta.FeatureRecord:
			isKept = e.keepsFeature(r)
		case meta.QuotaRecord:
			if !slices.Contains(kafkasQuotas, r.Key) {
				e.refusef("Kafka does not have the quota %.100q: replace it by one that Kafka has", r.Key)
			}
		case meta.ACLRecord:
			isKept = false // translateACLs needs all entries at once.
		default:
			isKept = false
			e.checkOmitted(record)
		}
		if isKept {
			records = append(records, record)
		}
	}
	return slices.Concat(records, e.pinnedRecords(), e.translateACLs())
}

// checkOmitted refuses a record that Kafka does not get, unless the record is known to mean nothing there.
func (e *examination) checkOmitted(record meta.Record) {
	img := e.plan.image
	switch r := record.(type) {
	case meta.ClusterRecord, meta.BrokerRecord, meta.ControllerRecord: // Kafka's nodes register themselves.
	case meta.TombstoneRecord, meta.DeletedTopicRecord, meta.RemovePointRecord, meta.RestoreGapRecord: // These describe the past.
	case meta.AdoptionRecord: // checkLogs finds unfinished adoptions.
	case meta.ImportedPartitionRecord, meta.RestoredTopicRecord, meta.RecoveredRecord: // These belong to an import or a restore.
	case meta.StoreRecord, meta.PointRecord:
		e.notef("the objects in Gregor's store stay there and no longer expire; only Gregor can restore its backups")
	case meta.TokenRecord:
		e.notef("all delegation tokens end: create new ones on Kafka")
	case meta.PointerRecord:
		if t := img.TopicByID(r.Topic); t != nil && r.Mode != meta.ModeCopy && r.Mode != meta.ModeUntiered {
			e.refuseTiered(t.Name)
		}
	case meta.RestoreRecord:
		if r.State == meta.RestoreRunning {
			e.refusef("a restore is unfinished: let Gregor finish it")
		}
	case meta.ImportRecord:
		if r.Active() {
			e.refusef("the topic %s is still being copied: let its restore finish, or run gregor link promote", img.TopicByID(r.Topic).Name)
		}
	case meta.LinkRecord:
		e.refusef("Kafka cannot continue the link %s: promote its mirrors, and run gregor link delete %[1]s", r.Name)
	case meta.BeginTransactionRecord:
		e.refusef("a change of the metadata is unfinished: %s", restartAdvice)
	default:
		e.refusef("the metadata has a %T, which Kafka cannot continue: %s", record, mirrorMaker)
	}
}

func (e *examination) refuseTiered(topic string) {
	e.refusef("the topic %s is tiered, and Kafka cannot read Gregor's objects: %s", topic, mirrorMaker)
}

func (e *examination) keepsFeature(r meta.FeatureRecord) bool {
	if slices.Contains(omittedFeatures, r.Name) {
		return false
	}
	if r.Level > kafkasFeatures[r.Name] {
		e.refusef("Kafka %s lacks level %d of the feature %s: %s", KafkaRelease, r.Level, r.Name, mirrorMaker)
	}
	return r.Name != meta.MetadataVersion
}

// translatePartition leaves one replica in the ISR, so that Kafka elects it whichever broker starts first.
func (e *examination) translatePartition(r meta.PartitionRecord) meta.PartitionRecord {
	topic, leader := e.plan.image.TopicByID(r.Topic), firstLeader(&r.Partition)
	switch {
	case topic == nil: // It belongs to an unfinished change, which is refused.
	case len(r.Adding)+len(r.Removing) > 0:
		e.refusef("replicas of the topic %s are being moved: let Gregor finish the move", topic.Name)
	case leader == meta.NoLeader || r.Recovering:
		e.refusef("no replica of %s-%d is known to be complete: give it a leader first (docs/guide/offline-partitions.md)", topic.Name, r.Index)
	}

	r.Partition = meta.Partition{
		Replicas: r.Replicas, ISR: []int32{leader}, Leader: meta.NoLeader,
		LeaderEpoch: r.LeaderEpoch + 1, PartitionEpoch: r.PartitionEpoch + 1,
	}
	return r
}

// firstLeader returns a replica with all committed records, or meta.NoLeader. It prefers the last leader, which
// also has the records that were acknowledged with acks=1.
func firstLeader(p *meta.Partition) int32 {
	complete := slices.Concat(p.ISR, p.ELR)
	for _, id := range slices.Concat([]int32{p.Leader}, p.LastELR, complete) {
		if slices.Contains(complete, id) {
			return id
		}
	}
	return meta.NoLeader
}
