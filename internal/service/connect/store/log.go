// SPDX-License-Identifier: Apache-2.0

// Package store keeps the configuration and the status of a Connect cluster in compacted topics, in the format
// of Kafka's workers (docs/formats/connect-topics.md). Records change the state only when they are read back.
package store

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"sync"

	"gregor/internal/service/connect/plan"
)

// Record is a record of one of the topics.
type Record struct {
	Key    string
	Value  []byte // nil: a tombstone
	Offset int64
}

// Log is a topic whose records are passed to a function, in order and one call at a time.
type Log interface {
	// Append returns when the records are durable and have been read back.
	Append(ctx context.Context, records ...Record) error
	// ReadToEnd returns when all records that were written before the call have been read.
	ReadToEnd(ctx context.Context) error
}

// Memory is the Log of a standalone worker. It stores nothing.
type Memory struct {
	Apply func([]Record)

	mu   sync.Mutex
	next int64
}

// Append implements Log.
func (m *Memory) Append(_ context.Context, records ...Record) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range records {
		records[i].Offset = m.next
		m.next++
	}
	if len(records) > 0 {
		m.Apply(records)
	}
	return nil
}

// ReadToEnd implements Log.
func (m *Memory) ReadToEnd(context.Context) error { return nil }

func newRecord(key string, value any) Record {
	b, _ := json.Marshal(value) // Strings, numbers and maps of them cannot fail.
	return Record{Key: key, Value: b}
}

// parseTaskID reads CONNECTOR-NUMBER.
func parseTaskID(id string) (plan.Job, bool) {
	i := strings.LastIndexByte(id, '-')
	n, err := strconv.ParseUint(id[i+1:], 10, 31)
	return plan.Job{Connector: id[:max(i, 0)], Task: int(n)}, i >= 0 && err == nil
}
