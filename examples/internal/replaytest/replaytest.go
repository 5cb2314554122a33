// SPDX-License-Identifier: Apache-2.0

// Package replaytest checks that the topology of an example gives the same results on a replay as it does live.
package replaytest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/await"
	"gregor/streams"
	"gregor/streams/streamstest"
)

const partitions = 3

// Input is records in the order of time.
type Input []*kgo.Record

// Add appends a record with a value in JSON.
func Add[V any](t *testing.T, in *Input, topic string, at time.Time, key string, value V) {
	t.Helper()
	encoded, err := json.Marshal(value)
	check(t, err)
	*in = append(*in, &kgo.Record{Topic: topic, Timestamp: at, Key: []byte(key), Value: encoded})
}

// Outputs says for each output topic what has to be equal.
type Outputs map[string]Comparison

// Comparison is a way to compare the records of a topic.
type Comparison int

// The comparisons.
const (
	EveryRecord  Comparison = iota // the values of each key, in order
	LatestValues                   // the last value of each key, because caches merge the updates of a table
)

// results has the values to compare, by topic and key.
type results map[[2]string]string

func (r results) add(topic string, c Comparison, key, value []byte) {
	place := [2]string{topic, string(key)}
	switch {
	case value == nil: // It deletes a session that a cache may never have emitted.
	case c == LatestValues:
		r[place] = string(value)
	default:
		r[place] += string(value) + "\n"
	}
}

// Compare runs a topology twice with three partitions. In the test driver, each record is processed before the next is
// sent. On a broker, all input is there before the application starts.
func Compare(t *testing.T, topology func() *streams.Topology, in Input, outputs Outputs) {
	t.Helper()
	want, got := live(t, topology(), in, outputs), replay(t, topology(), in, outputs)
	for place, values := range want {
		if got[place] != values {
			t.Fatalf("%q has on a replay\n%s\nand live\n%s", place, got[place], values)
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("a replay gives %d keys, want %d", len(got), len(want))
	}
}

func live(t *testing.T, topology *streams.Topology, in Input, outputs Outputs) results {
	d := streamstest.NewWith(t, topology, streamstest.Config{Partitions: partitions})
	for _, r := range in {
		streamstest.Topic[[]byte, []byte](d, r.Topic).SendAt(r.Timestamp, r.Key, r.Value)
	}

	found := results{}
	for topic, c := range outputs {
		records := streamstest.Topic[[]byte, []byte](d, topic).Read()
		if len(records) == 0 {
			t.Fatalf("the input gives no results in %s", topic)
		}
		for _, r := range records {
			found.add(topic, c, r.Key, r.Value)
		}
	}
	return found
}

func replay(t *testing.T, topology *streams.Topology, in Input, outputs Outputs) results {
	b := brokertest.Start(t, brokertest.Log(io.Discard), brokertest.Override(fmt.Sprint("num.partitions=", partitions)),
		brokertest.Override("group.streams.initial.rebalance.delay.ms=0"), brokertest.Override("group.streams.assignment.interval.ms=0"),
		brokertest.Override("log.retention.ms=-1"))
	for topic := range outputs {
		b.Topic(topic, 1)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.FetchMaxWait(50*time.Millisecond))
	check(t, err)
	defer client.Close()
	check(t, client.ProduceSync(t.Context(), in...).FirstErr())

	config := streams.Config{Brokers: []string{b.Addr()}, Dir: t.TempDir(), CommitEvery: 50 * time.Millisecond}
	app, err := streams.Start(t.Context(), topology, config)
	check(t, err)
	await.True(t, "the end of the replay", func() bool { return hasFinished(t.Context(), kadm.NewClient(client), app.Status().App, in) })
	check(t, app.Close(t.Context()))

	ends, err := kadm.NewClient(client).ListEndOffsets(t.Context())
	check(t, err)
	var unread int64
	for topic := range outputs {
		unread += ends[topic][0].Offset
		client.AddConsumeTopics(topic)
	}

	found := results{}
	for unread > 0 {
		fetches := client.PollFetches(t.Context())
		check(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			found.add(r.Topic, outputs[r.Topic], r.Key, r.Value)
			unread--
		}
	}
	return found
}

// hasFinished reads the ends after the commits, so that they include all that the committed input has caused.
func hasFinished(ctx context.Context, admin *kadm.Client, group string, in Input) bool {
	committed, err := admin.FetchOffsets(ctx, group)
	if err != nil || len(committed) == 0 {
		return false
	}
	ends, err := admin.ListEndOffsets(ctx)
	finished := err == nil
	ends.Each(func(end kadm.ListedOffset) {
		isInput := slices.ContainsFunc(in, func(r *kgo.Record) bool { return r.Topic == end.Topic })
		if isInput || strings.HasSuffix(end.Topic, "-repartition") {
			finished = finished && committed[end.Topic][end.Partition].At == end.Offset
		}
	})
	return finished
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
