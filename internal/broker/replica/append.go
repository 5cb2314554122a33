// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/replica/verdict"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/batch"
)

// Append writes the batch of one produce request for this partition, whole or
// not at all. records are borrowed and may be stamped in place. When it
// returns the records are written; they are committed once the high watermark
// is past Result.LastOffset, which AwaitCommitted waits for. A duplicate of an
// earlier append is not written again; its Result is the original's, and is
// waited for like the original. A conditional topic first compares the two.
//
// Errors are Kafka's, or a *RecordErrors or a *Conflict around one.
func (p *Partition) Append(records []byte, acks int16, o AppendOptions) (Result, error) {
	b, err := p.check(records, acks, o)
	if err != nil {
		return Result{}, err
	}

	var res Result
	if len(b.conditions) > 0 {
		res, err = p.appendIfExpected(&b, acks, o)
	} else {
		res, err = p.admitAndAppend(&b, acks, o)
	}
	if res.Duplicate && p.config.Load().Keys.Conditional() {
		if err := p.checkRetry(&b, res, lookupWait{o.Pacer, o.Turn}); err != nil {
			return Result{}, err
		}
	}
	return res, err
}

// checkedBatch is a batch as it will be stored, with the conditions that its records had; see conditional.go.
type checkedBatch struct {
	view       batch.View
	conditions []verdict.Condition
	search     conditionSearch
}

// admitAndAppend waits while the disk is behind, and then appends.
func (p *Partition) admitAndAppend(b *checkedBatch, acks int16, o AppendOptions) (Result, error) {
	defer p.watchAppend(false).End()
	if o.Pacer == nil || !p.role.Load().leads {
		return p.append(b, acks, o)
	}

	admission, err := o.Turn.admit(p, o.Pacer, len(b.view))
	if err != nil {
		return Result{}, err
	}
	defer admission.End()
	return p.append(b, acks, o)
}

// MaxBatch returns the present max.message.bytes.
func (p *Partition) MaxBatch() int { return p.config.Load().MaxMessageBytes }

// maxRatio times max.message.bytes is the size to which a batch may decompress.
const maxRatio = 100

// check is everything that needs no lock: frame, checksum, records.
func (p *Partition) check(records []byte, acks int16, o AppendOptions) (checkedBatch, error) {
	v, rest, err := batch.Next(records)
	switch {
	case errors.Is(err, batch.ErrIncomplete):
		return checkedBatch{}, &Error{kerr.InvalidRecord, errors.New("no whole batch in the request")}
	case err != nil:
		return checkedBatch{}, refuse(err)
	}
	if len(rest) > 0 {
		// Kafka drops a torn end and refuses a second batch.
		if _, _, err := batch.Next(rest); err == nil {
			return checkedBatch{}, &Error{kerr.InvalidRecord, errors.New("more than one batch in the request")}
		}
	}

	c := p.config.Load()
	attr := v.Attributes()
	switch {
	case o.NoZstd && attr.Codec() == batch.Zstd:
		return checkedBatch{}, kerr.UnsupportedCompressionType
	case len(v) > c.MaxMessageBytes && o.Origin == FromClient:
		return checkedBatch{}, &Error{kerr.MessageTooLarge, fmt.Errorf("batch of %d bytes, max.message.bytes is %d", len(v), c.MaxMessageBytes)}
	}
	if o.Origin != FromClient {
		return checkedBatch{view: v}, nil // built by this node
	}

	if err := v.CheckCRC(); err != nil {
		return checkedBatch{}, refuse(err)
	}
	if v.BaseOffset() != 0 {
		return checkedBatch{}, &Error{kerr.InvalidRecord, fmt.Errorf("base offset %d, must be 0", v.BaseOffset())}
	}

	return p.checkRecords(c, v, acks, o.Rights)
}

// checkRecords applies the topic's rules to the records of a client's batch.
func (p *Partition) checkRecords(c *TopicConfig, v batch.View, acks int16, rights ReadRights) (checkedBatch, error) {
	isConditional := c.Keys.Conditional()
	rules := c.Rules
	rules.InflateAll = rules.InflateAll || isConditional
	rules.Now = p.table.config.Now().UnixMilli()
	if !rules.Compacted && !c.Keys.Indexed() && rules.MaxInflated == 0 {
		// The limit grows with max.message.bytes, except where the cleaner or the index has to hold a whole body in memory.
		rules.MaxInflated = max(batch.DefaultMaxInflated, maxRatio*min(c.MaxMessageBytes, math.MaxInt32/maxRatio))
	}
	v, info, err := batch.Validate(v, rules)
	if err == nil && c.CheckSchemas != nil {
		err = c.CheckSchemas(v)
	}
	if err != nil {
		return checkedBatch{}, refuse(err)
	}

	b := checkedBatch{view: v}
	if info.HasConditions {
		err = p.checkWriter(c, v, acks, rights)
	}
	if err == nil && isConditional {
		b, err = p.checkKeys(c, v, info.HasConditions)
	}
	if size := len(b.view); err == nil && size > c.MaxMessageBytes {
		err = &Error{kerr.MessageTooLarge, fmt.Errorf("batch of %d bytes after recompression, max.message.bytes is %d", size, c.MaxMessageBytes)}
	}
	return b, err
}

// BeginTxn returns the verification guard for the first batch of a producer's transaction
// in this partition. It must be taken before the transaction coordinator is asked, and
// passed with the append. It is 0 if the transaction is open already.
func (p *Partition) BeginTxn(producerID int64, epoch int16, first int32, version2 bool) (uint64, error) {
	p.roleMu.RLock()
	defer p.roleMu.RUnlock()
	if r := p.role.Load(); !r.leads {
		return 0, r.refusal
	}
	if err := p.writeRefusal(); err != nil {
		return 0, err
	}
	if !p.producersKnown() {
		return 0, errProducersUnknown
	}
	g, err := p.log.Load().BeginTxn(producerID, epoch, first, version2)
	if err != nil {
		p.failed(err)
		return 0, translate(err)
	}
	return g, nil
}

// append assigns offsets and writes.
func (p *Partition) append(b *checkedBatch, acks int16, o AppendOptions) (Result, error) {
	p.roleMu.RLock()
	defer p.roleMu.RUnlock()
	if p.config.Load().Keys.Conditional() {
		p.appendMu.Lock()
		defer p.appendMu.Unlock()
	}

	v := b.view
	r := p.role.Load()
	refusal := p.writeRefusal()
	switch {
	case !r.leads:
		return Result{}, r.refusal
	case o.ExpectedEpoch != NoEpoch && o.ExpectedEpoch != r.epoch:
		return Result{}, kerr.NotLeaderForPartition
	case refusal != nil && o.Origin == FromClient:
		return Result{}, refusal
	case p.Importing():
		// A local transaction has no records here, and its marker could end one of the source. It
		// is acknowledged, because its coordinator would otherwise send it for ever.
		return Result{BaseOffset: -1, LastOffset: -1, LeaderEpoch: r.epoch}, nil
	case acks == -1 && r.underMin:
		return Result{}, kerr.NotEnoughReplicas
	case o.Origin == FromClient && v.HasProducerID() && !p.producersKnown():
		return Result{}, errProducersUnknown
	}

	log := p.log.Load()
	if o.Origin == FromClient {
		if err := p.checkFirstSequence(log, v); err != nil {
			return Result{}, err
		}
	}

	a := storage.Append{LeaderEpoch: r.epoch, Origin: storage.Client, TxnVersion: o.TxnVersion, Guarded: !o.Unguarded, Guard: o.Guard}
	if o.Origin == FromCoordinator {
		a.Origin = storage.Coordinator
	}
	a.CallerCommits = o.CallerCommits && log.Dir().CallersCommit()
	a.AwaitsCommit = acks == -1
	a.Verified = o.Origin == FromClient
	var commit Commit
	if a.CallerCommits {
		commit = Commit{dir: log.Dir(), hasPeers: r.hasPeers}
	}
	if len(b.conditions) > 0 {
		a.Refusal = p.judge(b, log, r.epoch, commit)
	}

	n := len(v)
	stamp := v.MaxTimestamp()
	stamped := v.Attributes().LogAppendTime()
	done, err := log.Append(v, a)
	if a.Refusal != nil && errors.Is(err, a.Refusal) {
		return Result{}, a.Refusal
	}
	if errors.Is(err, storage.ErrOutOfOrderSequence) && p.mayBeReplaced() {
		// Differs from Kafka, which reports lost records although a newer leader may have the batches in between.
		return Result{}, kerr.NotLeaderForPartition
	}
	if err != nil {
		p.failed(err)
		return Result{}, translate(err)
	}

	if !done.Duplicate {
		p.wrote(log.End(), log.Flushed(), n, p.now())
		if len(b.conditions) > 0 {
			p.indexAppended(v) // The next condition then need not read this batch.
		}
	}

	res := Result{
		BaseOffset: done.First, LastOffset: done.Last, LogAppendTime: batch.NoTimestamp,
		LogStart: p.startOf(log), LeaderEpoch: r.epoch, Duplicate: done.Duplicate, Uncommitted: commit,
	}
	switch {
	case done.Duplicate:
		res.LogAppendTime = done.Timestamp
	case stamped:
		res.LogAppendTime = stamp
	}
	return res, nil
}

// refuse gives Kafka's error for what package batch found wrong.
func refuse(err error) error {
	var faults *batch.RecordErrors
	switch {
	case errors.As(err, &faults):
		e := &RecordErrors{Err: kerr.InvalidRecord, Message: faults.Message}
		if faults.Timestamp {
			e.Err = kerr.InvalidTimestamp
		}
		for _, r := range faults.Records {
			e.Records = append(e.Records, RecordError(r))
		}
		return e
	case errors.Is(err, kerr.NotEnoughReplicas):
		return &Error{kerr.NotEnoughReplicas, err}
	case errors.Is(err, batch.ErrTooLarge):
		return &Error{kerr.MessageTooLarge, err}
	case errors.Is(err, batch.ErrCorrupt):
		return &Error{kerr.CorruptMessage, err}
	}
	return &Error{kerr.InvalidRecord, err}
}
