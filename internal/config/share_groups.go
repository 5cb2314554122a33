// SPDX-License-Identifier: Apache-2.0

package config

import "time"

// ShareGroups has the settings of the membership of share groups.
type ShareGroups struct {
	Session, Heartbeat, Assignment GroupInterval

	MaxSize         int
	InitializeRetry time.Duration
}

// ShareState has the settings of the share coordinators and their topic.
type ShareState struct {
	TopicPartitions                int32
	TopicReplication               int16
	TopicMinISR, TopicSegmentBytes int
	Codec                          int // Kafka's number of the codec that compresses the records

	LoadBufferBytes, UpdatesPerSnapshot       int
	WriteTimeout, PruneInterval, ColdInterval time.Duration
}

func (s *Settings) shareGroups() ShareGroups {
	return ShareGroups{
		Session: s.groupInterval("share", "session.timeout.ms"), Heartbeat: s.groupInterval("share", "heartbeat.interval.ms"),
		Assignment: s.groupInterval("share", "assignment.interval.ms"),
		MaxSize:    s.int("group.share.max.size"), InitializeRetry: s.ms("group.share.initialize.retry.interval.ms"),
	}
}

func (s *Settings) shareState() ShareState {
	return ShareState{
		TopicPartitions:    int32(s.long("share.coordinator.state.topic.num.partitions")),
		TopicReplication:   int16(s.long("share.coordinator.state.topic.replication.factor")),
		TopicMinISR:        s.int("share.coordinator.state.topic.min.isr"),
		TopicSegmentBytes:  s.int("share.coordinator.state.topic.segment.bytes"),
		Codec:              s.int("share.coordinator.state.topic.compression.codec"),
		LoadBufferBytes:    s.int("share.coordinator.load.buffer.size"),
		UpdatesPerSnapshot: s.int("share.coordinator.snapshot.update.records.per.snapshot"),
		WriteTimeout:       s.ms("share.coordinator.write.timeout.ms"),
		PruneInterval:      s.atLeastOneMs("share.coordinator.state.topic.prune.interval.ms"),
		ColdInterval:       s.atLeastOneMs("share.coordinator.cold.partition.snapshot.interval.ms"),
	}
}
