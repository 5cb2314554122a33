// SPDX-License-Identifier: Apache-2.0

package gssapi

import (
	"crypto/sha256"
	"sync"
	"time"
)

const maxReplayEntries = 100_000

// ReplayCache remembers accepted authenticators, so that a recorded login cannot be repeated (RFC 4120,
// 3.2.3). If it must drop one early, it refuses those of the same client that are not newer. So a flood
// of logins neither allows a replay nor locks out other clients. The zero value is empty.
//
// Concurrency: mu guards all fields.
type ReplayCache struct {
	mu      sync.Mutex
	seen    map[[16]byte]struct{}
	queue   []replayEntry        // in order of arrival
	dropped map[string]time.Time // by client, the latest expiry among its dropped entries
}

type replayEntry struct {
	digest  [16]byte
	client  string
	expires time.Time // afterwards the authenticator is refused for its age
}

// add tells whether an authenticator is new.
func (c *ReplayCache) add(client string, authenticator []byte, expires, now time.Time) bool {
	sum := sha256.Sum256(authenticator)
	e := replayEntry{[16]byte(sum[:]), client, expires}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil {
		c.seen, c.dropped = map[[16]byte]struct{}{}, map[string]time.Time{}
	}
	if _, seen := c.seen[e.digest]; seen || !expires.After(c.dropped[client]) {
		return false
	}
	for len(c.queue) >= maxReplayEntries || (len(c.queue) > 0 && now.After(c.queue[0].expires)) {
		old := c.queue[0]
		c.queue = c.queue[1:]
		delete(c.seen, old.digest)
		if !now.After(old.expires) && old.expires.After(c.dropped[old.client]) {
			c.dropped[old.client] = old.expires
		}
	}
	c.seen[e.digest], c.queue = struct{}{}, append(c.queue, e)
	return true
}
