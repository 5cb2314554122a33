// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/balance"
	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
	"gregor/internal/config"
)

// This file has what gregor cluster status says about moves under way: their progress, and their throttles.

// moveStatus is a partition that is being reassigned.
type moveStatus struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	From      []int32 `json:"from"`
	To        []int32 `json:"to"`
	// Bytes is the size of all new replicas when they are complete, or -1 if the leader has not told it. Copied is what they have.
	Bytes  int64 `json:"bytes"`
	Copied int64 `json:"copied_bytes"`
	// Throttle is in bytes a second. It is noThrottle or unknownThrottle otherwise.
	Throttle int64 `json:"throttle"`
}

const (
	noThrottle      = 0
	unknownThrottle = -1
)

// The settings of the automatic balancing.
const (
	autoBalanceSetting = "gregor.balance.enable"
	autoBalanceRate    = "gregor.balance.bytes.per.second"
)

// throttleLists are the settings of a topic that name its throttled replicas.
type throttleLists struct{ leaders, followers string }

// fetchThrottles reads the lists of the topics that have replicas out of sync. Those that the user may not read stay unknown.
func (v *clusterView) fetchThrottles(ctx context.Context, adm *kadm.Client) {
	topics := map[string]bool{}
	for _, p := range v.Partitions {
		if len(p.ISR) < len(p.Replicas) {
			topics[p.Topic] = true
		}
	}
	if len(topics) == 0 {
		return
	}

	described, _ := adm.DescribeTopicConfigs(ctx, slices.Sorted(maps.Keys(topics))...)
	v.throttles = map[string]throttleLists{}
	for _, topic := range described {
		if topic.Err != nil {
			continue
		}
		var lists throttleLists
		for _, s := range topic.Configs {
			switch s.Key {
			case balance.LeaderReplicas:
				lists.leaders = s.MaybeValue()
			case balance.FollowerReplicas:
				lists.followers = s.MaybeValue()
			}
		}
		v.throttles[topic.Name] = lists
	}
}

// throttleOf returns the lowest rate that limits how fast a replica catches up. A replica that a move adds is likely to have a
// throttle, so its rate is unknown if the settings cannot be read.
func (v *clusterView) throttleOf(p partitionView, replica int32) int64 {
	adding := slices.Contains(v.Moving[p.TopicPartition].AddingReplicas, replica)
	lists, known := v.throttles[p.Topic]
	if !known && adding {
		return unknownThrottle
	}

	var rates []int64
	if config.ListsReplica(lists.leaders, p.Partition, p.Leader) {
		rates = append(rates, v.rate(p.Leader, balance.LeaderRate))
	}
	if config.ListsReplica(lists.followers, p.Partition, replica) {
		rates = append(rates, v.rate(replica, balance.FollowerRate))
	}
	if adding && v.isSet(replica, autoBalanceSetting) {
		rates = append(rates, v.rate(replica, autoBalanceRate))
	}
	return lowestThrottle(rates)
}

// lowestThrottle prefers a rate to an unknown one, and that to none.
func lowestThrottle(rates []int64) int64 {
	lowest := int64(noThrottle)
	for _, rate := range rates {
		if lowest == noThrottle || (rate > 0 && (lowest == unknownThrottle || rate < lowest)) {
			lowest = rate
		}
	}
	return lowest
}

// rate returns a broker's throttle. Some releases of Kafka describe a rate that is set without its value.
func (v *clusterView) rate(broker int32, setting string) int64 {
	settings, described := v.settings[broker]
	value, set := settings[setting]
	if !described || (set && value == nil) {
		return unknownThrottle
	}

	n, isNumber := config.Integer(command.Deref(value))
	if !isNumber || n == config.Unthrottled {
		return noThrottle
	}
	return max(n, 1)
}

func (v *clusterView) moveStatuses() []moveStatus {
	moves := []moveStatus{}
	for _, p := range v.Partitions {
		m, moving := v.Moving[p.TopicPartition]
		if !moving {
			continue
		}

		s := moveStatus{Topic: p.Topic, Partition: p.Partition, From: reassign.Origin(m), To: reassign.Target(m)}
		logs := v.logs[p.TopicPartition]
		lead, sized := logs[p.Leader]
		var rates []int64
		for _, replica := range m.AddingReplicas {
			s.Bytes += lead.bytes
			if slices.Contains(p.ISR, replica) {
				s.Copied += lead.bytes
				continue
			}
			s.Copied += min(logs[replica].bytes, lead.bytes)
			rates = append(rates, v.throttleOf(p, replica))
		}
		s.Throttle = lowestThrottle(rates)
		if !sized {
			s.Bytes = -1
		}
		moves = append(moves, s)
	}
	return moves
}

func (s moveStatus) progressText() string {
	switch {
	case s.Bytes < 0:
		return "unknown"
	case s.Bytes == 0:
		return "nothing to copy"
	}
	return fmt.Sprintf("%s of %s (%d%%)", bytesize.Text(s.Copied), bytesize.Text(s.Bytes), s.Copied*100/s.Bytes)
}

func throttleText(rate int64) string {
	switch rate {
	case noThrottle:
		return "none"
	case unknownThrottle:
		return "unknown"
	}
	return bytesize.Text(rate) + "/s"
}

func printMoves(c *command.Connection, moves []moveStatus) error {
	if len(moves) == 0 {
		return nil
	}

	var rows [][]any
	for _, s := range moves[:min(len(moves), maxListed)] {
		rows = append(rows, []any{
			client.TopicPartition{Topic: s.Topic, Partition: s.Partition}.String(),
			command.JoinIDs(s.From), command.JoinIDs(s.To), s.progressText(), throttleText(s.Throttle),
		})
	}
	fmt.Fprintln(c.Env.Out)
	err := c.PrintTable(nil, []string{"moving", "from", "to", "copied", "throttle"}, rows)
	if len(moves) > maxListed {
		fmt.Fprintf(c.Env.Out, "... and %d more (--json shows all)\n", len(moves)-maxListed)
	}
	return err
}
