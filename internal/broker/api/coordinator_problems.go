// SPDX-License-Identifier: Apache-2.0

package api

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
)

// tagLoadProblems is a tagged field of ListGroups and ListTransactions. A request with it gets the
// problems of the broker's coordinators instead of a list: the response has a JSON array of
// CoordinatorProblem in the same tag. Kafka's brokers ignore the tag and return the list.
const tagLoadProblems = 10000

// CoordinatorProblem is a partition of an internal topic that its coordinator could not load, or
// not completely.
type CoordinatorProblem struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Failing is the error of the last attempt to load the partition. It is tried again.
	Failing string `json:"failing,omitempty"`
	// Lost are the first ranges of offsets that could not be read; Losses is the number of all.
	Lost   []LostOffsets `json:"lost,omitempty"`
	Losses int           `json:"losses,omitempty"`
}

// LostOffsets are the offsets [From, Next).
type LostOffsets struct {
	From   int64  `json:"from"`
	Next   int64  `json:"next"`
	Reason string `json:"reason"`
}

// coordinatorProblems converts the problems that a coordinator reports for a topic.
func coordinatorProblems(topic string, ts []coord.LoadProblem) []CoordinatorProblem {
	out := make([]CoordinatorProblem, 0, len(ts))
	for _, t := range ts {
		c := CoordinatorProblem{Topic: topic, Partition: t.Partition, Losses: t.Losses}
		if t.Failing != nil {
			c.Failing = t.Failing.Error()
		}
		for _, l := range t.Lost {
			c.Lost = append(c.Lost, LostOffsets{l.From, l.Next, l.Cause.Error()})
		}
		out = append(out, c)
	}
	return out
}

// reportLoadProblems adds the problems to a response if the request asks for them, and tells whether it
// does.
func reportLoadProblems(asked, answer *kmsg.Tags, topic string, problems func() []coord.LoadProblem, more ...CoordinatorProblem) bool {
	if !hasTag(asked, tagLoadProblems) {
		return false
	}
	b, err := json.Marshal(append(coordinatorProblems(topic, problems()), more...))
	if err != nil {
		panic("broken invariant: strings and numbers that are no JSON: " + err.Error())
	}
	answer.Set(tagLoadProblems, b)
	return true
}

func hasTag(tags *kmsg.Tags, wanted uint32) (has bool) {
	tags.Each(func(tag uint32, _ []byte) { has = has || tag == wanted })
	return has
}
