// SPDX-License-Identifier: Apache-2.0

// Command sarama drives IBM/sarama through the verbs of interop/README.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/IBM/sarama"

	. "gregor/interop/goclients/verbs"
)

func main() {
	Run(map[string]func(Args){"produce": produce, "batches": batches, "consume": consume, "group": group, "admin": admin, "faults": faults})
}

func config(a Args) *sarama.Config {
	c := sarama.NewConfig()
	c.ClientID = "sarama-interop"
	c.Version = sarama.MaxVersion
	c.Producer.Return.Successes = true
	c.Producer.MaxMessageBytes = 2 << 20
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	c.Consumer.Group.Session.Timeout = 6 * time.Second
	c.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond
	login(a, c)
	tune(a, c)
	return c
}

// tune takes the settings under the names that Java's client has for them.
func tune(a Args, c *sarama.Config) {
	c.Consumer.Fetch.Min = int32(a.Num("fetch.min.bytes", int(c.Consumer.Fetch.Min)))
	c.Consumer.Fetch.Default = int32(a.Num("max.partition.fetch.bytes", int(c.Consumer.Fetch.Default)))
	c.Consumer.MaxWaitTime = a.Millis("fetch.max.wait.ms", c.Consumer.MaxWaitTime)
	if a["isolation"] == "read_committed" {
		c.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	c.RackID = a["client.rack"]
	c.Producer.Flush.Frequency = a.Millis("linger.ms", c.Producer.Flush.Frequency)
}

var codecs = map[string]sarama.CompressionCodec{"none": sarama.CompressionNone, "gzip": sarama.CompressionGZIP,
	"snappy": sarama.CompressionSnappy, "lz4": sarama.CompressionLZ4, "zstd": sarama.CompressionZSTD}

func produce(a Args) {
	c := config(a)
	c.Producer.RequiredAcks = sarama.WaitForAll
	if a.Str("acks", "all") == "1" {
		c.Producer.RequiredAcks = sarama.WaitForLocal
	}
	c.Producer.Compression = codecs[a.Str("codec", "none")]
	if a.Yes("idempotent") {
		c.Producer.Idempotent = true
		c.Net.MaxOpenRequests = 1
	}
	p, err := sarama.NewAsyncProducer(a.Seeds(), c)
	Must(err)
	n := a.Num("n", 1)
	go func() {
		for i := a.Num("start", 0); i < a.Num("start", 0)+n; i++ {
			m := &sarama.ProducerMessage{Topic: a["topic"], Value: sarama.ByteEncoder(Payload(i, a.Num("size", 100))), Metadata: i}
			if k := Key(a, i); k != nil {
				m.Key = sarama.ByteEncoder(k)
			}
			if a.Yes("headers") {
				m.Headers = []sarama.RecordHeader{{Key: fmt.Appendf(nil, "h-%d", i), Value: fmt.Appendf(nil, "v-%d", i)}}
			}
			p.Input() <- m
		}
	}()
	for range n {
		select {
		case m := <-p.Successes():
			Out(map[string]any{"i": m.Metadata, "p": m.Partition, "o": m.Offset})
		case e := <-p.Errors():
			Must(e)
		}
	}
	Must(p.Close())
}

func show(m *sarama.ConsumerMessage) {
	h := ""
	for _, x := range m.Headers {
		h += string(x.Key) + "=" + string(x.Value) + ";"
	}
	Record(int(m.Partition), m.Offset, m.Key, m.Value, h)
}

func consume(a Args) {
	cl, err := sarama.NewClient(a.Seeds(), config(a))
	Must(err)
	c, err := sarama.NewConsumerFromClient(cl)
	Must(err)
	ps, err := c.Partitions(a["topic"])
	Must(err)
	msgs := make(chan *sarama.ConsumerMessage)
	for _, p := range ps {
		from, ms := a.At()
		at := sarama.OffsetOldest
		switch from {
		case "end":
			at, err = cl.GetOffset(a["topic"], p, sarama.OffsetNewest)
		case "time":
			at, err = cl.GetOffset(a["topic"], p, ms)
			if at < 0 {
				at = sarama.OffsetNewest
			}
		}
		Must(err)
		pc, err := c.ConsumePartition(a["topic"], p, at)
		for late := time.Now().Add(a.Timeout()); errors.Is(err, sarama.ErrNotLeaderForPartition) && time.Now().Before(late); {
			// The library asks once more, maybe a broker that has not heard either.
			pc, err = c.ConsumePartition(a["topic"], p, at)
		}
		Must(err)
		go func() {
			for m := range pc.Messages() {
				msgs <- m
			}
		}()
	}
	Out(map[string]any{"ready": true})
	late := time.After(a.Timeout())
	for got := range a.Num("n", 1) {
		select {
		case m := <-msgs:
			show(m)
		case <-late:
			Must(fmt.Errorf("got %d of %d", got, a.Num("n", 1)))
		}
	}
}

type member struct{ topic string }

func (m member) Setup(s sarama.ConsumerGroupSession) error {
	ps := s.Claims()[m.topic]
	if ps == nil {
		ps = []int32{}
	}
	Out(map[string]any{"assigned": ps})
	return nil
}

func (m member) Cleanup(sarama.ConsumerGroupSession) error {
	Out(map[string]any{"assigned": []int32{}})
	return nil
}

// ConsumeClaim commits when what was fetched is used up. A commit goes over the
// connection that fetches go over and waits behind the one under way, so that
// a commit for each record would read two records a second.
func (m member) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	for {
		select {
		case msg, ok := <-c.Messages():
			if !ok {
				return nil
			}
			show(msg)
			s.MarkMessage(msg, "")
			if len(c.Messages()) == 0 {
				s.Commit()
			}
		case <-s.Context().Done():
			return nil
		}
	}
}

func group(a Args) {
	c := config(a)
	c.Consumer.Offsets.AutoCommit.Enable = false
	c.Consumer.MaxWaitTime = 100 * time.Millisecond
	g, err := sarama.NewConsumerGroup(a.Seeds(), a["group"], c)
	Must(err)
	ctx, cancel := context.WithCancel(context.Background())
	go func() { <-Stopped(); cancel() }()
	for ctx.Err() == nil {
		err := g.Consume(ctx, []string{a["topic"]}, member{a["topic"]})
		switch {
		case isConnectionError(err): // Sarama leaves it to the program to join again when the coordinator restarts.
			time.Sleep(100 * time.Millisecond)
		case !errors.Is(err, sarama.ErrClosedConsumerGroup):
			Must(err)
		}
	}
	Must(g.Close())
}

func isConnectionError(err error) bool {
	var failed *net.OpError
	return errors.Is(err, io.EOF) || errors.As(err, &failed)
}
