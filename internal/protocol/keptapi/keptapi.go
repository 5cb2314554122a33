// SPDX-License-Identifier: Apache-2.0

// Package keptapi has the messages of gregor cluster kept, about the logs that brokers keep although the metadata do not
// assign them. All are JSON; see docs/formats/kept-logs.md.
package keptapi

import (
	"cmp"
	"encoding/base64"
	"time"

	"gregor/internal/protocol/extension"
)

// Log is one kept log. Ids are in Kafka's text form.
type Log struct {
	ID        string `json:"id"`
	Broker    int32  `json:"broker"`
	Path      string `json:"path"`
	Topic     string `json:"topic"`
	TopicID   string `json:"topic_id"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"start"`
	End       int64  `json:"end"`
	// LeaderEpoch is the newest one in the log, or -1.
	LeaderEpoch int32     `json:"leader_epoch"`
	Bytes       int64     `json:"bytes"`
	Since       time.Time `json:"since"`
	// Former is nil if the broker no longer had metadata with the partition.
	Former *Former `json:"former,omitempty"`
}

// Former is what the broker's metadata last said about the partition of a kept log.
type Former struct {
	MetadataVersion int64             `json:"metadata_version"`
	Partitions      int32             `json:"partitions"`
	Replicas        []int32           `json:"replicas"`
	Settings        map[string]string `json:"settings,omitempty"`
	// Pointer is the partition's pointer of tiered storage, as in its metadata record.
	Pointer []byte `json:"pointer,omitempty"`
}

// FormatID returns the text form of an id.
func FormatID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// Compare orders the logs of a partition so that the greatest has every record that the partition had committed.
func Compare(a, b Log) int {
	return cmp.Or(cmp.Compare(a.LeaderEpoch, b.LeaderEpoch), cmp.Compare(a.End, b.End))
}

// Newest returns the newest Former of some logs, or nil if none has one.
func Newest(logs []Log) (newest *Former) {
	for _, l := range logs {
		if l.Former != nil && (newest == nil || l.Former.MetadataVersion > newest.MetadataVersion) {
			newest = l.Former
		}
	}
	return newest
}

// Request asks a broker for its kept logs, after it has deleted those with the ids in Discard.
type Request struct {
	Discard []string `json:"discard,omitempty"`
	// Protected also discards the logs of a topic that is or was protected.
	Protected bool `json:"protected,omitempty"`
}

// Response has the logs that the broker keeps, unless there is an error.
type Response struct {
	Logs  []Log  `json:"logs"`
	Error string `json:"error,omitempty"`
}

// Adoption asks the controller to make kept logs of one topic id the replicas of their partitions.
type Adoption struct {
	// Name and Settings are for a topic that the cluster lacks. The settings replace former ones.
	Name     string            `json:"name"`
	Settings map[string]string `json:"settings,omitempty"`
	Logs     []Log             `json:"logs"`
	// Replace lists the existing partitions whose replicas give way. The logs of other existing partitions stay kept.
	Replace []int32 `json:"replace,omitempty"`
	// Incomplete accepts that the logs of some former replicas or partitions are missing.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Adopted is the response to an Adoption.
type Adopted struct {
	Partitions []int32 `json:"partitions"`
	Error      string  `json:"error,omitempty"`
}

// Adopt has the format of the tag in ElectLeaders. Its limit is enough for 10,000 partitions with three replicas.
var Adopt = extension.Call[Adoption, Adopted]{Tag: extension.TagAdopt, MaxRequest: 32 << 20}
