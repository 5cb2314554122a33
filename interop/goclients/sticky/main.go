// SPDX-License-Identifier: Apache-2.0

// Command sticky is a member of a group with Sarama's sticky assignor. It locks its partitions, and reads nothing.
package main

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	. "gregor/interop/goclients/verbs"
)

func main() { Run(map[string]func(Args){"group": group}) }

type owner struct{ args Args }

func (o owner) Setup(s sarama.ConsumerGroupSession) error {
	partitions := append([]int32{}, s.Claims()[o.args["topic"]]...)
	o.args.Lock(partitions)
	Out(map[string]any{"assigned": partitions})
	return nil
}

func (o owner) ConsumeClaim(s sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim) error {
	<-s.Context().Done()
	return nil
}

func (o owner) Cleanup(s sarama.ConsumerGroupSession) error {
	Out(map[string]any{"assigned": []int32{}})
	o.args.Unlock(s.Claims()[o.args["topic"]])
	return nil
}

func group(a Args) {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	c.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	c.Consumer.Group.Session.Timeout = time.Duration(a.Num("session", 6000)) * time.Millisecond
	c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{sarama.NewBalanceStrategySticky()}
	g, err := sarama.NewConsumerGroup(a.Seeds(), a["group"], c)
	Must(err)

	ctx, cancel := context.WithCancel(context.Background())
	go func() { <-Stopped(); cancel() }()
	for ctx.Err() == nil {
		err := g.Consume(ctx, []string{a["topic"]}, owner{a})
		if ctx.Err() == nil {
			Must(err)
		}
	}
	Must(g.Close())
}
