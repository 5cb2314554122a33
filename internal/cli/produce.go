// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/client"
)

// producer has the flags of gregor produce.
type producer struct {
	*command.Connection
	key, separator, file, codec string
	headers                     []string
}

func newProduce(e *Env) *cobra.Command {
	p := &producer{Connection: &command.Connection{Env: e}}
	cmd := p.AddFlags(&cobra.Command{
		Use: "produce TOPIC", Short: "send lines as records", Args: cobra.ExactArgs(1), ValidArgsFunction: p.CompleteTopics,
		Example: "  echo hello | gregor produce greetings\n  gregor produce orders --key-separator : < orders.txt\n  gregor produce logs --file big.log --compression zstd",
		RunE:    func(cmd *cobra.Command, args []string) error { return p.run(cmd.Context(), args[0]) },
	})
	f := cmd.Flags()
	f.StringVarP(&p.key, "key", "k", "", "key of every record")
	f.StringVarP(&p.separator, "key-separator", "K", "", "text between key and value in each line")
	f.StringArrayVarP(&p.headers, "header", "H", nil, "name=value header of every record; may be repeated")
	f.StringVarP(&p.file, "file", "f", "", "file to read instead of standard input")
	f.StringVarP(&p.codec, "compression", "z", "none", "none, gzip, snappy, lz4 or zstd")
	codecs := cobra.FixedCompletions([]string{"none", "gzip", "snappy", "lz4", "zstd"}, cobra.ShellCompDirectiveNoFileComp)
	_ = cmd.RegisterFlagCompletionFunc("compression", codecs)
	return cmd
}

func (p *producer) run(ctx context.Context, topic string) error {
	codec, ok := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[p.codec]
	if !ok {
		return command.Usagef("--compression %s: none, gzip, snappy, lz4 or zstd", p.codec)
	}
	lines := lineSender{topic: topic, key: []byte(p.key), sep: []byte(p.separator)}
	for _, h := range p.headers {
		name, value, ok := strings.Cut(h, "=")
		if !ok {
			return command.Usagef("--header %q: expected name=value", h)
		}
		lines.headers = append(lines.headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	in := p.Env.In
	size := int64(-1)
	if p.file != "" {
		f, err := os.Open(p.file)
		if err != nil {
			return err
		}
		defer f.Close()
		if st, err := f.Stat(); err == nil {
			size = st.Size()
		}
		in = f
	}
	var err error
	if lines.to, err = p.newSender(ctx, topic, codec); err != nil {
		return err
	}
	defer lines.to.Close()
	bar := progress(p.Env, size, "sending")
	sent, err := lines.send(ctx, io.TeeReader(in, bar))
	_ = bar.Finish()
	if err != nil {
		return fmt.Errorf("%s sent: %w", counted(sent, "record", "records"), p.ExplainError(err))
	}
	if !p.JSON {
		fmt.Fprintf(p.Env.Err, "%s sent to %s\n", counted(sent, "record", "records"), topic)
	} else if err := command.PrintJSON(p.Env.Out, map[string]any{"topic": topic, "records": sent}); err != nil {
		return err
	}
	if status := kafka.SignalStatus(ctx); status != 0 {
		return command.ExitStatus(status)
	}
	return nil
}

func (p *producer) newSender(ctx context.Context, topic string, codec kgo.CompressionCodec) (*client.Sender, error) {
	size, err := batchSize(ctx, p.Connection, topic)
	if err != nil {
		return nil, err
	}
	opts, err := p.Options()
	if err != nil {
		return nil, err
	}
	opts = append(opts, kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(20),
		kgo.ProducerBatchCompression(codec), kgo.RecordDeliveryTimeout(deliveryTimeout))
	return client.NewSender(opts, client.Limits{Batch: size, Delivery: deliveryTimeout})
}

// progress returns a progress bar on standard error. It is silent if the size is unknown or small, or
// standard output is not a terminal.
func progress(e *Env, size int64, what string) *progressbar.ProgressBar {
	f, ok := e.Err.(*os.File)
	if size < 1<<20 || !ok || !e.Terminal {
		return progressbar.DefaultBytesSilent(size, what)
	}
	return progressbar.NewOptions64(size, progressbar.OptionSetWriter(f), progressbar.OptionShowBytes(true),
		progressbar.OptionSetDescription(what), progressbar.OptionClearOnFinish(), progressbar.OptionThrottle(100*time.Millisecond))
}

// deliveryTimeout is how long a record may wait for its acknowledgement.
const deliveryTimeout = 6 * command.RequestTimeout

// batchSize returns the largest batch that the topic accepts (max.message.bytes), at most 1 MB.
func batchSize(ctx context.Context, c *command.Connection, topic string) (int, error) {
	size := 1_000_000
	err := c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) error {
		found, err := a.DescribeTopicConfigs(ctx, topic)
		if denied := (*kadm.AuthError)(nil); errors.As(err, &denied) {
			return nil // who may write need not be allowed to describe settings
		}
		if err != nil {
			return err
		}
		for _, t := range found {
			for _, s := range t.Configs {
				if n, err := strconv.Atoi(s.MaybeValue()); s.Key == "max.message.bytes" && err == nil {
					size = min(size, n)
				}
			}
		}
		return nil
	})
	return size, err
}

// lineSender sends each line as a record.
type lineSender struct {
	to       *client.Sender
	topic    string
	key, sep []byte
	headers  []kgo.RecordHeader
}

// send sends lines until the input or ctx ends, and returns the number of acknowledged records. Lines
// that were read before the end of ctx are still sent.
func (l *lineSender) send(ctx context.Context, in io.Reader) (int64, error) {
	var acked atomic.Int64
	longer, stop := kafka.Outlast(ctx, deliveryTimeout)
	defer stop()
	sending, fail := context.WithCancelCause(longer)
	defer fail(nil)
	done := func(_ *kgo.Record, err error) {
		if err != nil {
			fail(err)
			return
		}
		acked.Add(1)
	}
	r := kafka.NewInput(ctx, in)
	var bad error
	for sending.Err() == nil && bad == nil {
		line, err := r.ReadBytes('\n')
		if err != nil && (len(line) == 0 || !errors.Is(err, io.EOF)) {
			if !errors.Is(err, io.EOF) && ctx.Err() == nil {
				bad = err
			}
			break // a line that a signal has interrupted is not sent
		}
		var rec *kgo.Record
		rec, bad = l.record(line)
		if bad == nil {
			l.to.Produce(sending, rec, done)
		}
	}
	err := l.to.Flush(sending)
	if cause := context.Cause(sending); cause != nil {
		err = cause
	}
	return acked.Load(), errors.Join(bad, err)
}

// record parses a line as Kafka's console producer does: it ends in \n or \r\n, and an empty line is a
// record with an empty value.
func (l *lineSender) record(line []byte) (*kgo.Record, error) {
	line = bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
	rec := &kgo.Record{Topic: l.topic, Value: line, Headers: l.headers}
	if len(l.key) > 0 {
		rec.Key = l.key
	}
	if len(l.sep) > 0 {
		k, v, ok := bytes.Cut(line, l.sep)
		if !ok {
			return nil, fmt.Errorf("line %q has no key separator %q", line, l.sep)
		}
		rec.Key, rec.Value = k, v
	}
	return rec, nil
}
