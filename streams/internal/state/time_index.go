// SPDX-License-Identifier: Apache-2.0

package state

import (
	"gregor/streams/internal/store"
)

// The time index of a part lies beside its entries, whose format does not depend on it. A program
// without a time to live saves the checkpoint without Indexed. So an index
// that has missed a write is never used, and is built again.

// indexPrefix precedes the name of a part in the keys of its time index.
const indexPrefix = "t"

// indexBatchBytes is the most memory for building an index.
const indexBatchBytes = 8 << 20

// openIndex gives a part a time index if it is wanted, and otherwise deletes the index that the part had.
func (p *Part) openIndex(wanted bool) error {
	switch {
	case p.memory != nil && wanted:
		p.memoryIndex = store.NewMemory()
		p.Index = p.memoryIndex
	case wanted:
		p.Index = reader{p.db, []byte(indexPrefix + p.name)}
		if !p.Indexed {
			return p.buildIndex()
		}
	case p.Indexed:
		b := p.db.Batch()
		b.Add(p)
		b.under(indexPrefix+p.name).DeleteRange(nil, nil)
		return b.Commit()
	}
	return nil
}

// buildIndex reads the entries that were written without an index. Only its last batch saves the checkpoint.
func (p *Part) buildIndex() error {
	b := p.db.Batch()
	w := store.IndexWriter{Index: b.under(indexPrefix + p.name)}
	w.Index.DeleteRange(nil, nil)

	var commitErr error
	err := p.Reader.Scan(nil, nil, func(key, value []byte) bool {
		w.List(key, value)
		if b.batch.Len() > indexBatchBytes {
			commitErr = b.Commit()
			b = p.db.Batch()
			w.Index = b.under(indexPrefix + p.name)
		}
		return commitErr == nil
	})
	if err != nil {
		return err
	}
	if commitErr != nil {
		return commitErr
	}

	b.Add(p)
	return b.Commit()
}

// withIndex returns the writer of a part's entries that also writes its time index, if it has one.
func (b *Batch) withIndex(p *Part, entries store.Writer) store.Writer {
	switch {
	case p.Index == nil:
		return entries
	case p.memory != nil:
		return &store.IndexWriter{Committed: p.Reader, Entries: entries, Index: p.memoryIndex}
	}
	return &store.IndexWriter{Committed: p.Reader, Entries: entries, Index: b.under(indexPrefix + p.name)}
}
