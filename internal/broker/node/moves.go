// SPDX-License-Identifier: Apache-2.0

package node

import (
	"math"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
)

// moveEvents are called when logs are moved between directories: the cleaner is paused for a
// log while it is copied, and its position in the cleaner's checkpoint is moved too.
func (n *Node) moveEvents() replica.MoveEvents {
	log := n.logs.Logger(logStorage)
	return replica.MoveEvents{
		Begins: n.cleaner.BeginMove,
		Ended: func(l, to *storage.Log, err error) {
			from, name := l.Dir().Path(), l.Name()
			n.cleaner.EndMove(l, to)
			switch {
			case to != nil:
				n.membership.ReplicaMoved()
				log.Info("log moved", "log", name.String(), "from", from, "to", to.Dir().Path())
			case err == nil:
				log.Info("move of a log was given up", "log", name.String(), "dir", from)
			}
			if err != nil {
				log.Error("log cannot be moved as asked", "log", name.String(), "from", from, "error", err)
			}
		},
		Superseded: func(dir string, name storage.Name) {
			log.Info("an old copy of a moved log was deleted", "dir", dir, "log", name.String())
		},
		Threads: func() int { return n.live.Broker().Replica.AlterDirThreads },
		BytesPerSecond: func() int64 {
			if r := n.live.Broker().Replica.AlterDirBytesPerSecond; r < math.MaxInt64 {
				return max(r, 1) // 0 would be no limit
			}
			return 0
		},
	}
}
