// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/memory"
	"gregor/internal/broker/storage/producer"
)

// Some work needs a second copy of a log's producers, for which a node that is full of them has no room. This file decides whether
// a copy fits. Its refusals wrap a *memory.LimitError.

// retryShownFor is how long a refusal counts as a wait for memory. A follower repeats its fetch sooner, so the wait has no break.
const retryShownFor = 5 * time.Second

// largestSecondTable returns the bytes of a producer table for which even a full node has room beside its stored state.
func (m *dirMemory) largestSecondTable() int64 { return max(m.budget.Limit()/16, 1) }

// fitsSecondTable is for work that can also do without the table.
func (m *dirMemory) fitsSecondTable(bytes int64) bool {
	return bytes <= m.largestSecondTable() || m.budget.InUse()+bytes <= m.budget.Threshold()
}

// admitRetried admits the bytes of a step of replication, which is repeated after a refusal.
func (m *dirMemory) admitRetried(n Name, bytes int64) error {
	if bytes <= m.largestSecondTable() {
		return nil
	}
	if err := m.budget.Admit(memory.Producers, bytes); err != nil {
		time.AfterFunc(retryShownFor, m.budget.BeginWait(memory.Producers))
		return fmt.Errorf("the producer snapshot of %s needs %s: %w", n, bytesize.Text(bytes), err)
	}
	return nil
}

func (l *Log) producerBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.Bytes()
}

// AdmitCopyOf refuses to go on with a future log if the process has no room for the producers of old that the future log still lacks.
func (l *Log) AdmitCopyOf(old *Log) error {
	if err := old.ensureOpen(); err != nil {
		return err
	}
	m, all := &l.dir.memory, old.producerBytes()
	missing := max(all-l.producerBytes(), 0)
	if all <= m.largestSecondTable() || m.budget.InUse()+missing <= storedCeiling(m.budget.Limit()) {
		return nil
	}

	limit := &memory.LimitError{Use: memory.Producers, Limit: m.budget.Limit(), Source: m.budget.Source()}
	return fmt.Errorf("the move of %s needs %s for a copy of its producers: %w", l.name, bytesize.Text(all), limit)
}

// AdmittedSnapshot is ProducerSnapshot, unless the process has no room for the snapshot and for its copy in a response.
func (l *Log) AdmittedSnapshot(base int64) ([]byte, error) {
	if err := l.dir.memory.admitRetried(l.name, 2*l.snapshotBytes(base)); err != nil {
		return nil, err
	}
	return l.ProducerSnapshot(base)
}

// AdmitRestart precedes RestartAt. It refuses a snapshot whose producers do not fit in place of the log's own.
func (l *Log) AdmitRestart(snapshot []byte) error {
	return l.dir.memory.admitRetried(l.name, producer.BytesOfEncoded(int64(len(snapshot)))-l.producerBytes())
}
