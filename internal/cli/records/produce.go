// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/cli/schemas"
	"gregor/internal/client/partitioner"
	"gregor/internal/protocol/expect"
	"gregor/internal/service/recordtext"
)

// producer has the flags of gregor produce.
type producer struct {
	schemas.RegistryConnection
	input       inputFormat
	schemas     schemaFlags
	file, codec string
	headers     []string

	expect, partitioner string
	everywhere          bool
	allowExpired, yes   bool
	expected            *int64                // nil without --expect
	hasher              kgo.PartitionerHasher // nil without --partitioner
}

var compressionCodecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func Produce(e *command.Env) *cobra.Command {
	p := &producer{}
	p.Env = e
	cmd := p.AddFlags(&cobra.Command{
		Use: "produce TOPIC", Short: "send lines, files or JSON Lines as records", Args: cobra.ExactArgs(1), ValidArgsFunction: p.CompleteTopics,
		Long: "Send each line of standard input or of --file as a record. A topic that does not exist is\n" +
			"created, if the brokers allow it, and gets retention.ms=-1 if it would soon delete old records.\n" +
			"A record that is older than the retention.ms of an existing topic is refused.\n\n" +
			"With --jsonl each line is a whole record, as gregor consume --jsonl and the console print it:\n" +
			`{"key":"a","value":"b","partition":0,"headers":[{"key":"h","value":"1"}]}` + "\n" +
			"Only the value is required, and null is a tombstone.\n\n" +
			"With --encode each value is JSON, and is sent as Avro, Protobuf or JSON Schema. The schema is\n" +
			"the latest of the subject TOPIC-value. Keys use TOPIC-key, if that subject exists.\n\n" +
			"With --expect the whole input is written, or nothing. The topic needs gregor.keys=conditional.\n" +
			"The exit status is 3 after a conflict, and 4 if it is unknown whether the records were written.",
		Example: "  echo hello | gregor produce greetings\n" +
			"  gregor produce orders --key-separator : < orders.txt\n" +
			"  echo '{\"quantity\":42}' | gregor produce orders --encode\n" +
			"  echo | gregor produce users --key ann --tombstone --everywhere\n" +
			"  echo withdrawn 30 | gregor produce accounts --key ann --expect 41\n" +
			"  gregor produce images --file logo.png --whole\n" +
			"  gregor produce orders --jsonl --file export.jsonl --compression zstd",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := p.configure(cmd); err != nil {
				return command.Usage(err)
			}
			return p.run(cmd.Context(), args[0])
		},
	})

	f := cmd.Flags()
	f.StringVarP(&p.input.key, "key", "k", "", "key of every record")
	f.StringVarP(&p.input.separator, "key-separator", "K", "", "text between key and value in each line")
	f.StringVar(&p.input.keyFormat, "key-format", "", "write keys as text, hex, short, int, long, float or double")
	f.StringVar(&p.input.valueFormat, "value-format", "", "write values as text, hex, short, int, long, float or double")
	command.CompleteFlag(cmd, "key-format", inputFormats...)
	command.CompleteFlag(cmd, "value-format", inputFormats...)
	f.StringArrayVarP(&p.headers, "header", "H", nil, "name=value header of every record; may be repeated")
	f.Int32VarP(&p.input.partition, "partition", "p", recordtext.AnyPartition, "partition of every record; with -1 the key or the line decides")
	f.BoolVarP(&p.input.tombstones, "tombstone", "Z", false, "send an empty value as null, which deletes its key from a compacted topic")
	f.BoolVar(&p.everywhere, "everywhere", false, "send each tombstone to every partition of a compacted topic that has its key")
	f.StringVar(&p.partitioner, "partitioner", "java", "place keys as this client does: java (murmur2), librdkafka (crc32) or sarama (fnv1a)")
	command.CompleteFlag(cmd, "partitioner", "java", "librdkafka", "sarama")
	f.StringVar(&p.expect, "expect", "", "append only if the key's last record is at this offset; none if the key must have no record")
	f.BoolVar(&p.input.whole, "whole", false, "send the whole input as one record, byte for byte")
	f.BoolVar(&p.input.lines, "jsonl", false, "each line is a record in JSON, with its own key, headers, partition and timestamp")
	f.BoolVar(&p.input.repartition, "repartition", false, "with --jsonl, ignore the partitions of the lines; for a whole topic, use gregor topic copy")
	f.BoolVar(&p.input.encoder.IgnoresTimestamps, "new-timestamps", false, "with --jsonl, ignore the timestamps of the lines")
	f.BoolVar(&p.allowExpired, "allow-expired", false, "with --jsonl, send records that are older than the topic's retention.ms")
	p.input.addTimestampUnitFlag(cmd)
	f.BoolVarP(&p.yes, "yes", "y", false, "do not ask before sending to a topic that a service owns")
	f.StringVarP(&p.file, "file", "f", "", "file to read instead of standard input")
	f.StringVarP(&p.codec, "compression", "z", "none", "none, gzip, snappy, lz4 or zstd")
	command.CompleteFlag(cmd, "compression", "none", "gzip", "snappy", "lz4", "zstd")
	p.schemas.add(cmd, p.CompleteSubjects)
	p.AddClusterRegistryFlag(cmd, "--encode, unless a flag names a schema")
	return cmd
}

// configure checks the whole command line, before anything connects.
func (p *producer) configure(cmd *cobra.Command) error {
	if err := p.PropertyAsFlag(cmd, "compression.type", "compression", nil); err != nil {
		return err
	}

	err := command.CheckExclusions(cmd, [][]string{
		{"jsonl", "whole", "key", "key-separator", "tombstone"}, {"whole", "key-separator"}, {"repartition", "partition"},
		{"key-format", "jsonl", "key-schema"}, {"value-format", "jsonl", "value-schema", "encode"},
	})
	if err != nil {
		return err
	}
	if err := command.CheckNotEmpty(cmd, "registry", "key-schema", "value-schema", "message", "key-format", "value-format"); err != nil {
		return err
	}
	for _, format := range []string{p.input.keyFormat, p.input.valueFormat} {
		if err := checkInputFormat(format); err != nil {
			return err
		}
	}
	if _, known := compressionCodecs[p.codec]; !known {
		return fmt.Errorf("--compression %s: none, gzip, snappy, lz4 or zstd", p.codec)
	}
	if p.input.partition < recordtext.AnyPartition {
		return errors.New("--partition must not be negative")
	}
	if (p.input.repartition || p.input.encoder.IgnoresTimestamps) && !p.input.lines {
		return errors.New("--repartition and --new-timestamps need --jsonl")
	}
	if p.input.encoder.TimestampUnit != 0 && !p.input.lines {
		return errors.New("--timestamp-unit needs --jsonl")
	}
	if p.allowExpired && !p.input.lines {
		return errors.New("--allow-expired needs --jsonl")
	}
	if p.schemas.reencode && !p.input.lines {
		return errors.New("--reencode needs --jsonl")
	}
	if p.input.headers, err = parseHeaders(p.headers); err != nil {
		return err
	}
	if err := p.configureKeys(cmd); err != nil {
		return err
	}
	return p.schemas.configure(p.URL != "")
}

// parseHeaders takes the values of --header.
func parseHeaders(flags []string) (headers []kgo.RecordHeader, _ error) {
	for _, h := range flags {
		name, value, ok := recordtext.CutHeader(h)
		if !ok {
			return nil, fmt.Errorf("--header %q: expected name=value", h)
		}
		if expect.IsHeader([]byte(name)) {
			return nil, errConditionHeader
		}
		headers = append(headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	return headers, nil
}

// configureKeys checks the flags that say where a key goes, and on which condition.
func (p *producer) configureKeys(cmd *cobra.Command) error {
	err := command.CheckExclusions(cmd, [][]string{
		{"expect", "everywhere", "partitioner", "partition"}, {"everywhere", "partitioner", "partition"}, {"partitioner", "partition"},
	})
	if err != nil {
		return err
	}
	if cmd.Flags().Changed("partitioner") {
		if p.hasher, err = partitioner.Named(p.partitioner); err != nil {
			return fmt.Errorf("--partitioner %q: %w", p.partitioner, err)
		}
	}
	if cmd.Flags().Changed("expect") {
		offset, err := expect.Parse([]byte(p.expect))
		if err != nil {
			return fmt.Errorf("--expect %q: expected an offset or none", p.expect)
		}
		p.expected = &offset
	}

	hasKeys := p.input.key != "" || p.input.separator != "" || p.input.lines
	switch {
	case (p.expected != nil || p.everywhere) && !hasKeys:
		return errors.New("--expect and --everywhere need --key, --key-separator or --jsonl")
	case p.input.keyFormat != "" && !hasKeys:
		return errors.New("--key-format needs --key or --key-separator")
	case p.everywhere && !p.input.tombstones && !p.input.lines:
		return errors.New("--everywhere needs --tombstone")
	}
	return nil
}

func (p *producer) run(ctx context.Context, topic string) error {
	in := p.Env.In
	size := int64(-1)
	if p.file != "" {
		f, err := os.Open(p.file)
		if err != nil {
			return err
		}
		defer f.Close()
		if st, err := f.Stat(); err == nil && st.Mode().IsRegular() && st.Size() > 0 {
			size = st.Size()
		}
		in = f
	}
	if p.input.lines {
		if err := checkEndOfFile(in); err != nil {
			return p.report(ctx, topic, 0, err)
		}
	}

	to, err := newTopicWriter(ctx, &p.Connection, topic, compressionCodecs[p.codec])
	if err != nil {
		return err
	}
	defer to.close()
	to.hasher, to.expiry.allowsExpired = p.hasher, p.allowExpired
	to.mayGrow = p.input.lines && p.input.partition == recordtext.AnyPartition
	if to.exists() && int(p.input.partition) >= to.partitions {
		return missingPartition(topic, p.input.partition, to.partitions)
	}
	if p.everywhere {
		if err := p.checkCompacted(&to.TopicFacts); err != nil {
			return err
		}
	}
	if err := p.findSchemas(ctx, topic); err != nil {
		return err
	}
	if to.exists() {
		if err := p.confirmOwnedTopic(ctx, topic); err != nil {
			return err
		}
	}

	if p.file == "" && p.Env.Prompt {
		fmt.Fprintln(p.Env.Err, "reading records from the terminal; Ctrl-D ends the input")
	}
	p.input.maxBytes = p.input.maxBytesFor(to.limit, p.codec != "none")
	p.input.warnings = p.Env.Err
	if p.Env.Terminal { // An unattended script must not wait for a registry that it does not need, or log in to it.
		p.input.onFirstValue = func(r *kgo.Record) { p.warnIfUnencoded(ctx, topic, r) }
	}
	defer p.reportDroppedConditions()
	defer p.reportIgnoredDecoded()
	defer p.reportSkippedLines()
	switch {
	case p.expected != nil:
		return p.appendInput(ctx, in, to)
	case p.everywhere:
		err = to.finish(unlessSignalled(ctx, p.deleteEverywhere(ctx, in, to)))
		return p.report(ctx, topic, to.acknowledged.Load(), err)
	}

	if p.input.lines && p.input.partition == recordtext.AnyPartition && !p.schemas.reencode {
		p.input.origin = &partitioner.Detector{}
	}
	bar := command.ProgressBar(p.Env, size, "sending")
	err = p.input.lend(ctx, io.TeeReader(in, progressWriter{bar}), to.sendCopy)
	err = to.finish(err)
	_ = bar.Finish()
	p.printNotes(to)
	return p.report(ctx, topic, to.acknowledged.Load(), err)
}

// printNotes says where the records may not have gone as the user expects.
func (p *producer) printNotes(to *topicWriter) {
	if to.placedTombstone && p.hasher == nil && !to.conditional && !to.created {
		flags := "--everywhere or --partitioner"
		if to.retention.known && !to.compacted { // checkCompacted would refuse.
			flags = "--partitioner"
		}
		fmt.Fprintln(p.Env.Err, "note: the tombstones went where Java's producer puts their keys; for keys of other clients, use", flags)
	}
	if p.input.origin != nil && to.partitions > 1 && !to.conditional {
		warning := keptPartitionsWarning(p.input.origin, to.name, to.partitions)
		if p.input.repartition {
			warning = partitionerWarning(p.input.origin, p.partitioner, p.hasher != nil)
		}
		if warning != "" {
			fmt.Fprintln(p.Env.Err, "warning:", warning)
		}
	}
	if p.input.repartition {
		fmt.Fprintln(p.Env.Err, repartitionAdvice(p.input.origin))
	}
	if limits := to.retention; to.created && p.input.lines && limits.known && limits.millis >= 0 {
		fmt.Fprintf(p.Env.Err, "note: %s has the brokers' default settings, with retention.ms=%s; gregor topic copy gives a copy "+
			"the settings of its original\n", to.name, limits.timeText())
	}
}

func (p *producer) report(ctx context.Context, topic string, sent int64, err error) error {
	if err != nil {
		return fmt.Errorf("%s sent: %w", plural.Count(sent, "record"), err)
	}
	if !p.JSON {
		fmt.Fprintf(p.Env.Err, "%s sent to %s\n", plural.Count(sent, "record"), topic)
	} else if err := command.PrintJSON(p.Env.Out, map[string]any{"topic": topic, "records": sent}); err != nil {
		return err
	}
	if status := kafka.SignalStatus(ctx); status != 0 {
		return command.ExitStatus(status)
	}
	return nil
}

// progressWriter keeps the errors of a bar from ending the input, which may grow beyond the size that it had.
type progressWriter struct{ bar *progressbar.ProgressBar }

func (w progressWriter) Write(p []byte) (int, error) {
	_ = w.bar.Add(len(p))
	return len(p), nil
}
