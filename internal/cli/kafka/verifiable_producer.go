// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

func verifiableProducerArguments() *java.Arguments {
	a := java.NewArguments("verifiable-producer", "Produces numbers that count up and says of each, as JSON, whether it was acknowledged.")
	a.Store("--topic").Required().Help("The topic to produce to.")
	a.RequireOneOf(a.Store("--bootstrap-server").Dest("bootstrapServer").Help("Brokers: host:port with commas between."))
	a.Store("--max-messages").Dest("maxMessages").Integer().Default("-1").Help("How many; -1 for no end.")
	a.Store("--throughput").Integer().Default("-1").Help("Records a second; -1 for as many as go.")
	a.Store("--acks").Integer().OneOf("0", "1", "-1").Default("-1").Help("Who must have a record.")
	a.Store("--producer.config").Dest("producer.config").Help("(Deprecated) old name of --command-config.")
	a.Store("--message-create-time").Dest("createTime").Integer().Default("-1").Help("The first record's time, in milliseconds.")
	a.Store("--value-prefix").Dest("valuePrefix").Integer().Help("A number and a dot before each value.")
	a.Store("--repeating-keys").Dest("repeatingKeys").Integer().Help("Keys count from 0 to this and begin again.")
	a.Store("--command-config").Dest("commandConfigFile").Help("File of producer configurations.")
	return a
}

// configFile reads the old and the new option for a file of properties.
func configFile(e *Env, a *java.Arguments, ns *java.Namespace, old string) (client.Properties, error) {
	file := ns.Get("commandConfigFile")
	if ns.Has(old) {
		if ns.Has("commandConfigFile") {
			return nil, a.Errorf("Options --%s and --command-config are mutually exclusive.", old)
		}
		e.println("Option --" + old + " has been deprecated and will be removed in a future version. Use --command-config instead.")
		file = ns.Get(old)
	}
	return loadProperties(file)
}

func runVerifiableProducer(ctx context.Context, e *Env, args []string) error {
	a := verifiableProducerArguments()
	ns, err := a.ParseEmptyIsHelp(e.Out, args)
	if err != nil {
		return err
	}
	file, err := configFile(e, a, ns, "producer.config")
	if err != nil {
		return err
	}

	p := client.Properties{"bootstrap.servers": ns.Get("bootstrapServer"), "acks": ns.Get("acks")}
	p.Merge(file)
	perfDefaults(p)
	opts, err := p.ProducerOptions(e.Err, 0)
	if err != nil {
		return err
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return java.Failf("%s", err)
	}
	defer cl.Close()
	producer := client.NewProducer(cl)

	out := &events{env: e}
	topic := ns.Get("topic")
	start := time.Now()
	throughput := ns.Int("throughput")
	limit := ns.Int("maxMessages")
	if limit < 0 {
		limit = math.MaxInt64
	}
	created, hasTime := ns.Int("createTime"), ns.Int("createTime") != -1
	var sent, key int64
	acked := int64(0) // written by promises, which run one at a time; read after Flush

	out.say("startup_complete")
	speed := rateLimiter{float64(throughput), start}
	for i := int64(0); i < limit && ctx.Err() == nil; i++ {
		rec := &kgo.Record{Topic: topic}
		value := fmt.Sprint(i)
		if ns.Has("valuePrefix") {
			value = ns.Get("valuePrefix") + "." + value
		}
		rec.Value = []byte(value)
		var keyText any
		if ns.Has("repeatingKeys") {
			k := fmt.Sprint(key)
			rec.Key = []byte(k)
			keyText = k
			key++
			if key == ns.Int("repeatingKeys") {
				key = 0
			}
		}
		if hasTime {
			rec.Timestamp = time.UnixMilli(created)
			created += time.Since(start).Milliseconds()
		}
		sent++
		producer.Produce(context.WithoutCancel(ctx), rec, func(r *kgo.Record, err error) {
			if err != nil {
				class, text, _ := strings.Cut(java.ExceptionText(client.RequestError(err, "send")), ": ")
				out.say("producer_send_error", java.Object{
					{"key", keyText}, {"value", value}, {"topic", topic}, {"exception", "class " + class}, {"message", text},
				}...)
				return
			}
			acked++
			out.say("producer_send_success", java.Object{
				{"key", keyText}, {"value", value}, {"offset", r.Offset}, {"topic", r.Topic}, {"partition", r.Partition},
			}...)
		})
		speed.wait(ctx, i+1)
	}

	_ = client.Flush(context.WithoutCancel(ctx), cl, p.DeliveryTimeout()) // each record tells what became of it
	out.say("shutdown_complete")
	avg := 1000 * float64(acked) / float64(max(time.Since(start).Milliseconds(), 1))
	out.say("tool_data", java.Object{
		{"sent", sent}, {"acked", acked}, {"target_throughput", throughput}, {"avg_throughput", javaNumber(avg)},
	}...)
	return nil
}

// javaNumber is a JSON number as Java writes a double.
type javaNumber float64

func (n javaNumber) MarshalJSON() ([]byte, error) { return []byte(java.Float(float64(n), 64)), nil }
