// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/broker/api"
	"gregor/internal/broker/coord"
	"gregor/internal/protocol/batch"
)

// memoryAccount is this node's part in the budget of the process. The start adds its counters, and the stop removes them.
type memoryAccount struct {
	budget *memory.Budget
	log    *slog.Logger
	stops  []func()

	mu     sync.Mutex // It guards logged.
	logged map[memory.Use]time.Time
}

// refusalLogInterval is the least time between two log lines for one use. Refused clients try again and again.
const refusalLogInterval = 10 * time.Second

// countDecompression runs once, because all nodes of a process share the slots for decompression.
var countDecompression sync.Once

func newMemoryAccount(limit int64, log *slog.Logger) *memoryAccount {
	budget := memory.Process()
	if limit > 0 {
		budget.SetLimit(limit)
	}
	countDecompression.Do(func() { budget.Count(memory.Decompression, batch.DecompressionBytes) })
	return &memoryAccount{budget: budget, log: log, logged: map[memory.Use]time.Time{}}
}

// logLimit warns of a setting that cannot prevent a kill.
func (m *memoryAccount) logLimit() {
	m.log.Debug("memory limit", "bytes", m.budget.Limit(), "source", m.budget.Source())
	if m.budget.Source() != memory.FromSetting {
		return
	}
	if system, source := memory.SystemLimit(); source != memory.Assumed && system < m.budget.Limit() {
		m.log.Warn("gregor.memory.bytes is more than the system allows, so the process may be killed", "bytes", m.budget.Limit(), "allowed", system, "by", source)
	}
}

// admit implements api.Admit. It logs refusals, because many responses have no room for a message.
func (m *memoryAccount) admit(use memory.Use, bytes int64) error {
	err := m.budget.Admit(use, bytes)
	if err == nil {
		return nil
	}

	m.mu.Lock()
	isDue := time.Since(m.logged[use]) >= refusalLogInterval
	if isDue {
		m.logged[use] = time.Now()
	}
	m.mu.Unlock()

	if isDue {
		m.log.Warn("new work of clients is refused", "use", use, "error", err, "refusals", m.budget.Refused(use))
	}
	return err
}

func (m *memoryAccount) count(use memory.Use, held func() int64) {
	m.stops = append(m.stops, m.budget.Count(use, held))
}

func (m *memoryAccount) close() {
	for _, stop := range m.stops {
		stop()
	}
	m.stops = nil
}

// countMemory reports the memory of connections and requests.
func (s *server) countMemory() {
	s.account.count(memory.Requests, s.wire.BufferBytes)
	s.account.count(memory.Connections, s.wire.ConnectionBytes)
	s.account.stops = append(s.account.stops, s.account.budget.CountKernel(s.wire.SocketBytes))
}

// admitPartitions returns c so that it refuses partitions for which the node has no memory.
func (n *Node) admitPartitions(c api.Controller) api.Controller {
	return &api.PartitionAdmission{
		Next: c, Images: n, Admit: n.server.account.admit, Peers: n.replicas.headroom.Peers,
		Defaults: func() (int32, int16) {
			defaults := n.live.Broker().Creation
			return defaults.NumPartitions, defaults.ReplicationFactor
		},
	}
}

const (
	// shardBytesAge is how long a sum over the shards is reused, because it visits every group.
	shardBytesAge = 5 * time.Second
	// shardBytesTimeout keeps a shard that waits for its disk from delaying the metrics.
	shardBytesTimeout = 250 * time.Millisecond
)

// sizedShard is the shard of a coordinator that can estimate its memory.
type sizedShard interface {
	coord.Shard
	Bytes() int64
}

// shardBytes returns a counter of the memory of a coordinator's shards. While one does not answer, it returns the last sum.
func shardBytes[S sizedShard](shards *coord.Runtime[S]) func() int64 {
	var mu sync.Mutex
	var last int64
	var asked time.Time
	return func() int64 {
		mu.Lock()
		defer mu.Unlock()
		if age := time.Since(asked); age >= 0 && age < shardBytesAge {
			return last
		}

		ctx, cancel := context.WithTimeout(context.Background(), shardBytesTimeout)
		defer cancel()
		var sum atomic.Int64 // A read that ctx has ended may still run.
		if shards.ReadAll(ctx, func(_ int32, s S) { sum.Add(s.Bytes()) }) == nil {
			last = sum.Load()
		}
		asked = time.Now()
		return last
	}
}
