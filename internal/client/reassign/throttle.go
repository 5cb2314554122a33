// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/balance"
	"gregor/internal/client"
)

// The settings that slow reassignments down: rates of brokers, and which
// replicas of a topic they hold for.
const (
	leaderRate       = balance.LeaderRate
	followerRate     = balance.FollowerRate
	dirRate          = "replica.alter.log.dirs.io.max.bytes.per.second"
	leaderReplicas   = balance.LeaderReplicas
	followerReplicas = balance.FollowerReplicas
)

// Move names the brokers that send a partition and those that receive it.
type Move struct{ Sources, Destinations []int32 }

// ProposedMoves joins the reassignments under way with those that are asked for.
func ProposedMoves(
	underWay map[client.TopicPartition]Ongoing, targets, current map[client.TopicPartition][]int32,
) map[client.TopicPartition]Move {
	moves := map[client.TopicPartition]Move{}
	for tp, m := range underWay {
		moves[tp] = Move{without(m.Replicas, m.AddingReplicas), m.AddingReplicas}
	}
	for tp, target := range targets {
		m, ok := moves[tp]
		if !ok {
			m.Sources = current[tp]
		}
		m.Destinations = without(target, m.Sources)
		moves[tp] = m
	}
	return moves
}

// throttledReplicas is the value of the topics' settings: for each topic, the
// partition:broker pairs of one side of its moves.
func throttledReplicas(moves map[client.TopicPartition]Move, side func(Move) []int32) map[string]string {
	words := map[string][]string{}
	for tp, m := range moves {
		pairs := words[tp.Topic] // A topic without pairs gets an entry too, which empties its setting.
		for _, r := range side(m) {
			pairs = append(pairs, fmt.Sprintf("%d:%d", tp.Partition, r))
		}
		words[tp.Topic] = pairs
	}
	out := map[string]string{}
	for topic, w := range words {
		slices.Sort(w)
		out[topic] = strings.Join(slices.Compact(w), ",")
	}
	return out
}

// SetThrottle slows what moves between brokers down to a rate, until Unthrottle. It leaves out the brokers that are absent.
func SetThrottle(ctx context.Context, send client.Send, moves map[client.TopicPartition]Move, rate int64, absent ...int32) error {
	if err := setThrottledReplicas(ctx, send, moves, false); err != nil {
		return err
	}
	return setRates(ctx, send, moves, without(BrokersOf(moves), absent), strconv.FormatInt(rate, 10))
}

// BrokersOf returns the brokers that take part in moves, in order.
func BrokersOf(moves map[client.TopicPartition]Move) (ids []int32) {
	for _, m := range moves {
		ids = append(ids, m.Sources...)
		ids = append(ids, m.Destinations...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func setThrottledReplicas(ctx context.Context, send client.Send, moves map[client.TopicPartition]Move, temporary bool) error {
	leaders := throttledReplicas(moves, func(m Move) []int32 { return m.Sources })
	followers := throttledReplicas(moves, func(m Move) []int32 { return m.Destinations })
	var ops []setting
	for _, topic := range slices.Sorted(maps.Keys(leaders)) {
		list := followers[topic]
		if temporary {
			list = strings.TrimPrefix(list+","+balance.TemporaryMark, ",")
		}
		ops = append(ops, topicSetting(topic, leaderReplicas, new(leaders[topic])), topicSetting(topic, followerReplicas, &list))
	}
	return change(ctx, send, ops)
}

// setRates sets the rates of those brokers of the moves that are up. A broker's setting is sent to that broker.
func setRates(ctx context.Context, send client.Send, moves map[client.TopicPartition]Move, up []int32, value string) error {
	var ops []setting
	for _, b := range BrokersOf(moves) {
		if slices.Contains(up, b) {
			ops = append(ops, brokerSetting(b, leaderRate, &value), brokerSetting(b, followerRate, &value))
		}
	}
	return change(ctx, send, ops)
}

// SetDirThrottle slows moves between directories of brokers down to a rate.
func SetDirThrottle(ctx context.Context, send client.Send, replicas []Replica, rate int64) error {
	value := strconv.FormatInt(rate, 10)
	var ops []setting
	var seen []int32
	for _, r := range replicas {
		if !slices.Contains(seen, r.Broker) {
			seen = append(seen, r.Broker)
			ops = append(ops, brokerSetting(r.Broker, dirRate, &value))
		}
	}
	return change(ctx, send, ops)
}

// Unthrottle removes every throttle from brokers and topics.
func Unthrottle(ctx context.Context, send client.Send, brokers []int32, topics []string) error {
	var ops []setting
	for _, b := range brokers {
		for _, k := range []string{leaderRate, followerRate, dirRate} {
			ops = append(ops, brokerSetting(b, k, nil))
		}
	}
	for _, topic := range topics {
		for _, k := range []string{leaderReplicas, followerReplicas} {
			ops = append(ops, topicSetting(topic, k, nil))
		}
	}
	return change(ctx, send, ops)
}

// setting sets one key of a resource, or takes it away where value is nil.
type setting struct {
	kind  kmsg.ConfigResourceType
	name  string
	key   string
	value *string
}

func topicSetting(topic, key string, value *string) setting {
	return setting{kind: kmsg.ConfigResourceTypeTopic, name: topic, key: key, value: value}
}

func brokerSetting(broker int32, key string, value *string) setting {
	return setting{kind: kmsg.ConfigResourceTypeBroker, name: strconv.Itoa(int(broker)), key: key, value: value}
}

// change sends ops as one request; those of one resource must stand together.
func change(ctx context.Context, send client.Send, ops []setting) error {
	if len(ops) == 0 {
		return nil
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, op := range ops {
		if n := len(req.Resources); n == 0 || req.Resources[n-1].ResourceName != op.name || req.Resources[n-1].ResourceType != op.kind {
			rr := kmsg.NewIncrementalAlterConfigsRequestResource()
			rr.ResourceType, rr.ResourceName = op.kind, op.name
			req.Resources = append(req.Resources, rr)
		}
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Op, c.Value = op.key, kmsg.IncrementalAlterConfigOpSet, op.value
		if op.value == nil {
			c.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		last := &req.Resources[len(req.Resources)-1]
		last.Configs = append(last.Configs, c)
	}
	raw, err := send(ctx, req)
	if err != nil {
		// Style exception: franz-go does not export this error.
		if err.Error() == "unknown broker" {
			// A broker's setting is sent to that broker. Kafka's client waits in vain for it to appear.
			err = &client.Error{Err: kerr.RequestTimedOut, Text: "Timed out waiting for a node assignment. Call: incrementalAlterConfigs"}
		}
		return client.RequestError(err, "incrementalAlterConfigs")
	}
	for _, r := range raw.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := client.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}
