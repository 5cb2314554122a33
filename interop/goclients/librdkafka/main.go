// SPDX-License-Identifier: Apache-2.0

// Command librdkafka drives the librdkafka that confluent-kafka-go contains through the verbs of
// interop/README.md.
package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/confluentinc/confluent-kafka-go/kafka"

	. "gregor/interop/goclients/verbs"
)

func main() {
	Run(map[string]func(Args){"produce": produce, "consume": consume, "group": group})
}

func config(a Args, more kafka.ConfigMap) *kafka.ConfigMap {
	c := kafka.ConfigMap{"bootstrap.servers": strings.Join(a.Seeds(), ","), "client.id": "librdkafka-interop", "message.max.bytes": 2 << 20}
	for k, v := range more {
		c[k] = v
	}
	return &c
}

func produce(a Args) {
	p, err := kafka.NewProducer(config(a, kafka.ConfigMap{"acks": a.Str("acks", "all"), "compression.type": a.Str("codec", "none"),
		"enable.idempotence": a.Yes("idempotent")}))
	Must(err)
	n, topic := a.Num("n", 1), a["topic"]
	go func() {
		for i := a.Num("start", 0); i < a.Num("start", 0)+n; i++ {
			m := &kafka.Message{TopicPartition: kafka.TopicPartition{Topic: &topic, Partition: kafka.PartitionAny}, Key: Key(a, i),
				Value: Payload(i, a.Num("size", 100)), Opaque: i}
			if a.Yes("headers") {
				m.Headers = []kafka.Header{{Key: fmt.Sprintf("h-%d", i), Value: fmt.Appendf(nil, "v-%d", i)}}
			}
			p.ProduceChannel() <- m
		}
	}()
	for got := 0; got < n; {
		switch e := (<-p.Events()).(type) {
		case *kafka.Message:
			Must(e.TopicPartition.Error)
			Out(map[string]any{"i": e.Opaque, "p": e.TopicPartition.Partition, "o": e.TopicPartition.Offset})
			got++
		case kafka.Error:
			if e.IsFatal() {
				Must(e)
			}
		}
	}
	p.Close()
}

func show(m *kafka.Message) {
	h := ""
	for _, x := range m.Headers {
		h += x.Key + "=" + string(x.Value) + ";"
	}
	Record(int(m.TopicPartition.Partition), int64(m.TopicPartition.Offset), m.Key, m.Value, h)
}

func consume(a Args) {
	c, err := kafka.NewConsumer(config(a, kafka.ConfigMap{
		"group.id": "none", "enable.auto.commit": false, "auto.offset.reset": "earliest",
	}))
	Must(err)
	topic := a["topic"]
	m, err := c.GetMetadata(&topic, false, 10_000)
	Must(err)
	var at []kafka.TopicPartition
	from, ms := a.At()
	for _, p := range m.Topics[topic].Partitions {
		first, end, err := c.QueryWatermarkOffsets(topic, p.ID, 10_000)
		Must(err)
		o := kafka.Offset(first)
		switch from {
		case "end":
			o = kafka.Offset(end)
		case "time":
			o = kafka.Offset(ms)
		}
		at = append(at, kafka.TopicPartition{Topic: &topic, Partition: p.ID, Offset: o})
	}
	if from == "time" {
		at, err = c.OffsetsForTimes(at, 10_000)
		Must(err)
	}
	Must(c.Assign(at))
	Out(map[string]any{"ready": true})
	late := time.Now().Add(a.Timeout())
	for got := 0; got < a.Num("n", 1); {
		if time.Now().After(late) {
			Must(fmt.Errorf("got %d of %d", got, a.Num("n", 1)))
		}
		if m := next(c); m != nil {
			show(m)
			got++
		}
	}
	Must(c.Close())
}

// next returns a record, or nil if there is none for a while.
func next(c *kafka.Consumer) *kafka.Message {
	m, err := c.ReadMessage(200 * time.Millisecond)
	var k kafka.Error
	if errors.As(err, &k) && !k.IsFatal() {
		return nil
	}
	Must(err)
	return m
}

func group(a Args) {
	c, err := kafka.NewConsumer(config(a,
		kafka.ConfigMap{"group.id": a["group"], "enable.auto.commit": false, "auto.offset.reset": "earliest",
			"session.timeout.ms": 6000, "heartbeat.interval.ms": 500, "partition.assignment.strategy": "range"}))
	Must(err)
	Must(c.SubscribeTopics([]string{a["topic"]}, func(c *kafka.Consumer, e kafka.Event) error {
		ps := []int32{}
		if given, ok := e.(kafka.AssignedPartitions); ok {
			for _, p := range given.Partitions {
				ps = append(ps, p.Partition)
			}
		}
		slices.Sort(ps)
		Out(map[string]any{"assigned": ps})
		return nil
	}))
	stopped := Stopped()
	for {
		select {
		case <-stopped:
			Must(c.Close())
			return
		default:
		}
		if m := next(c); m != nil {
			show(m)
			_, _ = c.CommitMessage(m) // after a rebalance another member reads it again
		}
	}
}
