// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
)

// Partitions yields the partitions of a table for Sources.Hosted.
func Partitions(table *replica.Table, yield func(Hosted) bool) {
	for _, p := range table.All() {
		s := p.Status()
		h := Hosted{
			Topic: p.Topic(), Partition: p.Index(), Leads: s.Leads, Offline: s.Offline,
			LogStart: p.LogStart(), LogEnd: p.LogEnd(), HighWatermark: p.HighWatermark(), Bytes: -1,
			UnderReplicated: s.UnderReplicated, UnderMin: s.UnderMin, AtMin: s.AtMin,
			WaitingProduce: s.Waiting - s.Readers, WaitingFetch: s.Readers,
			Follows: s.Follows, Lag: s.Lag, FetchFails: s.FetchFails,
		}
		if l := p.Log(); l != nil {
			h.Bytes = l.Size()
			h.Segments = l.SegmentCount()
			h.RetentionBytes = l.Config().RetentionBytes
		}
		if !yield(h) {
			return
		}
	}
}

// Damages yields the partitions of a table whose logs have or had damage.
func Damages(table *replica.Table, yield func(Damage) bool) {
	for _, p := range table.All() {
		d := p.Damage()
		x := Damage{Topic: p.Topic(), Partition: p.Index(), Damaged: len(d.Open), Repaired: d.Repaired}
		for _, r := range d.Lost {
			x.Lost += r.Next - r.First
		}
		for _, r := range p.Truncated() {
			x.Truncated += r.Next - r.First
		}
		if (x.Damaged > 0 || x.Repaired > 0 || x.Lost > 0 || x.Truncated > 0) && !yield(x) {
			return
		}
	}
}

// CountStorage adds counting to what e does.
func (m *Metrics) CountStorage(e storage.Events) storage.Events {
	recovered, corrupt, rebuilt, failed, noSpace := e.Recovered, e.Corrupt, e.Rebuilt, e.DirFailed, e.NoSpace
	e.Recovered = func(l *storage.Log, r storage.Recovery) {
		m.Recovered.Add(1)
		recovered(l, r)
	}
	e.Corrupt = func(name storage.Name, c *storage.CorruptError) {
		m.Corruptions.Add(1)
		corrupt(name, c)
	}
	e.Committed = m.Flushed
	e.Rebuilt = func(path, reason string) {
		m.Rebuilt.Add(1)
		rebuilt(path, reason)
	}
	e.DirFailed = func(dir string, err error) {
		m.DirFailed(dir)
		failed(dir, err)
	}
	e.NoSpace = func(dir string, full bool) {
		m.DiskFull(dir, full)
		noSpace(dir, full)
	}
	return e
}

// MetadataChanged drops the counters of topics that are gone. On the active
// controller it counts leaders that were elected from outside the in-sync set.
func (m *Metrics) MetadataChanged(d *meta.Delta, active bool) {
	for c := range d.TopicChanges() {
		if c.New == nil {
			m.Forget(c.Name)
		}
		if !active || c.Old == nil || c.New == nil {
			continue
		}
		for _, p := range c.Partitions() {
			if p.Old != nil && p.New != nil && p.New.Recovering && p.New.LeaderEpoch > p.Old.LeaderEpoch && p.New.Leader != meta.NoLeader {
				m.UncleanElections.Add(1)
			}
		}
	}
}
