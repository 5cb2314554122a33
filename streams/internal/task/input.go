// SPDX-License-Identifier: Apache-2.0

package task

import (
	"slices"

	"gregor/streams/internal/format"
	"gregor/streams/internal/merge"
	"gregor/streams/internal/plan"
)

// Source is the operator that receives the records of a topic.
type Source struct {
	Decode  func(*Record) int64 // keeps the decoded record and returns its time
	Forward func()              // passes on the record that was decoded last

	// Prepare may be nil. It does work that has to come before a record of the given time. If it
	// returns false, the record stays in its queue, so that the task can commit before the next call.
	Prepare func(at int64) (done bool)
	// LoadFirst says that Task.LoadTables applies to the source.
	LoadFirst bool
}

// Input is the queue of one source partition.
type Input struct {
	// Behind says that the partition has, or may have, records that were not added
	// yet. While such a queue is empty the task waits, to keep the order of time.
	Behind bool

	node     *plan.Node
	topic    string
	source   Source
	task     *Task
	parsed   []Record // the first records, in buffer; empty only if count is zero or the lanes are starved
	buffer   [32]Record
	batches  []format.Records // the other records
	first    int              // of the batches; those before it are empty
	count    int
	size     int64 // of batches
	decoded  bool  // the source holds the first record
	headTime int64
	time     int64 // the greatest time processed
	end      int64 // the offset after all that was added, or -1

	// The record that has the greatest time. Only the beginning of its key is kept, and not across a restart.
	timeOffset int64
	timeKey    []byte

	idleUntil int64 // the end of the wait for records, or 0 if none has begun

	mergeTime int64           // of the first record, once it is decoded; without lanes it is headTime
	clearance merge.Clearance // which records need not wait for upstream tasks

	lanes   *merge.Queue // If it is not nil, it takes the place of batches.
	merged  bool         // The lanes do not exist only because positions were committed for them.
	writer  int          // the subtopology that writes to a merged input
	awaited []int32      // the partitions of its tasks that have held up the last step
	fence   int64        // The records from this offset on stem from input that came after overdue.poll.

	arrivals   []arrivalBelow // of the unprocessed records, by offset
	needsEntry bool           // The records may be looked up in a table, in this task or in a later one.
	rows       []*Input       // the inputs that fill the tables in which this task looks the records up
	rowsBelow  int64          // During merger.rowsFirst, only the records below this offset are processed.
	firstOnTie []*plan.Node   // The records of these sources go first at equal times.
}

// Input returns the queue of a source topic, or nil.
func (t *Task) Input(topic string) *Input {
	for _, in := range t.inputs {
		if in.topic == topic {
			return in
		}
	}
	return nil
}

// Add queues a copy of a record.
func (in *Input) Add(r Record) {
	in.AddBatches([]format.Records{format.RecordsOf(r)}, r.Offset, r.Offset+1)
}

// AddBatches queues well-formed records, which are all from one offset to just before end. Their bytes must never change.
// Only an input with Lanes accepts records for a second time.
func (in *Input) AddBatches(batches []format.Records, from, end int64) {
	in.end = max(in.end, end)
	if in.lanes != nil {
		in.lanes.Add(batches, from, end)
		in.lanesChanged()
	} else {
		in.enqueue(batches)
	}
	if in.count > 0 {
		in.idleUntil = 0
	}
}

// Fetched returns the offset after all that was added, or -1.
func (in *Input) Fetched() int64 { return in.end }

func (in *Input) enqueue(batches []format.Records) {
	empty := in.count == 0
	for _, b := range batches {
		in.count += b.Count
		in.size += int64(len(b.Bytes))
	}
	if 2*in.first >= len(in.batches) {
		in.batches = slices.Delete(in.batches, 0, in.first)
		in.first = 0
	}
	in.batches = append(in.batches, batches...)
	if empty {
		in.parse()
	}
}

// parse refills parsed, and announces the records to the caches.
func (in *Input) parse() {
	n := 0
	for n < len(in.buffer) && in.first < len(in.batches) {
		b := &in.batches[in.first]
		in.size -= int64(len(b.Bytes))
		b.Prefetch(len(in.buffer) - n)
		for n < len(in.buffer) && b.Next(&in.buffer[n]) {
			if r := &in.buffer[n]; r.Headers != nil && in.node.Source.Repartition {
				r.Headers = format.WithoutStamps(r.Headers)
			}
			n++
		}
		if n < len(in.buffer) {
			b.Bytes = nil
			in.first++
		}
		in.size += int64(len(b.Bytes))
	}
	clear(in.buffer[n:])
	in.parsed = in.buffer[:n]
	in.task.prefetch(in.parsed)
}

func (t *Task) prefetch(records []Record) {
	for _, h := range t.hooks {
		if h.Prefetch != nil {
			h.Prefetch(records)
		}
	}
}

// Len returns the number of queued records.
func (in *Input) Len() int { return in.count }

// Size returns the bytes of the queued records, except the first few.
func (in *Input) Size() int64 { return in.size }

// Position returns the offset of the next record to process, or -1.
func (in *Input) Position() int64 {
	if in.lanes != nil {
		return in.lanes.Position()
	}
	if in.Len() > 0 {
		return in.parsed[0].Offset
	}
	return in.end
}

// step handles the queued record with the least time (Java's PartitionGroup),
// or one that cannot be decoded. It reports whether there was one.
func (t *Task) step() bool {
	if t.merger.rowsFirst {
		t.endRowsFirst()
	}
	if t.merger.overdue.releasing {
		t.endRelease()
	} else if t.merger.waiting {
		t.findOverdue()
	}

	var next *Input
	waiting := false
	for _, in := range t.inputs {
		if len(in.parsed) == 0 {
			waiting = t.waitsFor(in) || waiting
			continue
		}
		if !in.decoded {
			t.begin(in)
			in.decoded = t.try(in.node, Decoding, func() {
				in.headTime = in.source.Decode(&t.current.Record)
				t.checkTime(in.headTime)
			})
			t.rewindable = false
			if !in.decoded {
				t.finish(in)
				return true
			}
			if in.lanes == nil {
				in.mergeTime = in.headTime
			}
		}
		if (next == nil || in.mergeTime < next.mergeTime) && !in.givesWay() {
			next = in
		}
	}
	if next != nil && len(next.firstOnTie) > 0 {
		next = t.breakTie(next)
	}
	t.setWaiting(next != nil && !waiting && len(t.merger.inputs) > 0 && t.heldUp(next))
	if next == nil || waiting || t.merger.waiting {
		return false
	}
	entered := next.entryTime()
	if entered > 0 && !t.Loading() && t.putRowsFirst(next, entered) {
		return t.step()
	}

	t.begin(next)
	t.merger.entered = entered
	t.current.mergeTime = next.mergeTime
	next.decoded = false // A retry decodes again: operators may change the value.
	if next.headTime > next.time && !t.Loading() {
		t.advanceTime(next)
	}
	if next.source.Prepare != nil {
		done := next.source.Prepare(next.headTime)
		t.flushPrompt()
		if !done {
			return true
		}
	}
	age := max(0, t.now-next.headTime)
	t.ages.Records++
	t.ages.Sum += age
	t.ages.Max = max(t.ages.Max, age)
	next.source.Forward()
	t.finish(next)
	t.fire(StreamTime, t.streamTime)
	t.flushPrompt()
	return true
}

// breakTie returns next, or an input whose first record has the same time and must go before it.
//
// Differs from Kafka: Java defines no order for equal times, so a record can miss the row of its own time.
func (t *Task) breakTie(next *Input) *Input {
	for _, in := range t.inputs {
		isTied := len(in.parsed) > 0 && in.mergeTime == next.mergeTime
		if isTied && slices.Contains(next.firstOnTie, in.node) && !in.givesWay() {
			return t.breakTie(in)
		}
	}
	return next
}

// waitsFor reports whether an empty input holds up the others, as with Java's max.task.idle.ms.
func (t *Task) waitsFor(in *Input) bool {
	if in.lanes != nil && (in.lanes.Starved() || in.lanes.Merging()) {
		return in.lanes.Starved() // Otherwise heldUp decides for each writer.
	}
	if in.Behind || t.config.MaxIdle <= 0 {
		in.idleUntil = 0
		return in.Behind && t.config.MaxIdle >= 0
	}
	if in.idleUntil == 0 {
		in.idleUntil = t.now + t.config.MaxIdle
	}
	return t.now < in.idleUntil
}

// advanceTime notes that the record in progress has the greatest time of its input.
func (t *Task) advanceTime(in *Input) {
	const maxKey = 64
	key := t.current.Key
	in.time = in.headTime
	in.timeOffset = t.current.Offset
	in.timeKey = append(in.timeKey[:0], key[:min(len(key), maxKey)]...)
	t.streamTime = max(t.streamTime, in.headTime)
}

func (t *Task) begin(in *Input) {
	t.current.Record = in.parsed[0]
	t.current.Topic, t.rewindable = in.topic, true
}

func (in *Input) removeFirst() {
	if in.lanes != nil {
		changed := in.lanes.Pop()
		if changed {
			in.task.revokeClearances()
		}
		in.loadHead()
		return
	}

	in.parsed, in.count = in.parsed[1:], in.count-1
	if len(in.parsed) == 0 {
		in.parse()
	}
}

func (t *Task) finish(in *Input) {
	in.removeFirst()
	t.stats.Processed++
	t.attempts, t.rewindable = 0, false
}
