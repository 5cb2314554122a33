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
)

func runLatency(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Measures the time from sending a record to receiving it.")
	server := o.Text("bootstrap-server", "bootstrap-server", "REQUIRED: host:port of a broker, or several with commas between.")
	topic := o.Text("topic", "topic-name", "REQUIRED: the topic to use.")
	num := o.Integer("num-records", "count", "REQUIRED: how many records.")
	acks := o.Text("producer-acks", "producer-acks", "REQUIRED: 1 or all.")
	size := o.Integer("record-size", "bytes", "REQUIRED: bytes of each record's value.")
	keySize := o.Integer("record-key-size", "bytes", "Bytes of each record's key; none when left out.").Default("0").OptionalValue()
	hKey := o.Integer("record-header-key-size", "bytes", "Bytes of each header's key.").Default("0").OptionalValue()
	hValue := o.Integer("record-header-size", "bytes", "Bytes of each header's value; -1 for null.").Default("0").OptionalValue()
	headers := o.Integer("num-headers", "count", "Headers of each record.").Default("0").OptionalValue()
	config := o.Text("command-config", "config-file", "File of client properties.").OptionalValue()
	named := slices.ContainsFunc(args, func(a string) bool {
		return slices.Contains([]string{"--bootstrap-server", "--topic", "--num-records", "--producer-acks", "--record-size"}, a)
	})
	if len(args) > 0 && !named {
		if len(args) != 5 && len(args) != 6 {
			return java.Failf("Invalid number of arguments. Expected 5 or 6 positional arguments, but got %d. Usage: bootstrap-server topic num-records producer-acks record-size [optional] command-config", len(args))
		}
		old := args
		args = nil
		for i, name := range []string{"--bootstrap-server", "--topic", "--num-records", "--producer-acks", "--record-size", "--command-config"}[:len(old)] {
			args = append(args, name, old[i])
		}
		e.println("WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. Please use named arguments instead: --bootstrap-server, --topic, --num-records, --producer-acks, --record-size, --command-config")
	}
	if err := o.Start(e.Out, args); err != nil {
		return err
	}
	if err := o.CheckRepeats(); err != nil {
		return java.Failf("%s", err)
	}
	if err := o.Require(server, topic, num, acks, size); err != nil {
		return err
	}
	switch {
	case acks.Value() != "1" && acks.Value() != "all":
		return o.Usage("Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' or 'all'.")
	case num.Int() <= 0:
		return o.Usage("Value for --num-records must be a positive integer.")
	case size.Int() < 0, keySize.Int() < 0, hKey.Int() < 0, headers.Int() < 0, hValue.Int() < -1:
		return o.Usage("Sizes and counts must not be negative.")
	}
	conf, err := loadProperties(config.Value())
	if err != nil {
		return err
	}
	conf["bootstrap.servers"] = server.Value()
	adm, acl, err := connectWith(e, conf)
	if err != nil {
		return err
	}
	defer acl.Close()
	known, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return java.Failf("%s", client.RequestError(err, "listTopics"))
	}
	if !known.Has(topic.Value()) {
		e.printf("Topic \"%s\" does not exist. Will create topic with 1 partition(s) and replication factor = 1\n", topic.Value())
		if _, err := adm.CreateTopic(ctx, 1, 1, nil, topic.Value()); err != nil {
			e.printf("Creation of topic %s failed\n", topic.Value())
			return java.Failf("%s", err)
		}
	}
	ends, err := adm.ListEndOffsets(ctx, topic.Value())
	if err != nil {
		return java.Failf("%s", client.RequestError(err, "listOffsets"))
	}
	at := map[int32]kgo.Offset{}
	for p, off := range ends[topic.Value()] {
		at[p] = kgo.NewOffset().At(off.Offset)
	}
	conf["acks"], conf["linger.ms"] = acks.Value(), "0"
	fill := func(n int64) []byte { return bytes.Repeat([]byte{byte('A' + rand.IntN(26))}, int(n)) }
	next := func() *kgo.Record {
		rec := &kgo.Record{Topic: topic.Value(), Key: fill(keySize.Int()), Value: fill(size.Int())}
		for range headers.Int() {
			h := kgo.RecordHeader{Key: string(fill(hKey.Int()))}
			if hValue.Int() >= 0 {
				h.Value = fill(hValue.Int())
			}
			rec.Headers = append(rec.Headers, h)
		}
		return rec
	}
	largest, limit := client.BatchSize(next()), int(conf.ProducerNumber("max.request.size"))
	if largest > limit {
		return java.Failf("%s", java.ExceptionText(client.TooLarge(largest, limit)))
	}
	popts, err := conf.ProducerOptions(e.Err, largest)
	if err != nil {
		return err
	}
	producer, err := kgo.NewClient(popts...)
	if err != nil {
		return java.Failf("%s", err)
	}
	defer producer.Close()
	delete(conf, "group.id") // as Kafka's tool: it reads from partitions that it names
	copts, _, err := conf.ConsumerOptions(e.Err)
	if err != nil {
		return err
	}
	consumer, err := kgo.NewClient(append(copts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic.Value(): at}))...)
	if err != nil {
		return java.Failf("%s", err)
	}
	defer consumer.Close()
	var sum time.Duration
	took := make([]int64, num.Int())
	for i := range took {
		rec := next()
		begin := time.Now()
		if err := producer.ProduceSync(ctx, rec).FirstErr(); err != nil {
			return java.Failf("%s", java.ExceptionText(client.RequestError(err, "send")))
		}
		poll, cancel := context.WithTimeout(ctx, time.Minute)
		got := consumer.PollRecords(poll, 10).Records()
		cancel()
		elapsed := time.Since(begin)
		switch {
		case len(got) == 0:
			return java.Failf("poll() timed out before finding a result (timeout:[60000ms])")
		case !bytes.Equal(got[0].Value, rec.Value) || !bytes.Equal(got[0].Key, rec.Key):
			return java.Failf("The message read did not match the message sent")
		case len(got) != 1:
			return java.Failf("Only one result was expected during this test. We found [%d]", len(got))
		case !slices.EqualFunc(got[0].Headers, rec.Headers, func(a, b kgo.RecordHeader) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }):
			return java.Failf("The headers read did not match the headers sent")
		}
		if i%1000 == 0 {
			e.printf("%d\t%s\n", i, java.Float(float64(elapsed.Nanoseconds())/1e6, 64))
		}
		sum += elapsed
		took[i] = elapsed.Milliseconds()
	}
	slices.Sort(took)
	p := func(f float64) int64 { return took[int(float64(len(took))*f)] }
	e.printf("Avg latency: %.4f ms\n", float64(sum.Nanoseconds())/float64(len(took))/1e6)
	e.printf("Percentiles: 50th = %d, 99th = %d, 99.9th = %d\n", p(0.5), p(0.99), p(0.999))
	return nil
}
