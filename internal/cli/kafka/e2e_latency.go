// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/bounded"
)

// latencyTool is kafka-e2e-latency.
type latencyTool struct {
	o   *java.Options
	env *Env

	server, topic, num, acks, size, keySize *java.Option
	hKey, hValue, headers, config           *java.Option
}

func newLatencyTool(e *Env) *latencyTool {
	o := java.NewOptions("Measures the time from sending a record to receiving it.")
	t := &latencyTool{o: o, env: e}
	t.server = o.Text("bootstrap-server", "bootstrap-server", "REQUIRED: host:port of a broker, or several with commas between.")
	t.topic = o.Text("topic", "topic-name", "REQUIRED: the topic to use.")
	t.num = o.Integer("num-records", "count", "REQUIRED: how many records.")
	t.acks = o.Text("producer-acks", "producer-acks", "REQUIRED: 1 or all.")
	t.size = o.Integer("record-size", "bytes", "REQUIRED: bytes of each record's value.")
	t.keySize = o.Integer("record-key-size", "bytes", "Bytes of each record's key; none when left out.").Default("0").OptionalValue()
	t.hKey = o.Integer("record-header-key-size", "bytes", "Bytes of each header's key.").Default("0").OptionalValue()
	t.hValue = o.Integer("record-header-size", "bytes", "Bytes of each header's value; -1 for null.").Default("0").OptionalValue()
	t.headers = o.Integer("num-headers", "count", "Headers of each record.").Default("0").OptionalValue()
	t.config = o.Text("command-config", "config-file", "File of client properties.").OptionalValue()
	return t
}

func runLatency(ctx context.Context, e *Env, args []string) error {
	t := newLatencyTool(e)
	if err := t.parse(args); err != nil {
		return err
	}

	conf, err := loadProperties(t.config.Value())
	if err != nil {
		return err
	}
	conf["bootstrap.servers"] = t.server.Value()
	at, err := t.prepareTopic(ctx, conf)
	if err != nil {
		return err
	}

	conf["acks"] = t.acks.Value()
	conf["linger.ms"] = "0"
	largest := client.BatchSize(t.newRecord())
	limit := int(conf.ProducerNumber("max.request.size"))
	if largest > limit {
		return java.Failf("%s", java.ExceptionText(client.TooLarge(largest, limit)))
	}
	popts, err := conf.ProducerOptions(e.Err, largest)
	if err != nil {
		return err
	}
	producer, err := bounded.NewClient(popts...)
	if err != nil {
		return java.Failf("%s", err)
	}
	defer producer.Close()

	delete(conf, "group.id") // Like Kafka's tool, it reads from partitions that it names.
	copts, _, err := conf.ConsumerOptions(e.Err)
	if err != nil {
		return err
	}
	copts = append(copts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.topic.Value(): at}))
	consumer, err := bounded.NewClient(copts...)
	if err != nil {
		return java.Failf("%s", err)
	}
	defer consumer.Close()

	return t.measure(ctx, producer, consumer)
}

// latencyPositionals are the options that old command lines give without names, in this order. The last is optional.
var latencyPositionals = []string{"--bootstrap-server", "--topic", "--num-records", "--producer-acks", "--record-size", "--command-config"}

func (t *latencyTool) parse(args []string) error {
	named := slices.ContainsFunc(args, func(a string) bool { return slices.Contains(latencyPositionals[:5], a) })
	if len(args) > 0 && !named {
		if len(args) != 5 && len(args) != 6 {
			return java.Failf("Invalid number of arguments. Expected 5 or 6 positional arguments, but got %d. Usage: bootstrap-server topic num-records producer-acks record-size [optional] command-config", len(args))
		}
		old := args
		args = nil
		for i, name := range latencyPositionals[:len(old)] {
			args = append(args, name, old[i])
		}
		t.env.println("WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. Please use named arguments instead: --bootstrap-server, --topic, --num-records, --producer-acks, --record-size, --command-config")
	}
	if err := t.o.Start(t.env.Out, args); err != nil {
		return err
	}
	if err := t.o.CheckRepeats(); err != nil {
		return java.Failf("%s", err)
	}
	if err := t.o.Require(t.server, t.topic, t.num, t.acks, t.size); err != nil {
		return err
	}
	switch {
	case t.acks.Value() != "1" && t.acks.Value() != "all":
		return t.o.Usage("Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' or 'all'.")
	case t.num.Int() <= 0:
		return t.o.Usage("Value for --num-records must be a positive integer.")
	case t.size.Int() < 0, t.keySize.Int() < 0, t.hKey.Int() < 0, t.headers.Int() < 0, t.hValue.Int() < -1:
		return t.o.Usage("Sizes and counts must not be negative.")
	}
	return nil
}

// prepareTopic creates the topic if it does not exist, and returns the end of each partition.
func (t *latencyTool) prepareTopic(ctx context.Context, conf client.Properties) (map[int32]kgo.Offset, error) {
	adm, cl, err := connectWith(t.env, conf)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	known, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, java.Failf("%s", client.RequestError(err, "listTopics"))
	}
	if !known.Has(t.topic.Value()) {
		t.env.printf("Topic \"%s\" does not exist. Will create topic with 1 partition(s) and replication factor = 1\n", t.topic.Value())
		if _, err := adm.CreateTopic(ctx, 1, 1, nil, t.topic.Value()); err != nil {
			t.env.printf("Creation of topic %s failed\n", t.topic.Value())
			return nil, java.Failf("%s", err)
		}
	}
	ends, err := adm.ListEndOffsets(ctx, t.topic.Value())
	if err != nil {
		return nil, java.Failf("%s", client.RequestError(err, "listOffsets"))
	}
	at := map[int32]kgo.Offset{}
	for p, off := range ends[t.topic.Value()] {
		at[p] = kgo.NewOffset().At(off.Offset)
	}
	return at, nil
}

func (t *latencyTool) newRecord() *kgo.Record {
	fill := func(n int64) []byte { return bytes.Repeat([]byte{byte('A' + rand.IntN(26))}, int(n)) }
	rec := &kgo.Record{Topic: t.topic.Value(), Key: fill(t.keySize.Int()), Value: fill(t.size.Int())}
	for range t.headers.Int() {
		h := kgo.RecordHeader{Key: string(fill(t.hKey.Int()))}
		if t.hValue.Int() >= 0 {
			h.Value = fill(t.hValue.Int())
		}
		rec.Headers = append(rec.Headers, h)
	}
	return rec
}

func (t *latencyTool) measure(ctx context.Context, producer, consumer *kgo.Client) error {
	var sum time.Duration
	took := make([]int64, t.num.Int())
	for i := range took {
		elapsed, err := roundTrip(ctx, producer, consumer, t.newRecord())
		if err != nil {
			return err
		}
		if i%1000 == 0 {
			t.env.printf("%d\t%s\n", i, java.Float(float64(elapsed.Nanoseconds())/1e6, 64))
		}
		sum += elapsed
		took[i] = elapsed.Milliseconds()
	}
	slices.Sort(took)
	p := func(f float64) int64 { return took[int(float64(len(took))*f)] }
	t.env.printf("Avg latency: %.4f ms\n", float64(sum.Nanoseconds())/float64(len(took))/1e6)
	t.env.printf("Percentiles: 50th = %d, 99th = %d, 99.9th = %d\n", p(0.5), p(0.99), p(0.999))
	return nil
}

// roundTrip sends a record, waits for it, and checks that it arrives unchanged and alone.
func roundTrip(ctx context.Context, producer, consumer *kgo.Client, rec *kgo.Record) (time.Duration, error) {
	sameHeader := func(a, b kgo.RecordHeader) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }
	begin := time.Now()
	if err := producer.ProduceSync(ctx, rec).FirstErr(); err != nil {
		return 0, java.Failf("%s", java.ExceptionText(client.RequestError(err, "send")))
	}
	poll, cancel := context.WithTimeout(ctx, time.Minute)
	got := bounded.Poll(poll, consumer, 10).Records()
	cancel()
	elapsed := time.Since(begin)
	switch {
	case len(got) == 0:
		return 0, java.Failf("poll() timed out before finding a result (timeout:[60000ms])")
	case !bytes.Equal(got[0].Value, rec.Value) || !bytes.Equal(got[0].Key, rec.Key):
		return 0, java.Failf("The message read did not match the message sent")
	case len(got) != 1:
		return 0, java.Failf("Only one result was expected during this test. We found [%d]", len(got))
	case !slices.EqualFunc(got[0].Headers, rec.Headers, sameHeader):
		return 0, java.Failf("The headers read did not match the headers sent")
	}
	return elapsed, nil
}
