// SPDX-License-Identifier: Apache-2.0

package status

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const prefix = "kafka_streams_"

// exposition collects the lines of each metric family.
type exposition struct {
	app     string
	samples map[string][]string
	kinds   map[string]string
}

func (e *exposition) sample(family, kind, suffix string, value float64, labels []string) {
	pairs := []string{fmt.Sprintf("application_id=%q", e.app)}
	for pair := range slices.Chunk(labels, 2) {
		pairs = append(pairs, fmt.Sprintf("%s=%q", pair[0], pair[1])) // All values are printable ASCII.
	}
	line := fmt.Sprintf("%s{%s} %s\n", prefix+family+suffix, strings.Join(pairs, ","), strconv.FormatFloat(value, 'f', -1, 64))
	e.samples[family] = append(e.samples[family], line)
	e.kinds[family] = kind
}

func (e *exposition) add(name string, value int64, labels ...string) {
	kind := "gauge"
	if strings.HasSuffix(name, "_total") {
		kind = "counter"
	}
	e.sample(name, kind, "", float64(value), labels)
}

// Differs from Kafka, which reports recent averages in milliseconds, for each thread or operator. Prometheus expects
// seconds, and computes the average of any period from a sum and a count.
func (e *exposition) addLatency(name string, l Latency, labels ...string) {
	e.sample(name+"_seconds", "summary", "_sum", l.Seconds, labels)
	e.sample(name+"_seconds", "summary", "_count", float64(l.Count), labels)
	e.sample(name+"_max_seconds", "gauge", "", l.MaxSeconds, labels)
}

func (e *exposition) addTask(t Task) {
	e.add("task_records_lag", t.Lag, "task_id", t.ID, "state", t.State)
	for name, value := range map[string]int64{
		"process_total": t.Processed, "records_produced_total": t.Sent, "restore_total": t.Restored,
		"dead_letters_total": t.DeadLetters, "retries_total": t.Retries, "cache_size_bytes": t.CacheBytes,
		"late_records_total": t.Late, "unsafe_to_go_back": oneIf(t.UnsafeToGoBack),
	} {
		e.add("task_"+name, value, "task_id", t.ID)
	}
	e.sample("task_process_seconds_total", "counter", "", t.ProcessSeconds, []string{"task_id", t.ID})
	e.addLatency("task_record_e2e_latency", t.RecordLatency, "task_id", t.ID)
	for _, upstream := range t.WaitsFor {
		e.sample("task_upstream_wait_seconds", "gauge", "", t.WaitSeconds, []string{"task_id", t.ID, "upstream_task_id", upstream})
	}
	for _, d := range t.Dropped {
		e.add("task_dropped_records_total", d.Records, "task_id", t.ID, "processor_node_id", d.Node, "reason", d.Reason)
	}
	for name, size := range t.StoreBytes {
		e.add("state_size_bytes", size, "task_id", t.ID, "store", name)
	}
}

func oneIf(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// Metrics returns the status in the Prometheus text format.
func Metrics(s Instance) string {
	e := exposition{s.App, map[string][]string{}, map[string]string{}}
	e.add("client_state", 1, "state", s.State)
	e.add("client_paused", oneIf(s.Paused))
	e.add("commit_total", s.Commits)
	e.add("rollback_total", s.Rollbacks)
	e.addLatency("commit_latency", s.CommitLatency)
	for _, t := range s.Tasks {
		e.addTask(t)
	}
	var b strings.Builder
	for _, family := range slices.Sorted(maps.Keys(e.samples)) {
		fmt.Fprintf(&b, "# TYPE %s %s\n%s", prefix+family, e.kinds[family], strings.Join(e.samples[family], ""))
	}
	return b.String()
}
