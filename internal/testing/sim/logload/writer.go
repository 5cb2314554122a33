// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/sim/logmodel"
)

// producer is an idempotent or transactional producer of one partition.
type producer struct {
	id       int64
	epoch    int16
	sequence int32
	// txn is its open transaction, or nil.
	txn *logmodel.Txn
}

// firstProducerID is above the ids that the cluster gives to client libraries.
const firstProducerID = 1 << 40

func (w *Workload) newProducer() *producer { return &producer{id: firstProducerID + w.clock.Add(1)} }

// writer is the only one that writes to its partition, with one request at a time.
type writer struct {
	*Workload
	p      *partition
	dice   dice
	client *client
	// maxBatch is the size of a batch that fits into a segment under all settings in force.
	maxBatch int
}

func (w *Workload) newWriter(p *partition) *writer {
	x := &writer{Workload: w, p: p, dice: w.dice.split(), client: newClient(w.cluster), maxBatch: w.world.BatchBytes + minSegmentBytes}
	w.locked(func() {
		for _, s := range p.topic.inForce {
			x.maxBatch = min(x.maxBatch, s.segmentBytes)
		}
	})
	return x
}

// whileWriting runs an action while partitions get a burst of writes. Without faults, some need no acknowledgement by the disk.
func (w *Workload) whileWriting(partitions []*partition, faultless bool, action func()) {
	var writing sync.WaitGroup
	for _, p := range partitions {
		x := w.newWriter(p)
		writing.Go(func() {
			defer x.client.close()
			x.burst(faultless && w.world.Replicas == 1)
		})
	}

	time.Sleep(w.dice.millis(1, 300))
	action()
	writing.Wait()
}

func (x *writer) burst(mayUseAcks1 bool) {
	batches, pause := x.dice.scale(1, x.world.BurstBatches), x.dice.millis(1, 1500)
	if x.dice.oneIn(2) {
		batches = x.world.BurstBatches
	}
	// franz-go gives up if an absent broker tells it the id of a deleted topic.
	var settled bool
	x.locked(func() { settled = x.p.settled == len(x.p.histories)-1 })
	if x.world.ClientLibrary && settled && x.maxBatch >= 2*minSegmentBytes && x.dice.oneIn(4) {
		x.writeWithLibrary(batches)
		return
	}

	x.addProducers()
	for i := 0; i < batches && !x.failed(); i++ {
		time.Sleep(pause / time.Duration(batches))
		acks := int16(-1)
		if mayUseAcks1 && i < batches-1 && x.dice.oneIn(10) {
			acks = 1
		}

		switch kind := x.dice.IntN(5); {
		case kind == 0:
			x.write(nil, acks)
		case kind == 1 || !x.world.Transactions:
			x.write(x.p.producers[0], acks)
		default:
			x.transact(x.p.producers[kind-1], acks)
		}
	}
}

// addProducers gives the partition an idempotent producer, and three with transactions.
func (x *writer) addProducers() {
	for len(x.p.producers) < 4 {
		x.p.producers = append(x.p.producers, x.newProducer())
	}
}

// transact writes a batch of a producer's transaction, and may end it.
func (x *writer) transact(by *producer, acks int16) {
	x.writeInTxn(by, acks)
	if x.dice.oneIn(2) {
		x.endTxn(by.txn)
		by.txn = nil
	}
}

// writeInTxn writes a batch of a producer's transaction, which it begins if necessary.
func (x *writer) writeInTxn(by *producer, acks int16) {
	if by.txn == nil {
		// A replica that has a producer's marker but not its records expects sequence 0, as in Kafka. A new epoch begins there.
		var mayHaveLostRecords bool
		x.locked(func() {
			mayHaveLostRecords = x.world.Compaction || x.world.Retention || x.world.Tiering || x.p.log().MaxStart() > 0
		})
		if mayHaveLostRecords || x.dice.oneIn(2) {
			by.epoch, by.sequence = by.epoch+1, 0
		}
		by.txn = &logmodel.Txn{Producer: by.id, Epoch: by.epoch, Commit: x.dice.oneIn(2)}
	}
	x.write(by, acks)
}

// write writes a batch, without a producer id if by is nil.
func (x *writer) write(by *producer, acks int16) {
	records := x.drawRecords(by)
	offset, attempts := x.produce(by, records, acks)
	x.locked(func() {
		// A failed attempt without a producer id may have left a copy.
		copies := 1
		if by == nil {
			copies += min(max(int(offset-x.p.log().End()), 0)/len(records), attempts-1)
		}
		x.p.log().Append(slices.Repeat(records, copies)...)
	})
	x.expectEnd(offset + int64(len(records)))
}

// expectEnd compares the model with the end that an acknowledgement implies.
func (x *writer) expectEnd(end int64) {
	var want int64
	x.locked(func() { want = x.p.log().End() })
	if end != want {
		x.fail(fmt.Errorf("%s: lost or doubled records: a write ends at offset %d, want %d", x.p, end, want))
	}
}

func (x *writer) drawRecords(by *producer) []logmodel.Record {
	room := x.dice.scale(max(x.maxBatch/20, minSegmentBytes/2), x.maxBatch)
	count := x.dice.scale(1, x.world.BatchRecords)
	var records []logmodel.Record
	for valueBytes := max(room*3/4/count-200, 20); len(records) < count; {
		r := x.drawRecord(valueBytes)
		room -= r.MaxSize()
		if room < 0 && len(records) > 0 {
			break
		}
		if by != nil {
			r.Txn = by.txn
		}
		records = append(records, r)
	}
	return records
}

func (x *writer) drawRecord(maxBytes int) logmodel.Record {
	d := x.dice
	size := pick(d, maxBytes, d.IntN(maxBytes+1))
	at := d.IntN(len(x.filler) - size)
	r := logmodel.Record{
		Time: time.Now().UnixMilli() - int64(d.IntN(x.world.TimeSpread)),
		Key:  fmt.Appendf(nil, "k%d", d.scale(1, x.world.Keys)), Value: x.filler[at : at+size],
	}

	switch {
	case !x.world.Compaction && d.oneIn(10):
		r.Key = nil
	case x.world.Tombstones && d.oneIn(6):
		r.Value = nil
		x.locked(func() { // A tombstone matters only if its key has a value.
			if l := x.p.log(); l.End() > 0 {
				if earlier := l.At(d.Int64N(l.End())); earlier.Key != nil {
					r.Key = earlier.Key
				}
			}
		})
	}
	return r
}

// produce sends a batch until it is acknowledged, and returns its offset.
func (x *writer) produce(by *producer, records []logmodel.Record, acks int16) (offset int64, attempts int) {
	encoded, err := x.encode(by, records)
	if err != nil {
		x.fail(err)
		return 0, 1
	}

	req := &kmsg.ProduceRequest{Version: int16(7 + x.dice.IntN(5)), Acks: acks, TimeoutMillis: serverTimeoutMs}
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: x.p.topic.name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: x.p.index, Records: encoded}},
	}}
	if by != nil && by.txn != nil {
		req.TransactionID = new("model")
	}

	x.persist(x.client, "write to "+x.p.String(), func() error {
		attempts++
		resp, err := ask[*kmsg.ProduceResponse](x.client, x.viewOf(x.p).leader, req)
		if err != nil {
			return err
		}
		got := resp.Topics[0].Partitions[0]
		offset = got.BaseOffset
		return x.retriable(codeError(got.ErrorCode, got.ErrorMessage))
	})
	return offset, max(attempts, 1)
}

// retriable ends the run for an error after which a client gives up, and returns it.
func (x *writer) retriable(err error) error {
	if err != nil && !kerr.IsRetriable(err) {
		x.fail(fmt.Errorf("%s refuses a valid write: %w", x.p, err))
	}
	return err
}

func (x *writer) encode(by *producer, records []logmodel.Record) (batch.View, error) {
	b := batch.NewBuilder(pick(x.dice, x.world.Codecs...))
	if by != nil {
		b.SetProducer(by.id, by.epoch, by.sequence)
		b.SetTransactional(by.txn != nil)
		by.sequence += int32(len(records))
	}
	for _, r := range records {
		b.Append(r.Time, r.Key, r.Value)
	}

	v, err := b.Bytes()
	if err == nil && x.dice.oneIn(5) { // Some clients misstate the largest timestamp, which the broker corrects.
		v.SetMaxTimestamp(v.BaseTimestamp(), false)
		v.UpdateCRC()
	}
	return v, err
}

// endTxn writes a transaction's marker. A response has no offset, so after several attempts a record shows how many have left one.
func (x *writer) endTxn(txn *logmodel.Txn) {
	x.locked(func() {
		if txn.Decided == 0 {
			txn.Decided = x.clock.Add(1)
		}
	})
	req := &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: txn.Producer, ProducerEpoch: txn.Epoch, Committed: txn.Commit,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: x.p.topic.name, Partitions: []int32{x.p.index}}},
	}}}

	attempts := int64(0)
	x.persist(x.client, "end a transaction in "+x.p.String(), func() error {
		attempts++
		resp, err := ask[*kmsg.WriteTxnMarkersResponse](x.client, x.viewOf(x.p).leader, req)
		if err != nil {
			return err
		}
		return x.retriable(kerr.ErrorForCode(resp.Markers[0].Topics[0].Partitions[0].ErrorCode))
	})

	marker := []logmodel.Record{{Txn: txn, Marker: true}}
	if attempts <= 1 {
		x.locked(func() { x.p.log().Append(marker...) })
		return
	}

	probe, offset := x.probe()
	x.locked(func() {
		markers := min(max(offset-x.p.log().End(), 1), attempts)
		x.p.log().Append(append(slices.Repeat(marker, int(markers)), probe)...)
	})
	x.expectEnd(offset + 1)
}

// probe writes one record exactly once, to learn where the log ends. The caller adds it to the model.
func (x *writer) probe() (logmodel.Record, int64) {
	r := x.drawRecord(20)
	offset, _ := x.produce(x.newProducer(), []logmodel.Record{r}, -1)
	return r, offset
}
