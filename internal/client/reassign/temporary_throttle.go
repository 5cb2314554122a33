// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/balance"
	"gregor/internal/client"
)

// A temporary throttle is set on the topics first, and removed from them last. So the rates of brokers never exist without
// the balance.TemporaryMark, by which the controller or a later run finds them.

// SetTemporaryThrottle is SetThrottle for a throttle that ends with the moves. It leaves out the brokers that are not in service.
func SetTemporaryThrottle(ctx context.Context, send client.Send, moves map[client.TopicPartition]Move, rate int64) error {
	brokers, err := readBrokers(ctx, send)
	if err != nil {
		return err
	}

	if err := setThrottledReplicas(ctx, send, moves, true); err != nil {
		return err
	}
	return setRates(ctx, send, moves, brokers.up, balance.TemporaryRate(rate))
}

// throttleBatch keeps other moves of the batch's topics throttled.
func (r *Runner) throttleBatch(ctx context.Context, to, from map[client.TopicPartition][]int32) error {
	underWay, err := List(ctx, r.Client.Request, nil)
	if err != nil {
		return err
	}

	topics := client.TopicsOf(client.SortedPartitions(to))
	maps.DeleteFunc(underWay, func(p client.TopicPartition, _ Ongoing) bool { return !slices.Contains(topics, p.Topic) })
	r.throttled = append(r.throttled, topics...)
	moves := ProposedMoves(underWay, to, from)
	r.rated = append(r.rated, BrokersOf(moves)...)
	return SetTemporaryThrottle(ctx, r.Client.Request, moves, r.Rate)
}

// changeTemporaryRate leaves the rates alone unless a move has a temporary throttle.
func (r *Runner) changeTemporaryRate(ctx context.Context, moving map[client.TopicPartition]Ongoing) error {
	lists, err := readThrottles(ctx, r.Client.Request, client.TopicsOf(client.SortedPartitions(moving)))
	if err != nil {
		return err
	}
	brokers, err := readBrokers(ctx, r.Client.Request)
	if err != nil {
		return err
	}

	moves := ProposedMoves(moving, nil, nil)
	maps.DeleteFunc(moves, func(p client.TopicPartition, _ Move) bool { return !balance.IsTemporary(lists[p.Topic]) })
	return setRates(ctx, r.Client.Request, moves, brokers.up, balance.TemporaryRate(cmp.Or(r.Rate, math.MaxInt64)))
}

// removeFinishedThrottles removes the temporary throttles of all topics without moves.
func (r *Runner) removeFinishedThrottles(ctx context.Context) error {
	send := r.Client.Request
	s, err := readState(ctx, send, nil)
	if err != nil {
		return err
	}
	existing := client.TopicsOf(client.SortedPartitions(s.partitions))
	lists, err := readThrottles(ctx, send, existing)
	if err != nil {
		return err
	}

	var all []balance.Throttle
	inUse := client.TopicsOf(client.SortedPartitions(s.moving))
	for _, topic := range existing {
		temporary := balance.IsTemporary(lists[topic]) || slices.Contains(r.throttled, topic)
		if temporary || lists[topic] != "" {
			all = append(all, balance.Throttle{Topic: topic, Temporary: temporary, InUse: slices.Contains(inUse, topic)})
		}
	}
	topics, withRates := balance.FinishedThrottles(all)

	if withRates && len(topics) > 0 {
		// The rate of a broker that took part in no move is an operator's.
		rated := slices.Clone(r.rated)
		for _, topic := range topics {
			rated = append(rated, balance.ListedBrokers(lists[topic])...)
		}
		var rates []setting
		for _, b := range s.brokers.up {
			if slices.Contains(rated, b) {
				rates = append(rates, brokerSetting(b, leaderRate, nil), brokerSetting(b, followerRate, nil))
			}
		}
		if err := change(ctx, send, rates); err != nil {
			return err
		}
		// Only the controller can remove the rates of a broker that is down. Without rates the lists have no effect meanwhile.
		if len(s.brokers.down) > 0 {
			return nil
		}
	}
	return Unthrottle(ctx, send, nil, topics)
}

// readThrottles returns both lists of throttled replicas as one, by topic. It lacks the topics whose settings the user may not read.
func readThrottles(ctx context.Context, send client.Send, topics []string) (map[string]string, error) {
	lists := map[string]string{}
	if len(topics) == 0 {
		return lists, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{leaderReplicas, followerReplicas},
		})
	}

	raw, err := send(ctx, req)
	if err != nil {
		return nil, client.RequestError(err, "describeConfigs")
	}
	for _, resource := range raw.(*kmsg.DescribeConfigsResponse).Resources {
		for _, c := range resource.Configs {
			if (c.Name == leaderReplicas || c.Name == followerReplicas) && c.Value != nil {
				lists[resource.ResourceName] = strings.Trim(lists[resource.ResourceName]+","+*c.Value, ",")
			}
		}
	}
	return lists, nil
}
