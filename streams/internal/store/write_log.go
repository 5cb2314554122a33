// SPDX-License-Identifier: Apache-2.0

package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
)

// writeBytes is the size of a write.
const writeBytes = 32

// WriteLog collects writes and passes them on in the order of their keys, which an engine
// applies several times faster. It allocates nothing for a write.
type WriteLog struct {
	keys, values    []byte // apart, so that sorting reads little memory
	writes, scratch []write
	ranges          [][2][]byte
}

type write struct {
	digits             uint64 // the part of the key that sort compares
	key, value         int
	keySize, valueSize int32 // a value of size 0 deletes
}

// Set implements Writer.
func (l *WriteLog) Set(key, value []byte) {
	l.writes = append(l.writes, write{
		digits: 0, key: len(l.keys), value: len(l.values), keySize: int32(len(key)), valueSize: int32(len(value)),
	})
	l.keys, l.values = append(append(l.keys, key...), 0), append(l.values, value...) // The 0 gives empty keys an order too.
}

// Delete implements Writer.
func (l *WriteLog) Delete(key []byte) { l.Set(key, nil) }

// DeleteRange implements Writer. No key of the range may be set again before Drain.
func (l *WriteLog) DeleteRange(from, to []byte) {
	l.ranges = append(l.ranges, [2][]byte{bytes.Clone(from), bytes.Clone(to)})
}

// Size returns the memory of the writes.
func (l *WriteLog) Size() int64 { return int64(len(l.keys) + len(l.values) + len(l.writes)*writeBytes) }

func (l *WriteLog) key(w write) []byte { return l.keys[w.key:][:w.keySize:w.keySize] }

func (l *WriteLog) value(w write) []byte {
	if w.valueSize == 0 {
		return nil
	}
	return l.values[w.value:][:w.valueSize:w.valueSize]
}

// Drain moves the last write of each key to another writer.
func (l *WriteLog) Drain(to Writer) {
	l.sort(l.writes, 0)
	for i, w := range l.writes {
		switch key := l.key(w); {
		case i+1 < len(l.writes) && bytes.Equal(key, l.key(l.writes[i+1])):
		case w.valueSize == 0:
			to.Delete(key)
		default:
			to.Set(key, l.value(w))
		}
	}
	for _, r := range l.ranges {
		to.DeleteRange(r[0], r[1])
	}
	*l = WriteLog{
		keys: emptied(l.keys), values: emptied(l.values), writes: emptied(l.writes),
		scratch: emptied(l.scratch[:min(len(l.writes), cap(l.scratch))]),
	}
}

// sort orders writes whose keys begin with the same depth bytes, by key and then by age.
// It compares seven bytes at a time as a number, which spares most reads of the keys.
func (l *WriteLog) sort(writes []write, depth int) {
	const step, few, maxDepth = 7, 8, 256
	if len(writes) <= few || depth > maxDepth {
		slices.SortFunc(writes, func(a, b write) int { return cmp.Or(bytes.Compare(l.key(a), l.key(b)), a.key-b.key) })
		return
	}
	for i, w := range writes {
		var digits [step + 1]byte
		digits[step] = byte(copy(digits[:step], l.key(w)[depth:])) // A shorter key comes first.
		writes[i].digits = binary.BigEndian.Uint64(digits[:])
	}
	l.sortByDigits(writes)
	for len(writes) > 0 {
		n := 1
		for n < len(writes) && writes[n].digits == writes[0].digits {
			n++
		}
		if n > 1 && byte(writes[0].digits) == step {
			l.sort(writes[:n], depth+step)
		}
		writes = writes[n:]
	}
}

// sortByDigits is a stable radix sort that skips the bytes in which all writes agree.
func (l *WriteLog) sortByDigits(writes []write) {
	var differ uint64
	for _, w := range writes {
		differ |= w.digits ^ writes[0].digits
	}
	l.scratch = slices.Grow(l.scratch[:0], len(writes))
	from, to := writes, l.scratch[:len(writes)]
	for shift := uint(0); shift < 64; shift += 8 {
		if byte(differ>>shift) == 0 {
			continue
		}
		var starts [256]int32
		for _, w := range from {
			starts[byte(w.digits>>shift)]++
		}
		for i, sum := 0, int32(0); i < len(starts); i++ {
			starts[i], sum = sum, sum+starts[i]
		}
		for _, w := range from {
			at := &starts[byte(w.digits>>shift)]
			to[*at] = w
			*at++
		}
		from, to = to, from
	}
	copy(writes, from)
}

// emptied keeps the memory of s unless most of it was not used.
func emptied[T any](s []T) []T {
	if len(s) < cap(s)/8 {
		return nil
	}
	return s[:0]
}
