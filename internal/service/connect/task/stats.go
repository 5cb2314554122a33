// SPDX-License-Identifier: Apache-2.0

package task

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/service/connect/tablesink"
)

type stat int

const (
	recordsRead stat = iota
	recordsWritten
	recordsActive
	batches
	batchNanos
	commits
	commitFailures
	commitNanos
	lastCommitMillis
	partitionCount
	maxLag
	recordErrors
	recordsSkipped
	retries
	errorsLogged
	deadLetterRequests
	deadLetterFailures
	lastErrorMillis
	abandoned
	restarts
	probationMillis // not 0 from a failure until the task has recovered; see recovery.go
	tableGap        // 1 if a table has a gap
	tableSkipped    // 1 if a table lacks skipped records
	backlogState
	oldestPendingMillis
	plainTextRecords
	statCount
)

// maxCustomCounters bounds the series that one connector can add.
const maxCustomCounters = 100

// stats are a task's figures over all its attempts.
type stats struct {
	values [statCount]atomic.Int64

	mu     sync.Mutex
	custom map[string]int64
	// tableNames, overflow and sourceReport are each replaced as a whole.
	tableNames   atomic.Pointer[tablesink.TableNames]
	overflow     atomic.Pointer[tablesink.Overflows]
	sourceReport atomic.Pointer[tablesink.SourceReport]
}

type statsSnapshot struct {
	Values       [statCount]int64
	Custom       map[string]int64
	Overflow     *tablesink.Overflows    `json:",omitempty"`
	Tables       *tablesink.TableNames   `json:",omitempty"`
	SourceReport *tablesink.SourceReport `json:",omitempty"`
}

func (s *stats) add(which stat, n int)   { s.values[which].Add(int64(n)) }
func (s *stats) set(which stat, n int64) { s.values[which].Store(n) }
func (s *stats) get(which stat) int64    { return s.values[which].Load() }

func (s *stats) setFlag(which stat, isSet bool) {
	if isSet {
		s.set(which, 1)
	} else {
		s.set(which, 0)
	}
}

func (s *stats) addBatch(records int, began time.Time) {
	s.add(batches, 1)
	s.add(recordsRead, records)
	s.values[batchNanos].Add(int64(time.Since(began)))
}

func (s *stats) addCommit(began time.Time, err error) {
	if err != nil {
		s.add(commitFailures, 1)
		return
	}
	s.add(commits, 1)
	s.values[commitNanos].Add(int64(time.Since(began)))
	s.set(lastCommitMillis, time.Now().UnixMilli())
}

func (s *stats) addCustom(name string, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.custom == nil {
		s.custom = map[string]int64{}
	}
	if _, known := s.custom[name]; known || len(s.custom) < maxCustomCounters {
		s.custom[name] += n
	}
}

func (s *stats) snapshot() statsSnapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	snapshot := statsSnapshot{Custom: maps.Clone(s.custom), Overflow: s.overflow.Load()}
	for which := range statCount {
		snapshot.Values[which] = s.get(which)
	}
	snapshot.Tables = s.tableNames.Load()
	snapshot.SourceReport = s.sourceReport.Load()
	return snapshot
}

func (s *stats) restore(snapshot statsSnapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.custom = snapshot.Custom
	s.overflow.Store(snapshot.Overflow)
	s.tableNames.Store(snapshot.Tables)
	s.sourceReport.Store(snapshot.SourceReport)
	for which := range statCount {
		s.set(which, snapshot.Values[which])
	}
}
