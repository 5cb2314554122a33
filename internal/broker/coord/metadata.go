// SPDX-License-Identifier: Apache-2.0

package coord

import (
	"slices"
	"time"

	"gregor/internal/broker/meta"
)

// MetadataFollower is implemented by a shard whose decisions depend on the cluster's metadata.
// It is notified of each change once, in order.
type MetadataFollower interface {
	Shard

	// MetadataLoaded is called once, before Loaded, with the image in force.
	MetadataLoaded(img *meta.Image)

	// MetadataChanged is called after Loaded with that image as both the old and the new one, and then with each change.
	MetadataChanged(now time.Time, c MetadataChange) Result
}

// MetadataChange is a new image and what differs from the one before.
type MetadataChange struct {
	*meta.Delta // New is the image in force
	// Deleted are the topics that have left the metadata, including those that were created again. Only Image.WasDeleted
	// proves a deletion: a topic may also be missing after a repair of the metadata.
	Deleted []string
}

// IsFirst tells whether the shard was just loaded, and may have missed any change.
func (c MetadataChange) IsFirst() bool { return c.Old == c.New }

// MetadataChanged notifies all shards that are MetadataFollowers of a change, without waiting
// for them. It must be called with each change in order, and before Elect and Resign for the
// same change.
func (r *Runtime[S]) MetadataChanged(d *meta.Delta) {
	var s S
	if _, ok := any(s).(MetadataFollower); !ok || d.Empty() {
		return
	}
	c := MetadataChange{Delta: d}
	for t := range d.TopicChanges() {
		if t.Old != nil && (t.New == nil || t.Recreated()) {
			c.Deleted = append(c.Deleted, t.Name)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.metadata = c
	for _, l := range r.owned {
		l.metadataChanged(c)
	}
}

// metadataChanged notifies the shard. If that is not loaded yet, it will get the newest image,
// and all topics that were deleted meanwhile.
func (l *loop[S]) metadataChanged(c MetadataChange) {
	l.postMu.Lock()
	loaded := l.follows
	if !loaded {
		l.metadata = MetadataChange{c.Delta, slices.Concat(l.metadata.Deleted, c.Deleted)}
	}
	l.postMu.Unlock()
	if loaded {
		l.post(func(s S, now time.Time) Result { return any(s).(MetadataFollower).MetadataChanged(now, c) })
	}
}

// startShard calls the shard's Loaded, and MetadataLoaded before if it is a MetadataFollower.
func (l *loop[S]) startShard() {
	f, ok := any(l.shard).(MetadataFollower)
	if !ok {
		now := l.cfg.Now()
		l.execute(0, l.shard.Loaded(now), now)
		return
	}
	l.postMu.Lock()
	c := l.metadata
	l.follows, l.metadata = true, MetadataChange{}
	l.postMu.Unlock()
	f.MetadataLoaded(c.New)
	now := l.cfg.Now()
	l.execute(0, l.shard.Loaded(now), now)
	same := &meta.Delta{Old: c.New, New: c.New}
	l.execute(0, f.MetadataChanged(now, MetadataChange{same, c.Deleted}), now)
}
