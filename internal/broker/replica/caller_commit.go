// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"cmp"

	"gregor/internal/broker/storage"
)

// Commit is a commit that appends have left to their caller, so that further appends can share it. Clients' appends do so only on a
// node with one log directory: an append to a second one could hang, and delay the commit. The zero value does nothing.
type Commit struct {
	dir      *storage.Dir
	hasPeers bool
}

// Join returns the commit that covers both.
func (c Commit) Join(other Commit) Commit {
	return Commit{dir: cmp.Or(c.dir, other.dir), hasPeers: c.hasPeers || other.hasPeers}
}

// Local tells whether the appends wait for nothing but this commit.
func (c Commit) Local() bool { return c.dir != nil && !c.hasPeers }

// Run starts the commit, and may carry out a local one. With other replicas the caller must stay able to tell its client
// of a new leader, should the disk hang. The caller holds no lock.
func (c Commit) Run() {
	if c.Local() {
		c.dir.Commit()
		return
	}
	c.Request()
}

// Request starts the commit on another goroutine.
func (c Commit) Request() {
	if c.dir != nil {
		c.dir.RequestCommit()
	}
}
