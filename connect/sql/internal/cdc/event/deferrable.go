// SPDX-License-Identifier: Apache-2.0

package event

import "hash/fnv"

// maxCreatedKeys keeps the memory independent of the size of a transaction.
const maxCreatedKeys = 1 << 14

// createdKeys has hashes of the deferrable keys that the open transaction has given to rows.
//
// With such a key, SET id = id + 1 moves row 1 to 2 while the old row 2 exists, and then moves that to 3. The last record of
// key 2 is then a delete, although the row is there. The log cannot tell this from one row that has moved twice.
type createdKeys struct {
	hashes     map[uint64]bool
	incomplete bool // It is set if any key may have been created.
}

// conflicts notes a change, and reports whether it gives up a key that another row may still have.
func (k *createdKeys) conflicts(t *Table, c *change) bool {
	moves := t.changesKey(c)
	conflict := (moves || len(c.new) == 0) && (k.incomplete || k.hashes[t.keyHash(c.old)])

	switch creates := moves || len(c.old) == 0; {
	case !creates:
	case len(k.hashes) >= maxCreatedKeys:
		k.incomplete = true
	case k.hashes == nil:
		k.hashes = map[uint64]bool{t.keyHash(c.new): true}
	default:
		k.hashes[t.keyHash(c.new)] = true
	}
	return conflict
}

func (t *Table) keyHash(row Row) uint64 {
	h := fnv.New64a()
	h.Write([]byte(t.id))
	for _, f := range t.keys {
		h.Write([]byte("\x00" + row[f.index].Text))
	}
	return h.Sum64()
}
