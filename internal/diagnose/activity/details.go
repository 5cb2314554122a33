// SPDX-License-Identifier: Apache-2.0

package activity

import (
	"time"
)

// DetailsRequest asks a broker for what only one screen needs.
type DetailsRequest struct {
	// Topic and Producers each ask for Writers.
	Topic     string  `json:"topic,omitempty"`
	Producers []int64 `json:"producers,omitempty"`
	// ShareGroup asks for Shares.
	ShareGroup string `json:"share_group,omitempty"`
	// Permissions asks for Permissions.
	Permissions bool `json:"permissions,omitempty"`
	// Memory asks for Memory.
	Memory bool `json:"memory,omitempty"`
}

// Details answer a DetailsRequest.
type Details struct {
	Writers []Writer `json:"writers,omitempty"`
	Shares  []Share  `json:"shares,omitempty"`
	// Permissions is nil if they were not asked for, or if the broker's release does not check them.
	Permissions *Permissions `json:"permissions,omitempty"`
	// Memory is nil if it was not asked for, or if the broker's release has no memory limit.
	Memory *Memory `json:"memory,omitempty"`
}

// Permissions tell which of a node's stores and key files every user of its machine can read.
type Permissions struct {
	// Secured is false for a node that anybody may use anyway. It checks nothing.
	Secured bool     `json:"secured"`
	Open    []string `json:"open,omitempty"`
	// Unknown is the reason why Open may be incomplete.
	Unknown string `json:"unknown,omitempty"`
}

// Writer is an open connection that has produced.
type Writer struct {
	Producer  int64     `json:"producer"` // -1: it is not idempotent
	Client    string    `json:"client"`
	Software  string    `json:"software"`
	Principal string    `json:"principal"`
	Host      string    `json:"host"`
	Last      time.Time `json:"last"`
}

// Share counts the unfinished records of a share group in a partition.
type Share struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Held        int64  `json:"held"`        // by members
	Released    int64  `json:"released"`    // delivered, and available again
	Redelivered int64  `json:"redelivered"` // delivered more than once
	Archiving   int64  `json:"archiving"`   // their dead letters are not written yet
	// MostDeliveries is the highest delivery count, and MostDelivered the first offset that has it.
	MostDeliveries int16 `json:"most_deliveries"`
	MostDelivered  int64 `json:"most_delivered"`
}
