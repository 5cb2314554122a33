// SPDX-License-Identifier: Apache-2.0

// Package status describes a running instance, as values and as Prometheus metrics.
package status

import "time"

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

	Paused        bool    `json:"paused"`
	CommitLatency Latency `json:"commitLatency"`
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

	ProcessSeconds float64 `json:"processSeconds"`
	RecordLatency  Latency `json:"recordLatency"`

	Late           int64    `json:"late"`
	WaitsFor       []string `json:"waitsFor,omitempty"`
	WaitSeconds    float64  `json:"waitSeconds"`
	UnsafeToGoBack bool     `json:"unsafeToGoBack"`
}

// Dropped counts the records that an operator dropped for one reason.
type Dropped struct {
	Node    string `json:"node"`
	Reason  string `json:"reason"`
	Records int64  `json:"records"`
}
