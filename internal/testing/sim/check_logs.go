// SPDX-License-Identifier: Apache-2.0

// Invariant: below their high watermarks all replicas of a partition have the same
// batches, byte for byte, at all times; offsets have no gaps and leader epochs never
// decrease. This does not hold for compacted topics, because each replica cleans its log
// by itself.

package sim

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"gregor/internal/broker/node"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// maxRead is how many bytes of a log are read at once.
const maxRead = 1 << 20

type logs struct {
	// archive has every committed batch that was read from any node.
	archive map[partitionKey]map[int64]archived
	// at is the position of each reader of a partition.
	at map[readerOf]position
	// producers check each batch that is new in the archive.
	producers producers
	// newest is the end of the last batch that producers have checked. Local retention lets a reader skip batches that another finds later.
	newest map[partitionKey]int64
	// damaged is the number of logs that have a damaged batch at the position of their reader.
	damaged int
}

type position struct {
	offset int64
	epoch  int32 // of the batch before
}

// archived is a batch, and the node that it was read from first.
type archived struct {
	sum   [sha256.Size]byte
	next  int64
	epoch int32
	node  int32
}

// reader reads from one process of a node: after a restart everything is read again.
type reader struct {
	id   int32
	life *node.Node
}

type readerOf struct {
	partitionKey
	reader
}

func newLogs() logs {
	return logs{
		archive: map[partitionKey]map[int64]archived{}, at: map[readerOf]position{}, producers: newProducers(),
		newest: map[partitionKey]int64{},
	}
}

// source is the part of storage.Log that the checkers use.
type source interface {
	Start() int64
	Read(from, upTo int64, maxBytes int, minOne bool) (storage.Slice, error)
}

// read compares the log of r below its high watermark with the archive.
func (c *logs) read(p partitionKey, r reader, l source, hw int64) error {
	k := readerOf{p, r}
	at := c.at[k]
	at.offset = max(at.offset, l.Start())
	for at.offset < hw {
		s, err := l.Read(at.offset, hw, maxRead, true)
		if errors.Is(err, storage.ErrClosed) {
			return nil // it was just killed
		}
		if err != nil && at.offset < l.Start() {
			return nil // Local retention of a tiered topic has overtaken the reader.
		}
		var damage *storage.CorruptError
		if errors.As(err, &damage) {
			c.damaged++ // checks.repaired waits until it is repaired
			return nil
		}
		if err != nil {
			return fmt.Errorf("%s: node %d cannot read offset %d below its high watermark %d: %w", p, r.id, at.offset, hw, err)
		}
		b, ok := content(s)
		if !ok {
			return nil // the node was just killed: no simulated fault makes a read fail
		}
		next, err := c.batches(p, r.id, b, at, hw)
		if err != nil {
			return err
		}
		if next.offset <= at.offset {
			return fmt.Errorf("%s: node %d has nothing at offset %d, its high watermark is %d", p, r.id, at.offset, hw)
		}
		at = next
		c.at[k] = at
	}
	return nil
}

func content(s storage.Slice) (b []byte, ok bool) {
	if s.Release != nil {
		defer s.Release()
	}
	if s.Bytes != nil {
		return append([]byte(nil), s.Bytes...), true
	}
	b = make([]byte, s.N)
	if s.N == 0 {
		return b, true
	}
	_, err := s.File.ReadAt(b, s.Off)
	return b, err == nil
}

// batches compares a sequence of batches, the first of which contains the offset of at.
func (c *logs) batches(p partitionKey, id int32, b []byte, at position, hw int64) (next position, err error) {
	archive := c.archive[p]
	if archive == nil {
		archive = map[int64]archived{}
		c.archive[p] = archive
	}
	for first := true; len(b) > 0; first = false {
		v, rest, err := batch.Next(b)
		if err != nil {
			return at, fmt.Errorf("%s: node %d: batch at offset %d: %w", p, id, at.offset, err)
		}
		if v.NextOffset() > hw {
			return at, nil // the high watermark is within a batch
		}
		base := v.BaseOffset()
		if base != at.offset && (!first || base > at.offset) {
			return at, fmt.Errorf("%s: offsets have a gap: node %d has %d, expected %d", p, id, base, at.offset)
		}
		if err := v.CheckCRC(); err != nil {
			return at, fmt.Errorf("%s: node %d: batch at offset %d: %w", p, id, base, err)
		}
		hasLostItsEpoch := v.IsLossMarker() && v.LeaderEpoch() < 0 // No replica has kept the list of epochs.
		if v.LeaderEpoch() < at.epoch && !hasLostItsEpoch {
			return at, fmt.Errorf("%s: node %d: offset %d is of epoch %d, after one of epoch %d", p, id, base, v.LeaderEpoch(), at.epoch)
		}
		this := archived{sum: sha256.Sum256(b[:len(b)-len(rest)]), next: v.NextOffset(), epoch: v.LeaderEpoch(), node: id}
		if before, ok := archive[base]; !ok {
			archive[base] = this
			if err := c.checkProducer(p, v); err != nil {
				return at, err
			}
		} else if before.sum != this.sum {
			return at, fmt.Errorf("logs differ: %s: node %d has [%d, %d) of epoch %d, node %d had [%d, %d) of epoch %d",
				p, id, base, this.next, this.epoch, before.node, base, before.next, before.epoch)
		}
		at, b = position{v.NextOffset(), v.LeaderEpoch()}, rest
	}
	return at, nil
}

func (c *logs) checkProducer(p partitionKey, v batch.View) error {
	if v.BaseOffset() < c.newest[p] {
		return nil
	}
	c.newest[p] = v.NextOffset()
	return c.producers.batch(p, v)
}
