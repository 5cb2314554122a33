// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/internal/stats"
)

// tunedLoad is what a case does. measure returns milliseconds, unless the case has another unit, and fails for a wrong record.
type tunedLoad interface {
	measure(ctx context.Context, r *tunedRun) (float64, error)
}

func inMilliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// backlog measures from a consumer's first record until it has three quarters of a topic. So it leaves out the client's start,
// which takes a random time, and the end of the log, where both systems rightly wait.
type backlog content

func (b backlog) measure(ctx context.Context, r *tunedRun) (float64, error) {
	t, err := r.filledTopic(ctx, content(b))
	if err != nil {
		return 0, err
	}
	count := t.readable.count() * 3 / 4
	consumer, err := r.start(ctx, "consume", t.name, "n=%d", count)
	if err != nil {
		return 0, err
	}

	first, err := consumer.awaitRecords(1)
	if err != nil {
		return 0, err
	}
	last, err := consumer.awaitRecords(count - 1)
	if err != nil {
		return 0, err
	}
	return inMilliseconds(last.Sub(first)), t.readable.checkConsumed(consumer.seen)
}

// lastRecords measures a kcat that prints the last five records of each of 20 partitions, and ends at their ends.
type lastRecords struct{}

func (lastRecords) measure(ctx context.Context, r *tunedRun) (float64, error) {
	t, err := r.filledTopic(ctx, content{partitions: 20, size: 100})
	if err != nil {
		return 0, err
	}
	var want []string
	for _, records := range t.readable {
		for _, record := range records[len(records)-5:] {
			want = append(want, string(numberedValue(record.Number, record.Length)))
		}
	}

	began := time.Now()
	output, err := exec.CommandContext(ctx, "kcat", "-C", "-b", r.on.bootstrap(), "-t", t.name, "-o", "-5", "-e", "-q").Output()
	took := time.Since(began)
	if err != nil {
		return 0, fmt.Errorf("kcat: %w", err)
	}

	got := strings.Fields(string(output))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return 0, fmt.Errorf("kcat has printed %d records that are not the last %d", len(got), len(want))
	}
	return inMilliseconds(took), nil
}

// delivery measures from the start of a send, or of a transaction's commit, until a waiting consumer has the records.
// The figure is the median of three sends, which follow one that is not measured.
type delivery struct {
	records, size int
	partitions    int // The records go to the first partitions, one to each in turn.
	replicas      []int32
	configs       string
	acks          string // It is 0, 1, or empty for all.
	transaction   bool
}

func (d delivery) measure(ctx context.Context, r *tunedRun) (float64, error) {
	const sends = 4
	d.records, d.size = cmp.Or(d.records, 1), cmp.Or(d.size, 100)
	t, err := r.newTopic(ctx, d.partitions, d.replicas, strings.Fields(d.configs)...)
	if err != nil {
		return 0, err
	}
	w, err := r.newWriter(t, d.producerOptions(r.group)...)
	if err != nil {
		return 0, err
	}
	w.busy = min(w.busy, d.records)

	consumer, err := r.start(ctx, "consume", t.name, "n=%d", sends*d.records)
	if err != nil {
		return 0, err
	}
	if err := consumer.awaitReady(); err != nil {
		return 0, err
	}

	var times []float64
	for range sends {
		began, err := d.send(ctx, w)
		if err != nil {
			return 0, err
		}
		arrived, err := consumer.awaitRecords(d.records)
		if err != nil {
			return 0, err
		}
		times = append(times, inMilliseconds(arrived.Sub(began)))
	}
	return stats.Median(times[1:]), t.readable.checkConsumed(consumer.seen)
}

func (d delivery) producerOptions(transactionalID string) []kgo.Opt {
	switch {
	case d.transaction:
		return []kgo.Opt{kgo.TransactionalID(transactionalID)}
	case d.acks == "0":
		return []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())}
	case d.acks == "1":
		return []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}
	}
	return nil
}

// send returns the time from which the delivery counts.
func (d delivery) send(ctx context.Context, w *topicWriter) (time.Time, error) {
	if d.transaction {
		if err := w.sendOpen(ctx, d.records, d.size); err != nil {
			return time.Time{}, err
		}
	}

	time.Sleep(50 * time.Millisecond) // The consumer's next fetch must be waiting.
	began := time.Now()
	if d.transaction {
		return began, w.endTransaction(ctx, kgo.TryCommit)
	}
	return began, w.send(ctx, d.records, d.size)
}

// trickle runs a verb of Tuned.java while records of 200 bytes arrive for a second.
// A high count of fetches or polls means that the client spins, or gets smaller batches than it has asked for.
type trickle struct {
	verb              string
	records           int
	partitions        int
	behindTransaction bool // The records follow a transaction that stays open.
}

func (l trickle) measure(ctx context.Context, r *tunedRun) (float64, error) {
	const steps, size = 200, 200
	t, err := r.newTopic(ctx, l.partitions, nil)
	if err != nil {
		return 0, err
	}
	w, err := r.newWriter(t)
	if err != nil {
		return 0, err
	}
	if err := w.send(ctx, 1, size); err != nil { // The consumer is ready when it has this record.
		return 0, err
	}

	count := 1 + l.records
	if l.behindTransaction {
		count = 1
		w, err = r.newWriter(t, kgo.TransactionalID(r.group))
		if err != nil {
			return 0, err
		}
		if err := w.sendOpen(ctx, 100, 1000); err != nil {
			return 0, err
		}
	}

	consumer, err := r.start(ctx, l.verb, t.name, "n=%d", count)
	if err != nil {
		return 0, err
	}
	if err := consumer.awaitReady(); err != nil {
		return 0, err
	}
	began := time.Now()
	for due := 0; due < l.records; {
		time.Sleep(time.Second / steps)
		sent := due
		due = min(l.records, int(time.Since(began).Seconds()*float64(l.records)))
		if err := w.send(ctx, due-sent, size); err != nil {
			return 0, err
		}
	}

	figure, err := consumer.awaitFigure()
	if err != nil {
		return 0, err
	}
	return figure, t.readable.checkConsumed(consumer.seen)
}

// reading is a verb of Tuned.java that takes n steps on a filled topic.
type reading struct {
	verb    string
	n       int
	content content
}

func (l reading) measure(ctx context.Context, r *tunedRun) (float64, error) {
	t, err := r.filledTopic(ctx, l.content)
	if err != nil {
		return 0, err
	}
	client, err := r.start(ctx, l.verb, t.name, "n=%d total=%d", max(l.n, 1), t.written)
	if err != nil {
		return 0, err
	}

	figure, err := client.awaitFigure()
	if err != nil {
		return 0, err
	}
	return figure, t.readable.checkConsumed(client.seen)
}

// writing is a verb that sends n records to a new topic. The verb produce, which is the default, is measured with its program's start.
type writing struct {
	verb       string
	n, size    int
	partitions int
	configs    string
	byClient   bool // The client creates the topic.
}

func (l writing) measure(ctx context.Context, r *tunedRun) (float64, error) {
	l.n, l.size = cmp.Or(l.n, 2000), cmp.Or(l.size, 500)
	t := topic{cluster: r.on, name: r.session.newTopicName()}
	if !l.byClient {
		created, err := r.newTopic(ctx, l.partitions, nil, strings.Fields(l.configs)...)
		if err != nil {
			return 0, err
		}
		t = created.topic
	}

	producer, err := r.start(ctx, cmp.Or(l.verb, "produce"), t.name, "n=%d size=%d partitions=%d", l.n, l.size, max(l.partitions, 1))
	if err != nil {
		return 0, err
	}
	figure, err := producer.awaitFigure()
	if err != nil {
		return 0, err
	}

	stored, err := r.readAll(ctx, t, l.n)
	if err != nil {
		return 0, err
	}
	return figure, checkProduced(stored, l.n, l.size)
}

// administration measures the verb admin, which checks the effect of each of its steps.
type administration struct{}

func (administration) measure(ctx context.Context, r *tunedRun) (float64, error) {
	client, err := r.start(ctx, "admin", r.session.newTopicName(), "")
	if err != nil {
		return 0, err
	}
	return client.awaitFigure()
}

// membership measures a change of a group whose first member has read a topic of six partitions.
type membership int

const (
	secondMember membership = iota // A second member joins, gets half of the partitions, and leaves again.
	restart                        // The member is stopped and started, and gets its partitions back.
)

func (m membership) measure(ctx context.Context, r *tunedRun) (float64, error) {
	const partitions = 6
	t, err := r.filledTopic(ctx, content{records: partitions, partitions: partitions})
	if err != nil {
		return 0, err
	}
	first, err := r.start(ctx, "group", t.name, "")
	if err != nil {
		return 0, err
	}
	if _, err := first.awaitRecords(partitions); err != nil {
		return 0, err
	}
	if err := t.readable.checkConsumed(first.seen); err != nil {
		return 0, err
	}

	if m == restart {
		first.input.Close()
		first.discard()
	}
	second, err := r.start(ctx, "group", t.name, "")
	if err != nil {
		return 0, err
	}
	if m == restart {
		err := second.awaitAssignment(partitions)
		return inMilliseconds(time.Since(second.began)), err
	}

	if err := errors.Join(first.awaitAssignment(partitions/2), second.awaitAssignment(partitions/2)); err != nil {
		return 0, err
	}
	second.input.Close()
	err = first.awaitAssignment(partitions)
	return inMilliseconds(time.Since(second.began)), err
}

// withQuota runs another load with a client id that has a quota.
type withQuota struct {
	name string
	rate float64
	load tunedLoad
}

func (q withQuota) measure(ctx context.Context, r *tunedRun) (float64, error) {
	client, err := r.connect()
	if err != nil {
		return 0, err
	}
	altered, err := kadm.NewClient(client).AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &r.group}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: q.name, Value: q.rate}},
	}})
	if err != nil {
		return 0, err
	}
	if err := altered[0].Err; err != nil {
		return 0, err
	}

	time.Sleep(300 * time.Millisecond) // A broker applies the quota after the controller has answered.
	r.settings += " client.id=" + r.group
	return q.load.measure(ctx, r)
}
