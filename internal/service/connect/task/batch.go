// SPDX-License-Identifier: Apache-2.0

package task

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/client/produce"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/service/connect/packed"
)

// The memory of a batch beyond its encoded records, roughly.
const (
	readOverhead     = 256
	originalOverhead = 176
)

// batch is the result of one or more Reads on its way to Kafka. The reader fills it, and then the sender owns it.
type batch struct {
	outputs   map[connect.TopicPartition]*output
	reads     []read
	originals []connect.Record // kept for Acked only
	count     int              // of the records read
	sent      int              // of those in outputs
	bytes     int64
	boundary  connect.Boundary
	barrier   chan struct{} // if set, there are no records: commit everything and close this
}

// read holds the positions that may be stored once the records before end are in Kafka.
type read struct {
	end     int
	changes offsets.Changes
}

// output is the share of a batch for one partition.
type output struct {
	batches []*produce.Batch
	pending []indexRange // the records that Kafka has yet to answer
}

// indexRange stands for consecutive records of a batch.
type indexRange struct{ from, to int32 }

func newBatch() *batch { return &batch{outputs: map[connect.TopicPartition]*output{}} }

// encoder adds the records of one Read to a batch.
type encoder struct {
	*batch
	partitioner *partitioner
	now         int64

	// Where the previous record went.
	topic     *target
	partition int32
	out       *output
}

func newEncoder(b *batch, p *partitioner) *encoder {
	return &encoder{batch: b, partitioner: p, now: time.Now().UnixMilli()}
}

// add encodes a record if it has a topic, which the partitioner's producer must know.
func (e *encoder) add(r *kgo.Record) {
	if r.Topic == "" {
		e.count++
		return
	}
	e.useTopic(r.Topic)
	e.encode(r, e.millis(r.Timestamp))
}

func (e *encoder) addPacked(in *connect.Record, values *packed.Values) {
	e.useTopic(in.Topic)
	r, millis := &kgo.Record{Partition: in.Partition}, e.millis(in.Time)
	for r.Value = range values.All() {
		e.encode(r, millis)
	}
}

func (e *encoder) millis(t time.Time) int64 {
	if t.IsZero() {
		return e.now
	}
	return t.UnixMilli()
}

func (e *encoder) useTopic(name string) {
	if e.topic == nil || e.topic.name != name {
		e.topic = e.partitioner.use(name)
		e.out = nil
	}
}

func (e *encoder) encode(r *kgo.Record, millis int64) {
	if chosen := e.partitioner.choose(r); e.out == nil || chosen != e.partition {
		e.partition, e.out = chosen, e.output(connect.TopicPartition{Topic: e.topic.name, Partition: chosen})
	}
	e.bytes += int64(e.out.batchFor(r, e.topic.fillBytes).AddRecord(r, millis))
	e.out.expect(int32(e.count))
	e.count++
	e.sent++
}

// keep holds the source's records for Acked. They take about as many bytes as their encoding did.
func (b *batch) keep(records []connect.Record, encodedBytes int64) {
	for _, r := range records {
		r.Offset = -1
		b.originals = append(b.originals, r)
	}
	b.bytes += encodedBytes + int64(len(records))*originalOverhead
}

func (b *batch) output(to connect.TopicPartition) *output {
	out := b.outputs[to]
	if out == nil {
		out = new(output)
		b.outputs[to] = out
	}
	return out
}

// answered takes Kafka's answer to the next count records of a partition. offset is that of the first, or negative.
// It may run concurrently for different partitions.
func (b *batch) answered(to connect.TopicPartition, offset int64, count int) {
	out := b.outputs[to]
	for i := range int64(count) {
		next := &out.pending[0]
		if b.originals != nil && offset >= 0 {
			b.originals[next.from].Partition, b.originals[next.from].Offset = to.Partition, offset+i
		}
		next.from++
		if next.from == next.to {
			out.pending = out.pending[1:]
		}
	}
}

// completeReads returns the Reads before the first record that Kafka has not answered.
func (b *batch) completeReads() []read {
	reads := b.reads
	for _, out := range b.outputs {
		for len(out.pending) > 0 && len(reads) > 0 && reads[len(reads)-1].end > int(out.pending[0].from) {
			reads = reads[:len(reads)-1]
		}
	}
	return reads
}

// fits reports whether a record batch of r alone has at most limit bytes. The exact size is seldom needed.
func fits(r *kgo.Record, limit int) bool {
	const maxOverhead = 100
	return (r.Headers == nil && len(r.Key)+len(r.Value)+maxOverhead <= limit) || client.BatchSize(r) <= limit
}

// batchFor returns the last record batch, or a new one if r would take that beyond limit bytes.
func (o *output) batchFor(r *kgo.Record, limit int) *produce.Batch {
	if n := len(o.batches); n == 0 || !fits(r, limit-o.batches[n-1].Size()) {
		o.batches = append(o.batches, produce.NewBatch())
	}
	return o.batches[len(o.batches)-1]
}

func (o *output) expect(index int32) {
	if n := len(o.pending); n > 0 && o.pending[n-1].to == index {
		o.pending[n-1].to++
	} else {
		o.pending = append(o.pending, indexRange{index, index + 1})
	}
}
