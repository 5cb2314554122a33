// SPDX-License-Identifier: Apache-2.0

package report

import (
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// describeKeys adds the faults of topics with gregor.keys, as far as rights may describe these topics.
func (r *Reporter) describeKeys(self *activity.Node, rights *acl.Rights) {
	img, b := r.cfg.Image(), r.cfg.Live.Broker()
	var judging, others []activity.KeyIndex
	var unsafe, lost []string
	for _, p := range r.cfg.Table.All() {
		mode := p.Config().Keys
		if !mode.Indexed() || !rights.May(acl.Topic, acl.Describe, p.Topic()) {
			continue
		}
		if mode.Conditional() && mayLoseAcknowledged(img, p.Topic(), b) {
			unsafe = append(unsafe, p.Topic())
		}

		status, state := p.KeyIndex(), img.Partition(p.Topic(), p.Index())
		if state != nil && state.Leader == b.NodeID && hasLostKeys(p) {
			lost = append(lost, p.Topic())
		}
		if !status.Incomplete() || status.Unindexed == 0 || state == nil {
			continue
		}
		x := activity.KeyIndex{Topic: p.Topic(), Partition: p.Index(), Unindexed: status.Unindexed}
		if status.State == keyindex.Blocked {
			x.Problem = status.Err.Error()
		}
		x.Judges = mode.Conditional() && state.Leader == b.NodeID && !img.Importing(p.Topic())
		if x.Judges {
			judging = append(judging, x)
		} else {
			others = append(others, x)
		}
	}

	// Those that affect clients come first, so that the bound cannot hide them.
	incomplete, unsafe := slices.Concat(judging, others), slices.Compact(unsafe)
	self.KeyIndexes = incomplete[:min(len(incomplete), maxReported)]
	self.UnsafeConditional = unsafe[:min(len(unsafe), maxReported)]
	lost = slices.Compact(lost)
	self.LostKeys = lost[:min(len(lost), maxReported)]
}

// hasLostKeys asks both the log and its key index. The index may be older than a loss, and only the
// index knows of undecodable records and of placeholders without a loss marker.
func hasLostKeys(p *replica.Partition) bool {
	d := p.Damage()
	return len(d.Lost) > 0 || (!d.GapsOpen && (len(d.Gaps) > 0 || p.HasUnknownKeys()))
}

// mayLoseAcknowledged tells whether a topic's settings allow a power cut or an election to undo an append.
func mayLoseAcknowledged(img *meta.Image, topic string, b *config.Broker) bool {
	if img.EverAllButOne(topic) {
		return false // The brokers' defaults do not apply.
	}
	effective := func(key string) string {
		value, isOwn := img.Settings(meta.TopicResource, topic).Get(key)
		if !isOwn {
			value, _ = b.TopicDefault(key)
		}
		return value
	}
	return config.IsFalse(effective("gregor.durable")) || config.IsTrue(effective("unclean.leader.election.enable"))
}
