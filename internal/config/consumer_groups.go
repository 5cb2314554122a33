// SPDX-License-Identifier: Apache-2.0

package config

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// ConsumerGroups has the settings of groups of the new consumer protocol.
type ConsumerGroups struct {
	Session, Heartbeat, Assignment GroupInterval

	// Enabled tells whether group.coordinator.rebalance.protocols allows new groups of this protocol.
	Enabled bool

	MaxSize        int
	Assignors      []string
	PatternRefresh time.Duration
	// Upgrade and Downgrade permit groups with members to change to the new protocol, and back.
	Upgrade, Downgrade bool
}

// GroupInterval is a time that a group may have of its own, within limits.
type GroupInterval struct {
	Default, Min, Max time.Duration
	name              string // of the group's property
}

// groupInterval reads an interval of a kind of group, such as "consumer".
func (s *Settings) groupInterval(kind, name string) GroupInterval {
	prefix := "group." + kind + "."
	return GroupInterval{
		Default: s.int32ms(prefix + name), Min: s.int32ms(prefix + "min." + name),
		Max: s.int32ms(prefix + "max." + name), name: kind + "." + name,
	}
}

// allowsProtocol tells whether new groups may have a type, such as "consumer". As in Kafka, the list does not apply to share groups.
func (s *Settings) allowsProtocol(kind string) bool {
	return slices.Contains(s.list("group.coordinator.rebalance.protocols"), kind)
}

func (s *Settings) consumerGroups() ConsumerGroups {
	interval := func(name string) GroupInterval { return s.groupInterval("consumer", name) }
	policy := strings.ToLower(s.text("group.consumer.migration.policy"))
	return ConsumerGroups{
		Enabled:   s.allowsProtocol("consumer"),
		Session:   interval("session.timeout.ms"),
		Heartbeat: interval("heartbeat.interval.ms"), Assignment: interval("assignment.interval.ms"),
		MaxSize: s.int("group.consumer.max.size"), Assignors: assignorNames(s.list("group.consumer.assignors")),
		PatternRefresh: s.ms("group.consumer.regex.refresh.interval.ms"),
		Upgrade:        policy == "upgrade" || policy == "bidirectional",
		Downgrade:      policy == "downgrade" || policy == "bidirectional",
	}
}

// Of returns the time for a group with the given configs. The limits may have changed since these
// were set, so the value is adjusted to them.
func (i GroupInterval) Of(overrides map[string]string) time.Duration {
	if raw, ok := overrides[i.name]; ok {
		if ms, err := strconv.ParseInt(strings.TrimSpace(raw), 10, 32); err == nil {
			return max(min(time.Duration(ms)*time.Millisecond, i.Max), i.Min)
		}
	}
	return i.Default
}
