// SPDX-License-Identifier: Apache-2.0

package linkstatus

import (
	"slices"
	"time"
)

// Health is the part of a link's state on which causes depend. Of each kind of trouble it has the first case.
type Health struct {
	Name        string    `json:"name"`
	Unreachable string    `json:"unreachable,omitempty"`
	LastContact time.Time `json:"last_contact,omitzero"`
	Stopped     Trouble   `json:"stopped,omitzero"`
	Behind      Trouble   `json:"behind,omitzero"`
	Written     Trouble   `json:"written,omitzero"`
	Missing     Trouble   `json:"missing,omitzero"`
	// GroupsBehind reports that the offsets of some or all groups are not being copied.
	GroupsBehind bool `json:"groups_behind,omitempty"`
}

// Trouble counts the mirrors with one kind of trouble.
type Trouble struct {
	Count  int    `json:"count"`
	Topic  string `json:"topic"`
	Detail string `json:"detail"`
}

func (t *Trouble) add(topic, detail string) {
	if t.Count == 0 {
		t.Topic, t.Detail = topic, detail
	}
	t.Count++
}

// BehindAfter is the lag from which a mirror counts as behind.
const BehindAfter = time.Minute

// Health summarises the link. What the operator has paused is no trouble.
func (l *Link) Health() Health {
	h := Health{Name: l.Name, LastContact: l.LastContact}
	if !l.Paused {
		h.Unreachable = l.Unreachable
	}
	if !l.Paused && l.Unreachable == "" {
		failing := func(g Group) bool { return g.Missing != "" && g.State != GroupMoved }
		h.GroupsBehind = l.OffsetsStalled || slices.ContainsFunc(l.Groups, failing)
	}

	for _, s := range l.Skipped {
		if s.Missing && !s.Pending && !l.Paused {
			h.Missing.add(s.Name, s.Reason)
		}
	}
	for _, m := range l.Mirrors {
		switch {
		case m.State == Stopped:
			h.Stopped.add(m.Topic, m.Problem)
		case len(m.Written) > 0:
			h.Written.add(m.Topic, RangesText(m.Written))
		case (m.State != FirstCopy && m.State != Copying && m.State != Promoting) || h.Unreachable != "":
		case m.Problem != "":
			h.Behind.add(m.Topic, m.Problem)
		case m.State != FirstCopy && m.LagSeconds >= BehindAfter.Seconds():
			h.Behind.add(m.Topic, m.Advice)
		}
	}
	return h
}
