// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
)

// keyMap maps keys to the last offset at which they were found, in bounded memory and without the
// keys: 24 bytes for each key, of which 16 are its hash. It begins small and doubles up to its
// maximum.
//
// Differs from Kafka: SHA-256, truncated to 128 bits, instead of MD5. Two keys with the same hash
// count as one, and for MD5 such keys can be constructed.
type keyMap struct {
	slots    []slot // open addressing, linear
	used     int
	maxSlots int     // maximum number of slots
	load     float64 // maximum load of slots
	latest   int64   // the map covers the records up to this offset; -1 at first
}

type slot struct {
	hash [2]uint64
	next int64 // offset + 1; 0 is an empty slot
}

const (
	slotSize   = 24
	firstSlots = 1 << 10
	idleSlots  = 1 << 16 // slots that an idle map keeps
	growthLoad = 0.7     // load at which the map grows, below its maximum size: memory is cheaper than probing
)

// newKeyMap returns a map of at most memory bytes, and of at least one key.
func newKeyMap(memory int, load float64) *keyMap {
	m := &keyMap{maxSlots: max(2, memory/slotSize), load: load}
	m.clear()
	return m
}

// limit is the maximum number of keys.
func (m *keyMap) limit() int { return max(1, int(float64(m.maxSlots)*m.load)) }
func (m *keyMap) full() bool { return m.used >= m.limit() }

func (m *keyMap) clear() {
	if len(m.slots) > idleSlots || m.slots == nil {
		m.slots = make([]slot, min(m.maxSlots, firstSlots))
	} else {
		clear(m.slots)
	}
	m.used, m.latest = 0, -1
}

func hashOf(key []byte) [2]uint64 {
	sum := sha256.Sum256(key)
	return [2]uint64{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])}
}

// find returns the slot of a hash: the one that holds it, or the empty one for it. There always is
// an empty slot.
func find(slots []slot, hash [2]uint64) *slot {
	at, _ := bits.Mul64(hash[0], uint64(len(slots)))
	for i := int(at); ; {
		if s := &slots[i]; s.next == 0 || s.hash == hash {
			return s
		}
		i++
		if i == len(slots) {
			i = 0
		}
	}
}

// put stores the offset of a key. It returns false if the map is full and does not contain the key.
func (m *keyMap) put(key []byte, offset int64) bool {
	hash := hashOf(key)
	s := find(m.slots, hash)
	if s.next == 0 {
		if m.full() {
			return false
		}
		if (len(m.slots) < m.maxSlots && float64(m.used+1) > growthLoad*float64(len(m.slots))) || m.used+1 >= len(m.slots) {
			m.grow()
			s = find(m.slots, hash)
		}
		s.hash = hash
		m.used++
	}
	s.next = max(s.next, offset+1)
	m.latest = max(m.latest, offset)
	return true
}

func (m *keyMap) grow() {
	old := m.slots
	m.slots = make([]slot, max(min(2*len(old), m.maxSlots), m.used+2))
	for _, s := range old {
		if s.next != 0 {
			*find(m.slots, s.hash) = s
		}
	}
}

// last returns the last offset of a key, or -1.
func (m *keyMap) last(key []byte) int64 { return find(m.slots, hashOf(key)).next - 1 }

// seen notes that the map covers all records up to offset, inclusive.
func (m *keyMap) seen(offset int64) { m.latest = max(m.latest, offset) }
