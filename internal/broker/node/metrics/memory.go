// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/diagnose/activity"
)

const (
	memoryLimit = iota
	memoryInUse
	memoryThreshold
	memoryHeld
	memoryShare
	memoryBorrowed
	memoryWaiting
	memoryWaits
	memoryRefusals
)

var memoryRows = []row{
	memoryLimit:     {"gregor_memory_limit_bytes", gauge, []string{"source"}, "The memory limit of the process, from gregor.memory.bytes, its cgroup or its machine.", ""},
	memoryInUse:     {"gregor_memory_in_use_bytes", gauge, nil, "Memory of the process and its Java child, without garbage and page cache, as of the last garbage collection.", ""},
	memoryThreshold: {"gregor_memory_threshold_bytes", gauge, nil, "Memory in use from which new partitions are refused. Groups, producers and connections follow a little later.", ""},
	memoryHeld:      {"gregor_memory_held_bytes", gauge, []string{"use"}, "Memory by use. That of stored state is estimated, and other is the rest of what is in use.", ""},
	memoryShare:     {"gregor_memory_share_bytes", gauge, []string{"use"}, "The part of the limit from which a use is sized unless a setting sizes it. Stored state has none.", ""},
	memoryBorrowed:  {"gregor_memory_borrowed_bytes", gauge, []string{"use"}, "Memory that a use has borrowed beyond its share, because the process had it free.", ""},
	memoryWaits:     {"gregor_memory_waits_total", counter, []string{"use"}, "Jobs that had to wait for memory, however briefly.", ""},
	memoryWaiting:   {"gregor_memory_waiting", gauge, []string{"use"}, "Jobs that wait for memory now, because their share is full and nothing can be borrowed.", ""},
	memoryRefusals:  {"gregor_memory_refusals_total", counter, []string{"use"}, "New work of clients for which there was no memory.", ""},
}

// memoryCollector describes its metrics without collecting them, which would call the counters of other nodes in the process.
type memoryCollector func() activity.Memory

// NewMemory makes a collector of what describe returns.
func NewMemory(describe func() activity.Memory) prometheus.Collector {
	return new(memoryCollector(describe))
}

func (*memoryCollector) Describe(c chan<- *prometheus.Desc) {
	for i := range memoryRows {
		c <- memoryRows[i].desc()
	}
}

func (describe *memoryCollector) Collect(c chan<- prometheus.Metric) {
	send := func(i int, value int64, labels ...string) {
		c <- prometheus.MustNewConstMetric(memoryRows[i].desc(), memoryRows[i].kind, float64(value), labels...)
	}

	m := (*describe)()
	send(memoryLimit, m.Limit, m.Source)
	send(memoryInUse, m.InUse)
	send(memoryThreshold, m.Threshold)
	for _, u := range m.Uses {
		send(memoryHeld, u.Held, u.Name)
		send(memoryRefusals, u.Refused, u.Name)
		if u.Share > 0 {
			send(memoryShare, u.Share, u.Name)
			send(memoryBorrowed, u.Borrowed, u.Name)
			send(memoryWaiting, u.Waiting, u.Name)
			send(memoryWaits, u.Waits, u.Name)
		}
	}
}
