// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"time"
)

// maybeSnapshot starts to write a snapshot on a goroutine if one is due.
func (n *Node) maybeSnapshot() error {
	c := n.core
	age := time.Since(n.lastSnapshotAt)
	spoiled := c.st.snapshotDamage
	if spoiled != nil && age < time.Second {
		return nil // so that a disk that refuses the write is not tried all the time
	}
	if n.writingSnapshot || (spoiled == nil && c.bytes < n.cfg.SnapshotBytes && (c.bytes == 0 || age < n.cfg.SnapshotAge)) {
		return nil
	}
	m, img := c.snapshotAt(), c.image
	if m.index == c.st.lastSnapshot().index && spoiled == nil {
		return nil
	}
	if spoiled != nil && n.cfg.Events.Warning != nil {
		n.cfg.Events.Warning(spoiled)
	}
	n.writingSnapshot = true
	n.lastSnapshotAt = time.Now()
	c.bytes = 0
	n.wg.Go(func() {
		began := time.Now()
		size, err := writeSnapshot(n.cfg.FS, n.cfg.Dir, m, img)
		_ = n.do(func() { n.snapshotted(m, size, time.Since(began), err) }) // if the node has stopped, the next start finds the file
	})
	return nil
}

func (n *Node) snapshotted(m snapshotMeta, size int64, took time.Duration, err error) {
	n.writingSnapshot, n.core.st.snapshotDamage = false, nil
	if err == nil {
		err = n.core.st.addSnapshot(m)
	}
	switch {
	case err != nil:
		// The log is complete without it; the next one is written when due.
		if n.cfg.Events.Warning != nil {
			n.cfg.Events.Warning(err)
		}
	case n.cfg.Events.Snapshot != nil:
		n.cfg.Events.Snapshot(m.index, size, took)
	}
}
