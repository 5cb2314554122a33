// SPDX-License-Identifier: Apache-2.0

package activity

import "time"

// Unfinished is what one group of gregor.retention.groups holds of a topic, in the partitions that one broker leads. The figures
// are those of the broker's last retention check.
type Unfinished struct {
	Topic string `json:"topic"`
	Group string `json:"group"`
	// Led counts the partitions that the figures cover.
	Led int `json:"led"`
	// Records counts the offsets from the group's position to the high watermark. An unknown position holds the whole log.
	Records int64 `json:"records"`
	// Bytes is the size of the segments that contain those offsets, on the leader alone.
	Bytes int64 `json:"bytes"`
	// Overdue tells that retention.ms would have deleted some of those records.
	Overdue bool `json:"overdue,omitempty"`
	// LimitPercent is the highest share of the topic's retention.bytes that the group holds in one partition. It is 0 without
	// that limit. From about 100 on, the limit deletes unfinished records.
	LimitPercent int64 `json:"limit_percent,omitempty"`
	// ExceedsFreeSpace tells that the group holds more bytes of the topic in one log directory than are free there.
	ExceedsFreeSpace bool `json:"exceeds_free_space,omitempty"`

	// UnknownIn counts the partitions in which the group's position is unknown, including empty ones.
	UnknownIn int `json:"unknown_in,omitempty"`
	// UnknownSince is the earliest time since which records have waited in one of them. It is zero if all of them are empty.
	// A new leader begins this time again.
	UnknownSince time.Time `json:"unknown_since,omitzero"`
	// Why is the reason in that partition, or in any of them if all are empty. Problem is the error of PositionUnanswered.
	Why     UnknownPosition `json:"why,omitempty"`
	Problem string          `json:"problem,omitempty"`
}

// UnknownPosition is the reason why a leader does not know how far a group has come.
type UnknownPosition string

// The values of UnknownPosition.
const (
	// PositionMissing means that the group does not exist, or has no offset in the partition.
	PositionMissing UnknownPosition = "no_offset"
	// PositionDenied means that the brokers may not describe the group or the topic.
	PositionDenied UnknownPosition = "denied"
	// PositionUnanswered means that the group's coordinator has failed or has not answered.
	PositionUnanswered UnknownPosition = "no_answer"
	// PositionBeyondLog means that the group's offset does not belong to this log: it lies above the high watermark, or was
	// committed for records that an unclean election has removed.
	PositionBeyondLog UnknownPosition = "beyond_log"
)

// NeedsAttention tells whether the entry may be the reason for a cause. A report keeps such entries before all others.
func (u *Unfinished) NeedsAttention() bool {
	return u.Overdue || u.LimitPercent >= NearLimitPercent || u.ExceedsFreeSpace || !u.UnknownSince.IsZero()
}

// NearLimitPercent is the value of Unfinished.LimitPercent from which an operator is warned.
const NearLimitPercent = 80
