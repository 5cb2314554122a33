// SPDX-License-Identifier: Apache-2.0

package backupapi

// The stores of a broker. The setting gregor.NAME.url says where each is.
const (
	RestoreStore = "restore"
	BackupStore  = "backup"
	TierStore    = "tier"
)

// The causes of Missing offsets.
const (
	// MissingDamaged offsets were in a missing or damaged object.
	MissingDamaged = "damaged"
	// MissingTransaction offsets belong to a transaction whose outcome was lost.
	MissingTransaction = "transaction"
	// MissingUnverified offsets were restored without their manifest, so it is unknown whether any are missing.
	MissingUnverified = "unverified"
)

// Missing is a range of offsets that a restore could not bring back as they were.
type Missing struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
	Cause     string `json:"cause"`
}
