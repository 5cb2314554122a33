// SPDX-License-Identifier: Apache-2.0

package txn

// IDBytes estimates the memory of one transactional id.
const IDBytes = 512

// Bytes estimates the memory of the shard's transactional ids.
func (s *Shard) Bytes() int64 { return int64(len(s.ids)) * IDBytes }

// Has tells whether the shard has state for a transactional id, committed or not.
func (s *Shard) Has(id string) bool { return s.ids[id] != nil }
