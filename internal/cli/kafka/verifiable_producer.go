// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
)

// events prints one JSON object a line, each with its time and name first.
type events struct {
	env *Env
	mu  sync.Mutex // a line at a time
}

func (v *events) say(name string, more ...member) {
	v.mu.Lock()
	defer v.mu.Unlock()
	raw, err := plainJSON(append(ordered{{"timestamp", time.Now().UnixMilli()}, {"name", name}}, more...))
	if err != nil {
		v.env.println("Bad data can't be written as json: " + err.Error())
		return
	}
	v.env.println(string(raw))
}

func verifiableProducerArguments() *arguments {
	a := newArguments("verifiable-producer", "Produces numbers that count up and says of each, as JSON, whether it was acknowledged.")
	a.store("--topic").need().about("The topic to produce to.")
	a.exclusiveNeeded(a.store("--bootstrap-server").as("bootstrapServer").about("Brokers: host:port with commas between."))
	a.store("--max-messages").as("maxMessages").number().def("-1").about("How many; -1 for no end.")
	a.store("--throughput").number().def("-1").about("Records a second; -1 for as many as go.")
	a.store("--acks").number().oneOf("0", "1", "-1").def("-1").about("Who must have a record.")
	a.store("--producer.config").as("producer.config").about("(Deprecated) old name of --command-config.")
	a.store("--message-create-time").as("createTime").number().def("-1").about("The first record's time, in milliseconds.")
	a.store("--value-prefix").as("valuePrefix").number().about("A number and a dot before each value.")
	a.store("--repeating-keys").as("repeatingKeys").number().about("Keys count from 0 to this and begin again.")
	a.store("--command-config").as("commandConfigFile").about("File of producer configurations.")
	return a
}

// configFile reads the old and the new option for a file of properties.
func configFile(e *Env, a *arguments, ns *namespace, old string) (client.Properties, error) {
	file := ns.get("commandConfigFile")
	if ns.has(old) {
		if ns.has("commandConfigFile") {
			return nil, a.errorf("Options --%s and --command-config are mutually exclusive.", old)
		}
		e.println("Option --" + old + " has been deprecated and will be removed in a future version. Use --command-config instead.")
		file = ns.get(old)
	}
	return loadProperties(file)
}

func runVerifiableProducer(ctx context.Context, e *Env, args []string) error {
	a := verifiableProducerArguments()
	ns, err := parseEmptyIsHelp(a, e, args)
	if err != nil {
		return err
	}
	file, err := configFile(e, a, ns, "producer.config")
	if err != nil {
		return err
	}
	p := client.Properties{"bootstrap.servers": ns.get("bootstrapServer"), "acks": ns.get("acks")}
	p.Merge(file)
	perfDefaults(p)
	opts, err := p.ProducerOptions(e.Err, 0)
	if err != nil {
		return err
	}
	if ns.int("createTime") != -1 {
		// Franz-go counts the time that DeliveryTimeout takes from a record's timestamp.
		opts = append(opts, kgo.RecordDeliveryTimeout(0))
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return failf("%s", err)
	}
	defer cl.Close()
	out := &events{env: e}
	topic := ns.get("topic")
	start := time.Now()
	throughput := ns.int("throughput")
	limit := ns.int("maxMessages")
	if limit < 0 {
		limit = math.MaxInt64
	}
	created, hasTime := ns.int("createTime"), ns.int("createTime") != -1
	var sent, key int64
	acked := int64(0) // written by promises, which run one at a time; read after Flush
	out.say("startup_complete")
	speed := rateLimiter{float64(throughput), start}
	for i := int64(0); i < limit && ctx.Err() == nil; i++ {
		rec := &kgo.Record{Topic: topic}
		value := fmt.Sprint(i)
		if ns.has("valuePrefix") {
			value = ns.get("valuePrefix") + "." + value
		}
		rec.Value = []byte(value)
		var keyText any
		if ns.has("repeatingKeys") {
			k := fmt.Sprint(key)
			rec.Key, keyText = []byte(k), k
			key++
			if key == ns.int("repeatingKeys") {
				key = 0
			}
		}
		if hasTime {
			rec.Timestamp = time.UnixMilli(created)
			created += time.Since(start).Milliseconds()
		}
		sent++
		cl.Produce(context.WithoutCancel(ctx), rec, func(r *kgo.Record, err error) {
			if err != nil {
				class, text, _ := cutException(exceptionText(client.RequestError(err, "send")))
				out.say("producer_send_error", member{"key", keyText}, member{"value", value}, member{"topic", topic}, member{"exception", "class " + class}, member{"message", text})
				return
			}
			acked++
			out.say("producer_send_success", member{"key", keyText}, member{"value", value}, member{"offset", r.Offset}, member{"topic", r.Topic}, member{"partition", r.Partition})
		})
		speed.wait(ctx, i+1)
	}
	_ = client.Flush(context.WithoutCancel(ctx), cl, p.DeliveryTimeout()) // each record tells what became of it
	out.say("shutdown_complete")
	avg := 1000 * float64(acked) / float64(max(time.Since(start).Milliseconds(), 1))
	out.say("tool_data", member{"sent", sent}, member{"acked", acked}, member{"target_throughput", throughput}, member{"avg_throughput", javaNumber(avg)})
	return nil
}

// javaNumber is a JSON number as Java writes a double.
type javaNumber float64

func (n javaNumber) MarshalJSON() ([]byte, error) { return []byte(javaFloat(float64(n), 64)), nil }

func cutException(s string) (class, text string, ok bool) {
	for i := 0; i+1 < len(s); i++ {
		if s[i] == ':' {
			return s[:i], s[i+2:], true
		}
	}
	return s, "", false
}
