// SPDX-License-Identifier: Apache-2.0

package history

import "sync"

// Instance is one run of a program with a transactional id.
type Instance struct {
	ID string // transactional
	// Began is when it requested a producer id, and Ready when it got the response, 0 if
	// never. From then on, earlier instances with the same transactional id are fenced.
	Began, Ready int64
}

// Txn is one transaction of an instance.
type Txn struct {
	Instance int
	Name     string
	Writes   []Write
	// Takes has its inputs, whose offsets are committed with it.
	Takes []Take
	// Tried is when its commit was requested; 0: never.
	Tried, Ended int64
	Outcome      Outcome // Done: committed; Rejected: it was aborted
}

// Write is one record of a transaction.
type Write struct {
	Partition    Partition
	Value        string
	From         string // the value of its input
	Began, Ended int64
	Outcome      Outcome
}

// Take is an input of a transaction.
type Take struct {
	Partition Partition
	Offset    int64
	Value     string
}

// Stage says what the transactions of one group do: for each record in From they write
// Copies records to To.
type Stage struct {
	Group    string
	From, To string
	Copies   int
}

// Find is a record that a read_committed consumer got.
type Find struct {
	Partition Partition
	Offset    int64
	Value     string
	At        int64
}

// Txns has all operations of the transactional clients of one run.
type Txns struct {
	Stages    []Stage
	Instances []Instance
	Txns      []Txn
	Finds     []Find

	// The final state: the records that read_committed and read_uncommitted consumers
	// get, and the committed offsets by group.
	Committed, Everything []Find
	Offsets               map[string]map[Partition]int64
}

// TxnRecorder records Txns while clients run. The zero value is ready to use.
type TxnRecorder struct {
	mu    sync.Mutex // guards the rest; a leaf
	clock int64
	h     Txns
}

func (r *TxnRecorder) tick() int64 {
	r.clock++
	return r.clock
}

// Stage records what the transactions of a group do.
func (r *TxnRecorder) Stage(s Stage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.h.Stages = append(r.h.Stages, s)
}

// Start records that an instance requests its producer id. Call ready when it has it.
func (r *TxnRecorder) Start(id string) (instance int, ready func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := len(r.h.Instances)
	r.h.Instances = append(r.h.Instances, Instance{ID: id, Began: r.tick()})
	return i, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.h.Instances[i].Ready = r.tick()
	}
}

// Begin records that an instance begins a transaction with these inputs.
func (r *TxnRecorder) Begin(instance int, name string, takes []Take) (txn int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.h.Txns = append(r.h.Txns, Txn{Instance: instance, Name: name, Takes: takes})
	return len(r.h.Txns) - 1
}

// Write records that a record is about to be sent. Call answer when there is a response.
func (r *TxnRecorder) Write(txn int, p Partition, value, from string) (answer func(Outcome)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := &r.h.Txns[txn]
	i := len(t.Writes)
	t.Writes = append(t.Writes, Write{Partition: p, Value: value, From: from, Began: r.tick()})
	return func(o Outcome) {
		r.mu.Lock()
		defer r.mu.Unlock()
		w := &r.h.Txns[txn].Writes[i]
		w.Ended, w.Outcome = r.tick(), o
	}
}

// Try records that the commit of a transaction is about to be requested.
func (r *TxnRecorder) Try(txn int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.h.Txns[txn].Tried = r.tick()
}

// End records the outcome of a transaction, as its client knows it.
func (r *TxnRecorder) End(txn int, o Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.h.Txns[txn].Ended, r.h.Txns[txn].Outcome = r.tick(), o
}

// Find records what a read_committed consumer got.
func (r *TxnRecorder) Find(p Partition, records []Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := r.tick()
	for _, x := range records {
		r.h.Finds = append(r.h.Finds, Find{Partition: p, Offset: x.Offset, Value: x.Value, At: at})
	}
}

// Finish records the final content of a log, for read_committed consumers or for others.
func (r *TxnRecorder) Finish(p Partition, records []Record, committed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := r.tick()
	for _, x := range records {
		if committed {
			r.h.Committed = append(r.h.Committed, Find{Partition: p, Offset: x.Offset, Value: x.Value, At: at})
		} else {
			r.h.Everything = append(r.h.Everything, Find{Partition: p, Offset: x.Offset, Value: x.Value, At: at})
		}
	}
}

// Offset records the final committed offset of a group.
func (r *TxnRecorder) Offset(group string, p Partition, offset int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.h.Offsets == nil {
		r.h.Offsets = map[string]map[Partition]int64{}
	}
	if r.h.Offsets[group] == nil {
		r.h.Offsets[group] = map[Partition]int64{}
	}
	r.h.Offsets[group][p] = offset
}

// Txns returns the history. Call it after the clients have ended.
func (r *TxnRecorder) Txns() *Txns {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &r.h
}
