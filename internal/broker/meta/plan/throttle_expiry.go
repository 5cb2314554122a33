// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"time"

	"gregor/internal/balance"
	"gregor/internal/broker/meta"
)

// ThrottleGrace is how long a temporary throttle stays without a move. A command sets the throttle before it begins the moves.
const ThrottleGrace = 15 * time.Second

// ThrottleExpiry finds the temporary throttles that a command has left behind. The zero value is ready, and a new one only
// begins the grace period again.
type ThrottleExpiry struct {
	// idle has the temporary throttles that had no move at the last call, by topic.
	idle map[string]idleThrottle
}

type idleThrottle struct {
	list  string
	since time.Time
}

// Due returns the settings to remove now.
func (e *ThrottleExpiry) Due(img *meta.Image, now time.Time) (removals []meta.ConfigRecord) {
	var all []balance.Throttle
	idle := map[string]idleThrottle{}
	for topic, settings := range img.ConfigsOf(meta.TopicResource) {
		list, _ := settings.Get(balance.FollowerReplicas)
		leaders, _ := settings.Get(balance.LeaderReplicas)
		if (list == "" && leaders == "") || img.Topic(topic) == nil {
			continue
		}

		t := balance.Throttle{Topic: topic, Temporary: balance.IsTemporary(list), InUse: hasReassignment(img.Topic(topic))}
		if t.Temporary && !t.InUse {
			seen := e.idle[topic]
			if seen.list != list {
				seen = idleThrottle{list: list, since: now}
			}
			idle[topic] = seen
			t.InUse = now.Sub(seen.since) < ThrottleGrace
		}
		all = append(all, t)
	}
	e.idle = idle

	topics, withRates := balance.FinishedThrottles(all)
	if withRates {
		for b := range img.Brokers() {
			removals = append(removals, unsetTemporaryRates(img, brokerResource(b.ID))...)
		}
	}
	for _, name := range topics {
		topic := meta.Resource{Type: meta.TopicResource, Name: name}
		removals = append(removals, unset(img, topic, balance.LeaderReplicas, balance.FollowerReplicas)...)
	}
	return removals
}

// unsetTemporaryRates leaves the rates that an operator has set.
func unsetTemporaryRates(img *meta.Image, broker meta.Resource) (removals []meta.ConfigRecord) {
	for _, key := range []string{balance.LeaderRate, balance.FollowerRate} {
		if value, _ := img.Settings(broker.Type, broker.Name).Get(key); balance.IsTemporaryRate(value) {
			removals = append(removals, meta.ConfigRecord{Resource: broker, Key: key})
		}
	}
	return removals
}

func hasReassignment(t *meta.Topic) bool {
	for _, p := range t.Partitions() {
		if isReassigning(p) {
			return true
		}
	}
	return false
}

func brokerResource(id int32) meta.Resource {
	return meta.Resource{Type: meta.BrokerResource, Name: itoa(id)}
}

// unset returns the records that remove those of the keys that are set.
func unset(img *meta.Image, r meta.Resource, keys ...string) (removals []meta.ConfigRecord) {
	for _, key := range keys {
		if _, isSet := img.Settings(r.Type, r.Name).Get(key); isSet {
			removals = append(removals, meta.ConfigRecord{Resource: r, Key: key})
		}
	}
	return removals
}
