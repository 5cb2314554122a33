// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"encoding/binary"

	"gregor/internal/protocol/batch"
)

// baseTimestampAt is the position of the field that marks a lossless filler. It has no other meaning in a batch without records.
// The mark is in the batch so that it reaches followers, the tiered store and further copies.
const baseTimestampAt = 27

// LosslessFiller returns a batch.Filler that reads by key and conditions pass over. They take any other filler for lost records.
func LosslessFiller(base int64, n int32) batch.View {
	v := batch.Filler(base, n)
	binary.BigEndian.PutUint64(v[baseTimestampAt:], 0)
	v.UpdateCRC()
	return v
}

// IsLosslessFiller tells whether v is what LosslessFiller returns.
func IsLosslessFiller(v batch.View) bool {
	return v.IsFiller() && binary.BigEndian.Uint64(v[baseTimestampAt:]) == 0
}
