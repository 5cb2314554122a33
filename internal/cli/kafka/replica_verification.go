// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/protocol/batch"
)

// debugConsumer is the replica id of a client that may read from any replica up to
// its log end, as this tool must.
const debugConsumer = -2

// verifier compares what all replicas of partitions hold, batch by batch, up
// to the high watermark.
//
// A round asks every broker at once and then compares; nothing is kept but the
// offset up to which each partition agrees. Invariant: that offset only grows,
// and only when every replica of the partition gave the same batch there.
type verifier struct {
	env       *Env
	cl        *kgo.Client
	fetchSize int32
	wait      time.Duration

	ids      map[string][16]byte
	byBroker map[int32][]client.TopicPartition
	replicas map[client.TopicPartition]int
	at       map[client.TopicPartition]int64
	order    []client.TopicPartition
}

// fetched is what one replica gave: whole batches, and its high watermark.
type fetched struct {
	batches []byte
	hw      int64
}

func runReplicaVerification(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Validate that all replicas for a set of topics have the same data.")
	server := o.Text("broker-list", "hostname:port,...,hostname:port", "REQUIRED: host:port of a broker, or several with commas between.")
	fetchSize := o.Integer("fetch-size", "bytes", "How much one request asks of a partition.").Default("1048576")
	maxWait := o.Integer("max-wait-ms", "ms", "How long a request may wait for records.").Default("1000")
	include := o.Text("topics-include", "Java regex (String)", "Only topics whose names match.").Default(".*")
	at := o.Long("time", "timestamp/-1(latest)/-2(earliest)", "Where to begin: a time, -1 for the end, -2 for the start.").Default("-1")
	interval := o.Long("report-interval-ms", "ms", "How often to report.").Default("30000")

	if err := o.StartTersely(e.Out, args, server); err != nil {
		return err
	}
	filter, err := topicFilter(include.Value())
	if err != nil {
		return java.Failf("%s is an invalid regex", include.Value())
	}

	adm, cl, err := connect(e, "", server.Value())
	if err != nil {
		return err
	}
	defer cl.Close()
	topics, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, "listTopics")))
	}

	v := &verifier{
		env: e, cl: cl, fetchSize: int32(fetchSize.Int()), wait: time.Duration(maxWait.Int()) * time.Millisecond,
		ids: map[string][16]byte{}, byBroker: map[int32][]client.TopicPartition{}, replicas: map[client.TopicPartition]int{},
	}
	for _, t := range topics.Sorted() {
		ok, err := filter.Match(t.Topic)
		if err != nil {
			return java.Failf("%s", err)
		}
		if !ok {
			continue
		}
		v.ids[t.Topic] = t.ID
		for _, p := range t.Partitions.Sorted() {
			tp := client.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			v.order = append(v.order, tp)
			v.replicas[tp] = len(p.Replicas)
			for _, r := range p.Replicas {
				v.byBroker[r] = append(v.byBroker[r], tp)
			}
		}
	}
	v.order = java.PartitionOrder(v.order)
	if len(v.order) == 0 {
		return java.Failf("No topics found. %s if specified, is either filtering out all topics or there is no topic.", include)
	}

	if v.at, err = listAtTime(ctx, cl, v.order, at.Int()); err != nil {
		return java.Failf("%s", java.ExceptionText(err))
	}
	v.sayf("verification process is started")
	return v.run(ctx, time.Duration(interval.Int())*time.Millisecond)
}

// sayf prints a line with the time in front, as log4j writes it.
func (v *verifier) sayf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	v.env.println(strings.Replace(time.Now().Format("2006-01-02 15:04:05.000"), ".", ",", 1) + ": " + text)
}

// run compares, round after round, until ctx ends.
func (v *verifier) run(ctx context.Context, interval time.Duration) error {
	reported := time.Now()
	stopped := func() bool { return ctx.Err() != nil }
	for {
		got, silent := v.round(ctx)
		if stopped() {
			return nil // the way to end it
		}
		worst := client.TopicPartition{}
		lag := int64(-1)
		for _, tp := range v.order {
			if err := v.compare(tp, got[tp]); err != nil {
				return err
			}
			hw := int64(-1)
			for _, f := range got[tp] {
				hw = max(hw, f.hw)
			}
			if hw-v.at[tp] > lag {
				worst, lag = tp, hw-v.at[tp]
			}
		}
		if time.Since(reported) > interval {
			reported = time.Now()
			name := worst.String()
			if lag < 0 {
				name = "null"
			}
			v.sayf("max lag is %d for partition %s at offset %d among %d partitions", lag, name, v.offsetOf(worst, lag), len(v.order))
		}
		if silent {
			_ = wait.Sleep(ctx, v.wait) // A broker is down. The next round notices the end of ctx.
		}
	}
}

func (v *verifier) offsetOf(tp client.TopicPartition, lag int64) int64 {
	if lag < 0 {
		return -1
	}
	return v.at[tp]
}

// round asks every broker for what comes next of its partitions.
func (v *verifier) round(ctx context.Context) (got map[client.TopicPartition]map[int32]fetched, silent bool) {
	var mu sync.Mutex // guards got and silent
	var wg sync.WaitGroup
	got = map[client.TopicPartition]map[int32]fetched{}
	for _, tp := range v.order {
		got[tp] = map[int32]fetched{}
	}
	for _, broker := range slices.Sorted(maps.Keys(v.byBroker)) {
		wg.Go(func() {
			answers, err := v.fetch(ctx, broker)
			mu.Lock()
			defer mu.Unlock()
			silent = silent || err != nil
			for tp, f := range answers {
				got[tp][broker] = f
			}
		})
	}
	wg.Wait()
	return got, silent
}

func (v *verifier) fetch(ctx context.Context, broker int32) (map[client.TopicPartition]fetched, error) {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID = debugConsumer
	req.ReplicaState.ID = debugConsumer
	req.ReplicaState.Epoch = -1
	req.MaxWaitMillis = int32(v.wait / time.Millisecond)
	req.MinBytes = 1
	req.MaxBytes = 1<<31 - 1
	req.SessionEpoch = -1

	for _, tp := range v.byBroker[broker] {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != tp.Topic {
			rt := kmsg.NewFetchRequestTopic()
			rt.Topic, rt.TopicID = tp.Topic, v.ids[tp.Topic]
			req.Topics = append(req.Topics, rt)
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = tp.Partition
		p.FetchOffset = v.at[tp]
		p.PartitionMaxBytes = v.fetchSize
		p.CurrentLeaderEpoch = -1
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, p)
	}

	raw, err := v.cl.Broker(int(broker)).Request(ctx, req)
	if err != nil {
		return nil, err
	}

	names := map[[16]byte]string{}
	for name, id := range v.ids {
		names[id] = name
	}
	out := map[client.TopicPartition]fetched{}
	for _, rt := range raw.(*kmsg.FetchResponse).Topics {
		name := rt.Topic
		if name == "" {
			name = names[rt.TopicID]
		}
		for _, p := range rt.Partitions {
			f := fetched{batches: p.RecordBatches, hw: p.HighWatermark}
			if kerr.ErrorForCode(p.ErrorCode) != nil {
				f = fetched{hw: -1}
			}
			out[client.TopicPartition{Topic: name, Partition: p.Partition}] = f
		}
	}
	return out, nil
}

// compare steps through the batches of all replicas of tp side by side.
func (v *verifier) compare(tp client.TopicPartition, got map[int32]fetched) error {
	if len(got) < v.replicas[tp] {
		return nil
	}
	brokers := java.IDSet(slices.Collect(maps.Keys(got)))
	for {
		var first batch.View
		for _, b := range brokers {
			f := got[b]
			one, rest, err := batch.Next(f.batches)
			if errors.Is(err, batch.ErrIncomplete) {
				return nil
			}
			if err != nil {
				return java.Failf("Error in processing replica %d in partition %s at offset %d", b, tp, v.at[tp])
			}
			if one.LastOffset() >= f.hw {
				return nil
			}
			f.batches = rest
			got[b] = f
			switch {
			case first == nil:
				first = one
			case first.LastOffset() != one.LastOffset():
				v.sayf("partition %s: replica %d's offset %d doesn't match replica %d's offset %d",
					tp, brokers[0], first.LastOffset(), b, one.LastOffset())
				return &java.Exit{Status: 1}
			case first.CRC() != one.CRC():
				v.sayf("partition %s has unmatched checksum at offset %d; replica %d's checksum %d; replica %d's checksum %d",
					tp, one.LastOffset(), brokers[0], first.CRC(), b, one.CRC())
			}
		}
		if first == nil {
			return nil
		}
		v.at[tp] = first.NextOffset()
	}
}
