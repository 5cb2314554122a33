// SPDX-License-Identifier: Apache-2.0

// Package status describes a running instance, as values and as Prometheus metrics.
package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The states of an instance and of a task.
const (
	Joining   = "joining"
	Restoring = "restoring"
	Running   = "running"
	Standby   = "standby"
	Stopped   = "stopped"
)

// Instance is documented as streams.Status.
type Instance struct {
	App       string `json:"app"`
	State     string `json:"state"`
	Commits   int64  `json:"commits"`
	Rollbacks int64  `json:"rollbacks"`
	Tasks     []Task `json:"tasks"`
}

// Task is documented as streams.TaskStatus.
type Task struct {
	ID          string           `json:"id"`
	State       string           `json:"state"`
	Lag         int64            `json:"lag"`
	Processed   int64            `json:"processed"`
	Sent        int64            `json:"sent"`
	Restored    int64            `json:"restored"`
	DeadLetters int64            `json:"deadLetters"`
	Retries     int64            `json:"retries"`
	At          time.Time        `json:"at"`
	Received    map[string]int64 `json:"received,omitempty"`
	CacheBytes  int64            `json:"cacheBytes"`
	StoreBytes  map[string]int64 `json:"storeBytes"`
	Dropped     []Dropped        `json:"dropped,omitempty"`
}

// Dropped counts the records that an operator dropped for one reason.
type Dropped struct {
	Node    string `json:"node"`
	Reason  string `json:"reason"`
	Records int64  `json:"records"`
}

// Metrics returns the status in the Prometheus text format.
func Metrics(s Instance) string {
	samples := map[string][]string{}
	add := func(name string, value int64, labels ...string) {
		name = "kafka_streams_" + name
		pairs := []string{fmt.Sprintf("application_id=%q", s.App)}
		for pair := range slices.Chunk(labels, 2) {
			pairs = append(pairs, fmt.Sprintf("%s=%q", pair[0], pair[1])) // All values are printable ASCII.
		}
		samples[name] = append(samples[name], fmt.Sprintf("%s{%s} %d\n", name, strings.Join(pairs, ","), value))
	}
	add("client_state", 1, "state", s.State)
	add("commit_total", s.Commits)
	add("rollback_total", s.Rollbacks)
	for _, t := range s.Tasks {
		add("task_records_lag", t.Lag, "task_id", t.ID, "state", t.State)
		for name, value := range map[string]int64{
			"process_total": t.Processed, "records_produced_total": t.Sent, "restore_total": t.Restored,
			"dead_letters_total": t.DeadLetters, "retries_total": t.Retries, "cache_size_bytes": t.CacheBytes,
		} {
			add("task_"+name, value, "task_id", t.ID)
		}
		for _, d := range t.Dropped {
			add("task_dropped_records_total", d.Records, "task_id", t.ID, "processor_node_id", d.Node, "reason", d.Reason)
		}
		for name, size := range t.StoreBytes {
			add("state_size_bytes", size, "task_id", t.ID, "store", name)
		}
	}
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(samples)) {
		kind := "gauge"
		if strings.HasSuffix(name, "_total") {
			kind = "counter"
		}
		fmt.Fprintf(&b, "# TYPE %s %s\n%s", name, kind, strings.Join(samples[name], ""))
	}
	return b.String()
}
