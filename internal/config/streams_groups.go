// SPDX-License-Identifier: Apache-2.0

package config

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// StreamsGroups are the settings of streams groups (KIP-1071).
type StreamsGroups struct {
	Session, Heartbeat, Assignment, InitialDelay, TaskOffsets GroupInterval

	Standbys, Warmups, RecoveryLag StreamsCount

	// Enabled tells whether group.coordinator.rebalance.protocols allows new streams groups.
	Enabled bool

	MaxSize  int
	rackTags []string
}

// StreamsCount is a number that a streams group may set for itself, up to a limit.
type StreamsCount struct {
	name           string
	standard, most int64
}

func (s *Settings) streamsGroups() StreamsGroups {
	const prefix = "group.streams."
	atLeast := func(what string, least time.Duration) GroupInterval {
		return GroupInterval{name: "streams." + what, Default: s.ms(prefix + what), Min: least, Max: math.MaxInt64}
	}
	bounded := func(what string) GroupInterval {
		i := atLeast(what, s.ms(prefix+"min."+what))
		i.Max = s.ms(prefix + "max." + what)
		i.Default = max(min(i.Default, i.Max), i.Min)
		return i
	}
	count := func(what string, most int64) StreamsCount {
		return StreamsCount{"streams." + what, s.long(prefix + what), most}
	}
	return StreamsGroups{
		Session: bounded("session.timeout.ms"), Heartbeat: bounded("heartbeat.interval.ms"), Assignment: bounded("assignment.interval.ms"),
		InitialDelay: atLeast("initial.rebalance.delay.ms", 0),
		TaskOffsets:  atLeast("task.offset.interval.ms", s.ms(prefix+"min.task.offset.interval.ms")),
		Standbys:     count("num.standby.replicas", s.long(prefix+"max.standby.replicas")),
		Warmups:      count("num.warmup.replicas", s.long(prefix+"max.warmup.replicas")),
		RecoveryLag:  count("acceptable.recovery.lag", math.MaxInt64),
		Enabled:      s.allowsProtocol("streams"),
		MaxSize:      s.int(prefix + "max.size"),
		rackTags:     s.list(prefix + "rack.aware.assignment.tags"),
	}
}

// Of returns the number for a group with the given configs.
func (c StreamsCount) Of(overrides map[string]string) int64 {
	if raw, ok := overrides[c.name]; ok {
		if n, err := strconv.ParseInt(strings.TrimSpace(raw), 10, 64); err == nil {
			return max(min(n, c.most), 0)
		}
	}
	return c.standard
}

// RackTags returns the client tags over which a group with the given configs spreads standby tasks.
func (g *StreamsGroups) RackTags(overrides map[string]string) []string {
	if raw, ok := overrides["streams.rack.aware.assignment.tags"]; ok {
		return SplitList(raw)
	}
	return g.rackTags
}
