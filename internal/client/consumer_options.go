// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/span"
)

// ConsumerOptions translates consumer configurations. A group's positions are
// committed by what it returns, which is nil without a group or auto-commit.
//
// Differs from Kafka: without a group id no group is joined (Kafka makes one
// up and forgets it), which saves the wait for the group's first rebalance.
func (p Properties) ConsumerOptions(warnings io.Writer) ([]kgo.Opt, *Positions, error) {
	opts, err := p.Options(warnings)
	if err != nil {
		return nil, nil, err
	}
	add := func(o ...kgo.Opt) { opts = append(opts, o...) }
	committed := false
	switch strings.ToLower(p["isolation.level"]) {
	case "", "read_uncommitted":
	case "read_committed":
		committed = true
		add(kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	default:
		return nil, nil, fmt.Errorf("Invalid value %s for configuration isolation.level: String must be one of: read_committed, read_uncommitted", p["isolation.level"])
	}
	start, err := resetStart(p["auto.offset.reset"], committed, time.Now())
	if err != nil {
		return nil, nil, err
	}
	add(kgo.ConsumeResetOffset(start.Offset))
	if strings.ToLower(p["allow.auto.create.topics"]) != "false" {
		add(kgo.AllowAutoTopicCreation())
	}
	if id := p["client.rack"]; id != "" && len(id) <= rackMost { // Otherwise any replica serves.
		add(kgo.Rack(id))
	}
	group := p["group.id"]
	auto := group != "" && !strings.EqualFold(p["enable.auto.commit"], "false")
	inGroup := func(option func(time.Duration) kgo.GroupOpt, least time.Duration) func(int64) {
		return func(v int64) {
			if group != "" {
				add(option(millisBetween(v, least, anyInt*time.Millisecond)))
			}
		}
	}
	every := 5 * time.Second
	err = p.apply([]setting{
		{"fetch.max.wait.ms", 0, anyInt, func(v int64) { add(kgo.FetchMaxWait(millisBetween(v, fetchWaitLeast, anyInt*time.Millisecond))) }},
		{"fetch.min.bytes", 0, anyInt, func(v int64) { add(kgo.FetchMinBytes(int32(v))) }},
		{"fetch.max.bytes", 0, anyInt, func(v int64) { add(kgo.FetchMaxBytes(int32(min(max(v, 1), fetchMost)))) }},
		{"max.partition.fetch.bytes", 0, anyInt, func(v int64) { add(kgo.FetchMaxPartitionBytes(int32(max(v, 1)))) }},
		{"session.timeout.ms", math.MinInt32, anyInt, inGroup(kgo.SessionTimeout, timeoutLeast)},
		{"heartbeat.interval.ms", math.MinInt32, anyInt, inGroup(kgo.HeartbeatInterval, time.Millisecond)},
		{"auto.commit.interval.ms", 0, anyInt, func(v int64) { every = time.Duration(v) * time.Millisecond }},
	})
	if err != nil {
		return nil, nil, err
	}
	if group == "" {
		return opts, nil, nil
	}
	protocol, err := p.groupProtocol()
	if err != nil {
		return nil, nil, err
	}
	add(append(protocol, kgo.ConsumerGroup(group))...)
	if id := p["group.instance.id"]; id != "" {
		add(kgo.InstanceID(id))
	}
	if !auto {
		add(kgo.DisableAutoCommit())
		return opts, nil, nil
	}
	positions := NewPositions(start, every)
	add(positions.Options()...)
	return opts, positions, nil
}

// resetStart reads auto.offset.reset.
func resetStart(reset string, committed bool, now time.Time) (Start, error) {
	switch {
	case reset == "earliest":
		return AtStart(), nil
	case reset == "latest", reset == "":
		return AtEnd(committed), nil
	case reset == "none":
		return Start{Offset: kgo.NoResetOffset()}, nil
	case strings.HasPrefix(reset, "by_duration:"):
		d, err := span.ParseISO(strings.TrimPrefix(reset, "by_duration:"))
		if err != nil {
			return Start{}, fmt.Errorf("Invalid value %s for configuration auto.offset.reset: %w", reset, err)
		}
		return Since(now.Add(-d)), nil
	}
	return Start{}, fmt.Errorf("Invalid value %s for configuration auto.offset.reset: it must be earliest, latest, none or by_duration:<ISO 8601>", reset)
}

// groupProtocol reads group.protocol, and the assignor for it.
//
// Differs from Kafka: without group.remote.assignor the client asks for uniform, not for the
// broker's default, because franz-go always names one.
func (p Properties) groupProtocol() ([]kgo.Opt, error) {
	switch strings.ToLower(p["group.protocol"]) {
	case "", "classic":
		how, err := balancers(p["partition.assignment.strategy"])
		return []kgo.Opt{kgo.Balancers(how...)}, err
	case "consumer":
		switch p["group.remote.assignor"] {
		case "", "uniform":
			return []kgo.Opt{kgo.ServerSideBalancer(), kgo.Balancers(kgo.CooperativeStickyBalancer())}, nil
		case "range":
			return []kgo.Opt{kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer())}, nil
		}
		return nil, fmt.Errorf("Invalid value %s for configuration group.remote.assignor: it must be uniform or range", p["group.remote.assignor"])
	}
	return nil, fmt.Errorf("Invalid value %s for configuration group.protocol: it must be classic or consumer", p["group.protocol"])
}

// balancers maps Java's assignor classes; the default list is Java's.
func balancers(classes string) ([]kgo.GroupBalancer, error) {
	if classes == "" {
		return []kgo.GroupBalancer{kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()}, nil
	}
	var out []kgo.GroupBalancer
	for _, c := range strings.Split(classes, ",") {
		c = strings.TrimSpace(c)
		switch {
		case strings.HasSuffix(c, "CooperativeStickyAssignor"):
			out = append(out, kgo.CooperativeStickyBalancer())
		case strings.HasSuffix(c, "StickyAssignor"):
			out = append(out, kgo.StickyBalancer())
		case strings.HasSuffix(c, "RoundRobinAssignor"):
			out = append(out, kgo.RoundRobinBalancer())
		case strings.HasSuffix(c, "RangeAssignor"):
			out = append(out, kgo.RangeBalancer())
		default:
			return nil, fmt.Errorf("Invalid value %s for configuration partition.assignment.strategy: Class %s could not be found.", classes, c)
		}
	}
	return out, nil
}
