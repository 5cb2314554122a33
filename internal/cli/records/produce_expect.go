// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/client/bykey"
	"gregor/internal/protocol/expect"
	"gregor/internal/schema/keyschema"
)

// The exit statuses of gregor produce --expect, by which a script decides whether to try again.
const (
	statusConflict       command.ExitStatus = 3
	statusUnknownOutcome command.ExitStatus = 4
)

// sampleTimeout bounds the delay of an append by a partition that it does not need.
const sampleTimeout = 2 * time.Second

// errConditionHeader keeps a condition from a topic that would store it unchecked, and from a batch with unrelated records.
var errConditionHeader = errors.New("a record must not have the header gregor.expect or gregor.together; use --expect for a condition")

func (p *producer) reportDroppedConditions() {
	if n := p.input.encoder.DroppedConditions; n > 0 {
		fmt.Fprintf(p.Env.Err, "warning: the headers gregor.expect and gregor.together were removed from %s, and not checked\n",
			plural.Count(n, "exported record"))
	}
}

// readAll returns the records of the whole input. An input that a signal has cut off is an error.
func (p *producer) readAll(ctx context.Context, in io.Reader, check func(first, r *kgo.Record) error) (records []*kgo.Record, _ error) {
	size := 0
	err := p.input.each(ctx, in, func(r *kgo.Record) error {
		size += bykey.Size(r)
		if size > bykey.MaxAppendBytes {
			return fmt.Errorf("the records take more than %s of memory; divide the input", bytesize.Text(bykey.MaxAppendBytes))
		}
		records = append(records, r)
		return check(records[0], r)
	})
	if err != nil {
		return nil, err
	}
	return records, ctx.Err()
}

// unlessSignalled drops an error only if the exit status reports a signal instead, so that unfinished work never ends with status 0.
func unlessSignalled(ctx context.Context, err error) error {
	if kafka.SignalStatus(ctx) != 0 {
		return nil
	}
	return err
}

// appendInput sends the whole input as one conditional append.
func (p *producer) appendInput(ctx context.Context, in io.Reader, to *topicWriter) error {
	topic := to.name
	records, err := p.readAll(ctx, in, func(first, r *kgo.Record) error {
		if r.Key == nil || !bytes.Equal(r.Key, first.Key) {
			return errors.New("with --expect, all records need the same key")
		}
		return to.expiry.sending(r, to.retention, time.Now())
	})
	if err == nil && len(records) == 0 {
		err = errors.New("the input is empty, so the condition was not checked")
	}
	if err != nil {
		return p.report(ctx, topic, 0, unlessSignalled(ctx, err))
	}

	at, err := p.append(ctx, topic, records)
	switch {
	case err != nil:
		return p.reportFailedAppend(err)
	case p.JSON:
		result := map[string]any{"topic": topic, "records": len(records), "partition": at.Partition, "offset": at.Offset}
		return command.PrintJSON(p.Env.Out, result)
	}
	fmt.Fprintf(p.Env.Err, "%s sent to %s; the key's last offset is %d\n", plural.Count(len(records), "record"), topic, at.Offset)
	return nil
}

func (p *producer) append(ctx context.Context, name string, records []*kgo.Record) (bykey.Position, error) {
	cl, err := p.NewClient(kgo.ProducerBatchCompression(compressionCodecs[p.codec]))
	if err != nil {
		return bykey.Position{}, err
	}
	defer cl.Close()
	defer p.Env.NoticeIfSlow("waiting for the cluster at %s to complete the append", p.Brokers)()

	topic, err := bykey.Open(ctx, cl, name, p.Deadline())
	if err != nil {
		return bykey.Position{}, p.ExplainError(err)
	}
	if err := p.checkNewKey(ctx, topic, records[0]); err != nil {
		return bykey.Position{}, err
	}
	ctx, release := kafka.Outlast(ctx, command.RequestTimeout) // A signal should not make the outcome unknown.
	defer release()
	return topic.Append(ctx, records[0].Key, *p.expected, records)
}

// checkNewKey keeps a key that was typed as text from beginning a second history beside the same key
// with a schema. A line of --jsonl states the key's bytes, so it is taken as it is.
func (p *producer) checkNewKey(ctx context.Context, topic *bykey.Topic, r *kgo.Record) error {
	if *p.expected != expect.None || p.input.lines || p.input.keyFormat != "" || keyschema.HasSchema(r) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()

	sample, _ := topic.Sample(ctx) // The append reports the errors that matter to it.
	prefixes := keyschema.PrefixesOf(sample)
	if prefixes.FindEncoded(ctx, topic, r.Key) != nil {
		return errors.New("the topic has this key encoded with a schema, and the key as text would begin a second history; " +
			"use --encode, or --jsonl if you do mean a plain text key")
	}
	if len(prefixes) > 0 {
		fmt.Fprintln(p.Env.Err, "warning: this key is sent as text, but other keys of the topic seem to be encoded with a schema (see --encode)")
	}
	return nil
}

func (p *producer) reportFailedAppend(err error) error {
	switch {
	case errors.Is(err, bykey.ErrUnknownOutcome):
		fmt.Fprintf(p.Env.Err, "gregor: %s. Check with gregor consume --key before you expect another offset\n", err)
		return statusUnknownOutcome
	case errors.Is(err, bykey.ErrConflict):
		fmt.Fprintf(p.Env.Err, "gregor: 0 records sent: %s\n", err)
		return statusConflict
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
		return errors.New("0 records sent: --expect needs the rights Read and Write on the topic")
	}
	return fmt.Errorf("0 records sent: %w", err)
}
