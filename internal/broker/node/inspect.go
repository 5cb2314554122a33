// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"

	"gregor/internal/broker/coord/txn"
	"gregor/internal/broker/replica"
)

// Partitions returns the replicas of this node, nil before Start has opened them. It is for
// tests.
func (n *Node) Partitions() *replica.Table {
	if !n.up.Load() {
		return nil
	}
	return n.table
}

// Transactions calls fn for the committed state of every transactional id that this node
// coordinates. It is for tests.
func (n *Node) Transactions(ctx context.Context, fn func(partition int32, t *txn.Txn)) error {
	if !n.up.Load() {
		return nil
	}
	return n.txns.ReadAll(ctx, func(p int32, s *txn.Shard) {
		s.Each(func(t *txn.Txn) { fn(p, t) })
	})
}
