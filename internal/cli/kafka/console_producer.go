// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/bootstrap"
)

const lineReaderClass = "org.apache.kafka.tools.LineMessageReader"

// producerTool has the options of kafka-console-producer.
type producerTool struct {
	o   *java.Options
	env *Env

	topic, server, sync, codec, batch, retries       *java.Option
	backoff, linger, acks, reqTimeout, expiry, block *java.Option
	memory, oldBatch, reader, socket, oldProp, prop  *java.Option
	propFile, oldClient, clientProp, oldFile, file   *java.Option
}

func newProducerTool(e *Env) *producerTool {
	o := java.NewOptions("Sends each line of standard input as a record to a topic.")
	t := &producerTool{o: o, env: e}
	t.topic = o.Text("topic", "topic", "REQUIRED: the topic to send to.")
	t.server = o.Text("bootstrap-server", "server to connect to", "REQUIRED: host:port of a broker, or several with commas between.")
	t.sync = o.Flag("sync", "Wait for each record's acknowledgement before the next is read.")
	t.codec = o.Text("compression-codec", "compression-codec", "none, gzip, snappy, lz4 or zstd; gzip when no value is given.").OptionalValue()
	t.batch = o.Integer("batch-size", "size", "Bytes a batch may grow to (batch.size).").Default("16384")
	t.retries = o.Integer("message-send-max-retries", "", "How often a record is sent again (retries).").Default("3")
	t.backoff = o.Long("retry-backoff-ms", "", "How long to wait before sending again (retry.backoff.ms).").Default("100")
	t.linger = o.Long("timeout", "timeout_ms", "How long a record may wait for its batch to fill (linger.ms).").Default("1000")
	t.acks = o.Text("request-required-acks", "request required acks", "Who must have the record: 0, 1 or all (acks).").Default("-1")
	t.reqTimeout = o.Integer("request-timeout-ms", "request timeout ms", "How long an acknowledgement may take (request.timeout.ms).").Default("1500")
	t.expiry = o.Long("metadata-expiry-ms", "metadata expiration interval", "Age at which metadata is read again (metadata.max.age.ms).").Default("300000")
	t.block = o.Long("max-block-ms", "max block on send", "How long sending may block (max.block.ms).").Default("60000")
	t.memory = o.Long("max-memory-bytes", "total memory in bytes", "Bytes that may wait to be sent (buffer.memory).").Default("33554432")
	t.oldBatch = o.Integer("max-partition-memory-bytes", "memory in bytes per partition", "(Deprecated) old name of --batch-size.").Default("16384")
	t.reader = o.Text("line-reader", "reader_class", "The class that turns lines into records; only Kafka's own is known.").Default(lineReaderClass)
	t.socket = o.Integer("socket-buffer-size", "size", "Size of the socket's buffer (send.buffer.bytes).").Default("102400")
	t.oldProp = o.Text("property", "prop", "(Deprecated) old name of --reader-property.")
	t.prop = o.Text("reader-property", "prop", "How lines are read, as name=value, may be repeated:\n parse.key, parse.headers, ignore.error (true or false)\n key.separator (a tab), headers.delimiter (a tab)\n headers.separator (,), headers.key.separator (:)\n null.marker: text that stands for null")
	t.propFile = o.Text("reader-config", "config file", "File of reader properties; --reader-property wins over it.")
	t.oldClient = o.Text("producer-property", "producer_prop", "(Deprecated) old name of --command-property.")
	t.clientProp = o.Text("command-property", "producer_prop", "A producer configuration, as name=value; may be repeated.")
	t.oldFile = o.Text("producer.config", "config file", "(Deprecated) old name of --command-config.")
	t.file = o.Text("command-config", "config file", "File of producer configurations; --command-property wins over it.")
	return t
}

func runConsoleProducer(ctx context.Context, e *Env, args []string) error {
	t := newProducerTool(e)
	if err := t.parse(args); err != nil {
		return err
	}
	lines := newLineReader(t.topic.Value())
	lp, err := loadProperties(t.propFile.Value())
	if err != nil {
		return err
	}
	if err := lines.configure(lp.Merge(java.KeyValues(t.prop.Values))); err != nil {
		return java.Failf("%s", err)
	}
	p, err := t.properties()
	if err != nil {
		return err
	}
	opts, err := p.ProducerOptions(e.Err, 0)
	if err != nil {
		return err
	}
	s, err := client.NewSender(opts, p.SenderLimits())
	if err != nil {
		return java.Failf("%s", err)
	}
	defer s.Close()
	c := &consoleProducer{
		env: e, lines: lines, to: s, sync: t.sync.Given, delivery: p.DeliveryTimeout(),
		maxBlock: time.Duration(max(p.ProducerNumber("max.block.ms"), 1)) * time.Millisecond,
	}
	return c.run(ctx)
}

// parse reads and checks the arguments, and gives the values of deprecated options to their successors.
func (t *producerTool) parse(args []string) error {
	if err := t.o.Start(t.env.Out, args); err != nil {
		return err
	}
	if err := t.o.CheckRepeats(t.oldProp, t.prop, t.oldClient, t.clientProp); err != nil {
		return java.Failf("%s", err)
	}
	if err := t.o.Require(t.topic); err != nil {
		return err
	}
	for _, pair := range [][2]*java.Option{{t.file, t.oldFile}, {t.clientProp, t.oldClient}, {t.prop, t.oldProp}} {
		if pair[0].Given && pair[1].Given {
			return t.o.Usage("Options --%s and --%s cannot be specified together.", pair[0].Names[0], pair[1].Names[0])
		}
	}
	for _, pair := range [][2]*java.Option{{t.clientProp, t.oldClient}, {t.file, t.oldFile}, {t.prop, t.oldProp}} {
		if pair[1].Given {
			t.env.printf("Warning: --%s is deprecated and will be removed in a future version. Use --%s instead.\n", pair[1].Names[0], pair[0].Names[0])
			pair[0].Values = pair[1].Values
		}
	}
	if t.oldBatch.Given {
		t.env.println("Warning: --max-partition-memory-bytes is deprecated and will be removed in Apache Kafka 5.0. Use --batch-size instead.")
	}
	if err := checkServers(t.server.Value()); err != nil {
		return t.o.Usage("%s", err)
	}
	if t.reader.Value() != lineReaderClass {
		return java.Failf("line reader %s is not known: only %s is", t.reader.Value(), lineReaderClass)
	}
	return nil
}

// properties layers the defaults of the options, the file, --command-property, and the options that were given.
func (t *producerTool) properties() (client.Properties, error) {
	p, err := loadProperties(t.file.Value())
	if err != nil {
		return nil, err
	}
	p.Merge(java.KeyValues(t.clientProp.Values))
	p["bootstrap.servers"] = t.server.Value()
	p["compression.type"] = "none"
	if t.codec.Given {
		p["compression.type"] = cmp.Or(t.codec.Value(), "gzip")
	}
	if p["client.id"] == "" {
		p["client.id"] = "console-producer"
	}
	for name, s := range map[string]*java.Option{
		"linger.ms": t.linger, "acks": t.acks, "request.timeout.ms": t.reqTimeout, "retries": t.retries, "retry.backoff.ms": t.backoff,
		"send.buffer.bytes": t.socket, "buffer.memory": t.memory,
		"batch.size": t.batch, "metadata.max.age.ms": t.expiry, "max.block.ms": t.block,
	} {
		if _, set := p[name]; s.Given || !set {
			p[name] = s.Value()
		}
	}
	if t.oldBatch.Given {
		p["batch.size"] = t.oldBatch.Value()
	}
	return p, nil
}

// consoleProducer sends lines until the input or ctx ends.
type consoleProducer struct {
	env      *Env
	lines    *lineReader
	to       *client.Sender
	sync     bool
	delivery time.Duration // until a record is acknowledged
	maxBlock time.Duration // for the first broker to answer
}

func (c *consoleProducer) run(ctx context.Context) error {
	in := NewInput(ctx, c.env.In)
	send, cancel := Outlast(ctx, c.delivery) // what was read is sent, also after a signal
	defer cancel()

	reached := false
	for {
		if c.env.Prompt {
			c.env.printf(">")
		}
		rec, err := c.lines.next(in)
		if errors.Is(err, io.EOF) || (ctx.Err() != nil && errors.Is(err, ctx.Err())) {
			break
		}
		if err != nil {
			return java.Failf("%s", errors.Join(err, c.to.Flush(send)))
		}
		if !reached {
			if err := client.AwaitBroker(ctx, c.to, c.maxBlock); err != nil {
				return java.Failf("org.apache.kafka.common.errors.TimeoutException: Topic %s not present in metadata after %d ms.", rec.Topic, c.maxBlock.Milliseconds())
			}
			reached = true
		}
		var failed error
		c.to.Produce(send, rec, func(r *kgo.Record, err error) {
			switch {
			case err != nil && c.sync:
				failed = err
			case err != nil:
				c.env.warnf("Error when sending message to topic %s with key: %s, value: %s with error: %s",
					r.Topic, sizeText(r.Key), sizeText(r.Value), client.WithMessage(err, nil))
			}
		})
		if c.sync {
			if err := errors.Join(c.to.Flush(send), failed); err != nil {
				return java.Failf("%s", client.WithMessage(err, nil))
			}
		}
	}

	if err := c.to.Flush(send); err != nil {
		return java.Failf("%s", err)
	}
	return nil
}

func sizeText(b []byte) string {
	if b == nil {
		return "null"
	}
	return strconv.Itoa(len(b)) + " bytes"
}

// checkServers refuses invalid addresses in the words of Kafka's tool.
func checkServers(s string) error {
	if strings.TrimSpace(s) == "" {
		return errors.New("Error while validating the bootstrap address\n")
	}
	if _, err := bootstrap.Parse(s); err != nil {
		return errors.New("Please provide valid host:port like host1:9091,host2:9092\n")
	}
	return nil
}
