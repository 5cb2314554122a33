// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage/keyindex"
)

var keyRows = []row{
	{"gregor_key_index_bytes", gauge, nil, "Size of the key indexes on disk. It is not part of the sizes of logs.", ""},
	{"gregor_key_index_runs", gauge, nil, "Files of the key indexes. Their number keeps growing if merges fail.", ""},
	{"gregor_key_index_unindexed_offsets", gauge, nil, "Committed offsets that the key indexes lack.", ""},
	{"gregor_key_index_incomplete_replicas", gauge, nil, "Replicas whose key index lacks more than the newest records.", ""},
	{"gregor_key_index_failing_replicas", gauge, nil, "Replicas whose last attempt to build or merge their key index has failed.", ""},
	{"gregor_key_index_damaged_runs", gauge, nil, "Files of key indexes that were found damaged since their logs were opened. They are rebuilt.", ""},
	{"gregor_key_reads_total", counter, nil, "Responses to reads by key, one for each partition and page.", ""},
	{"gregor_key_read_scanned_bytes_total", counter, nil, "Bytes that reads by key have scanned because no index covered them.", ""},
	{"gregor_conditional_appends_total", counter, nil, "Batches whose conditions held, and that were appended.", ""},
	{"gregor_conditional_conflicts_total", counter, nil, "Batches that were refused because a condition did not hold.", ""},
}

// Keys is the state of a broker's key indexes, and the totals of their use.
type Keys struct {
	Indexes             []keyindex.Status
	Reads, ScannedBytes int64
	Appends, Conflicts  int64
}

// NewKeys makes a collector. read must not wait for a disk.
func NewKeys(read func() Keys) prometheus.Collector {
	return prometheus.CollectorFunc(func(c chan<- prometheus.Metric) {
		k := read()
		for i, value := range slices.Concat(sumIndexes(k.Indexes), []int64{k.Reads, k.ScannedBytes, k.Appends, k.Conflicts}) {
			c <- prometheus.MustNewConstMetric(keyRows[i].desc(), keyRows[i].kind, float64(value))
		}
	})
}

// sumIndexes returns the gauges in the order of keyRows.
func sumIndexes(indexes []keyindex.Status) []int64 {
	var bytes, runs, unindexed, incomplete, failing, damaged int64
	for _, s := range indexes {
		bytes += s.DiskBytes
		runs += int64(s.Runs)
		unindexed += s.Unindexed
		damaged += s.Dropped
		if s.Incomplete() {
			incomplete++
		}
		if s.Err != nil {
			failing++
		}
	}
	return []int64{bytes, runs, unindexed, incomplete, failing, damaged}
}

// KeysOf reads them from a table.
func KeysOf(table *replica.Table) Keys {
	k := Keys{Reads: table.KeyReads().Pages.Load(), ScannedBytes: table.KeyReads().ScannedBytes.Load()}
	k.Appends, k.Conflicts = table.Conditions()
	for _, p := range table.All() {
		if s := p.KeyIndex(); s.State != keyindex.Off {
			k.Indexes = append(k.Indexes, s)
		}
	}
	return k
}
