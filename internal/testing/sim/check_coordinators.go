// SPDX-License-Identifier: Apache-2.0

// Invariant: in the log of a transaction coordinator every state of a transaction is a
// valid successor of the one before it, also when the coordinator changes; a decision to
// commit or abort is final and keeps all partitions. Replaying the log gives the state
// that the coordinator has in memory.

package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/internaltopic"
)

// coordinators replays one partition of the transaction log on one node.
type coordinators struct {
	last map[string]*txn.Txn
	// next is the offset that follows the last record.
	next int64
	// sinceGap has the ids with a record after the last gap that compaction has left. It is nil before the first gap.
	sinceGap map[string]bool
}

func newCoordinators() coordinators { return coordinators{last: map[string]*txn.Txn{}} }

// reach notes the offset of the next record. A gap may hide states of any transactional id.
func (c *coordinators) reach(offset int64) {
	if offset > c.next {
		c.sinceGap = map[string]bool{}
	}
	c.next = offset + 1
}

// record replays the next record of the log.
func (c *coordinators) record(r coord.Record) error {
	id, t, err := txn.Read(r)
	if err != nil || id == "" {
		return err
	}
	if c.sinceGap != nil && !c.sinceGap[id] {
		c.sinceGap[id] = true
	} else if err := txn.Follows(c.last[id], t); err != nil {
		return fmt.Errorf("invalid change of a transaction: %w", err)
	}
	if t == nil {
		delete(c.last, id)
	} else {
		c.last[id] = t
	}
	return nil
}

// same compares the replayed state with that of the live coordinator.
func (c *coordinators) same(live map[string]*txn.Txn) error {
	for _, id := range slices.Sorted(maps.Keys(c.last)) {
		if a, b := c.last[id], live[id]; b == nil || fmt.Sprintf("%+v", *a) != fmt.Sprintf("%+v", *b) {
			return fmt.Errorf("the replayed state differs from the live one: %s: %+v, %+v", id, a, b)
		}
	}
	if len(c.last) != len(live) {
		return fmt.Errorf("the replayed state differs from the live one: %d transactional ids, %d", len(c.last), len(live))
	}
	return nil
}

// checkCoordinators checks the transaction coordinators after all clients have ended: the log
// of each replica, and what the leader has in memory.
func (c *checks) checkCoordinators(machines []*machine) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	live := map[int32]map[string]*txn.Txn{}
	for _, m := range machines {
		n := m.running()
		if n == nil {
			continue
		}
		err := n.Transactions(ctx, func(p int32, t *txn.Txn) {
			if live[p] == nil {
				live[p] = map[string]*txn.Txn{}
			}
			live[p][t.ID] = t
		})
		if err != nil {
			c.add(fmt.Errorf("node %d: transactions: %w", m.id, err))
		}
	}
	for _, m := range machines {
		n := m.running()
		if n == nil {
			continue
		}
		for _, p := range n.Partitions().All() {
			if p.Topic() != internaltopic.Transactions || p.Log() == nil {
				continue
			}
			key := partitionKey{p.ID(), p.Index(), p.Topic()}
			replayed := newCoordinators()
			err := replayed.read(p.Log(), p.HighWatermark())
			if _, leading := p.LeaderEpoch(); err == nil && leading {
				err = replayed.same(live[p.Index()])
			}
			if err != nil {
				c.add(fmt.Errorf("%s: node %d: %w", key, m.id, err))
			}
		}
	}
}

// read replays a log up to its high watermark.
func (c *coordinators) read(l source, hw int64) error {
	for at := l.Start(); at < hw; {
		s, err := l.Read(at, hw, maxRead, true)
		if err != nil {
			return fmt.Errorf("read offset %d: %w", at, err)
		}
		b, ok := content(s)
		if !ok || len(b) == 0 {
			return fmt.Errorf("nothing at offset %d, the high watermark is %d", at, hw)
		}
		for len(b) > 0 {
			v, rest, err := batch.Next(b)
			if err != nil {
				return fmt.Errorf("batch at offset %d: %w", at, err)
			}
			if v.NextOffset() > hw {
				return nil
			}
			if !v.Attributes().Control() {
				if err := v.Each(nil, func(r batch.Record) error {
					c.reach(v.BaseOffset() + int64(r.OffsetDelta))
					return c.record(coord.Record{Key: slices.Clone(r.Key), Value: slices.Clone(r.Value)})
				}); err != nil {
					return fmt.Errorf("batch at offset %d: %w", at, err)
				}
			}
			at, b = v.NextOffset(), rest
		}
	}
	return nil
}
