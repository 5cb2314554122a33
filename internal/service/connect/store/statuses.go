// SPDX-License-Identifier: Apache-2.0

package store

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/tablesink"
)

// The states of connectors and tasks.
const (
	Unassigned = "UNASSIGNED"
	Running    = "RUNNING"
	Paused     = "PAUSED"
	Failed     = "FAILED"
	Restarting = "RESTARTING"
	Stopped    = "STOPPED"
)

// Keys of the status topic (KafkaStatusBackingStore.java).
const (
	connectorStatusPrefix = "status-connector-"
	taskStatusPrefix      = "status-task-"
	topicStatusPrefix     = "status-topic-"
	topicSeparator        = ":connector-"
)

// seenTopicPrefix is Gregor's own. Kafka's workers skip such a record with a warning.
const seenTopicPrefix = "gregor-seen-topic-"

// Status is what a worker reports about a job.
type Status struct {
	State      string `json:"state"`
	Trace      string `json:"trace,omitempty"`
	WorkerID   string `json:"worker_id"`
	Generation int32  `json:"generation"`
	Version    string `json:"version,omitempty"`
	Behaviour  string `json:"behaviour,omitempty"` // the version of behaviour with which the job runs

	// StalledSince, in milliseconds, and Obstacle are those of task.Stall. Kafka's workers ignore them.
	StalledSince int64  `json:"stalled_since,omitempty"`
	Obstacle     string `json:"obstacle,omitempty"`
	// Need says why a running or paused task needs an administrator. Kafka's workers ignore it.
	Need string `json:"needs_administrator,omitempty"`

	// OldestPending, in milliseconds, is the time of the oldest record that a task's tables lack. It is set only while that record
	// is late, and Expiring only if retention will soon delete it. Kafka's workers ignore both.
	OldestPending int64 `json:"oldest_pending,omitempty"`
	Expiring      bool  `json:"expiring,omitempty"`
	// Backlog is zero unless a running task keeps tables. Kafka's workers ignore it.
	Backlog BacklogSample `json:"backlog,omitzero"`
	// SourceReport is empty unless a running task is a source of exact copies. Kafka's workers ignore it.
	SourceReport tablesink.SourceReport `json:"copies,omitempty"`
}

// Fact returns the status as the judge takes it.
func (s Status) Fact(j plan.Job) diagnose.ConnectorJob {
	fact := diagnose.ConnectorJob{
		Connector: j.Connector, Name: "the connector", Worker: s.WorkerID, Failed: s.State == Failed, Trace: s.Trace,
	}
	if j.IsTask() {
		fact.Name = fmt.Sprint("task ", j.Task)
	}
	if s.State == Running && s.StalledSince != 0 {
		fact.StalledSince, fact.Obstacle = time.UnixMilli(s.StalledSince), s.Obstacle
	}
	if s.State == Running || s.State == Paused {
		fact.Need = s.Need
	}
	if s.State == Running && s.OldestPending != 0 {
		fact.Overdue = max(time.Since(time.UnixMilli(s.OldestPending)), time.Minute) // The reader's clock may be behind.
		fact.Expiring = s.Expiring
	}
	return fact
}

// TablesFact returns what a task says about its tables, as the judge takes it.
func (s Status) TablesFact(j plan.Job) diagnose.Tables {
	b := s.Backlog
	t := diagnose.Tables{Connector: j.Connector, Task: j.Task, Overflow: b.Overflow, OverflowAt: time.UnixMilli(b.OverflowAt)}
	if b.HasGap {
		t.Gap = b.GapNote()
	}
	tables, count := s.SourceReport.GivenUp()
	t.GivenUpCount = count
	for _, table := range tables {
		t.GivenUp = append(t.GivenUp, diagnose.GivenUpTable(table))
	}
	return t
}

// TopicUse says that a connector has read or written a topic (KIP-558).
type TopicUse struct{ Connector, Topic string }

// SeenTopic says that a sink has found a topic, even an empty one. Unlike a TopicUse, it stays as long as the connector.
type SeenTopic struct{ Connector, Topic string }

// Record returns the record that stores the fact.
func (t SeenTopic) Record() Record { return newRecord(t.Tombstone().Key, struct{}{}) }

// Tombstone removes the fact.
func (t SeenTopic) Tombstone() Record {
	return Record{Key: seenTopicPrefix + t.Topic + topicSeparator + t.Connector}
}

// StatusSnapshot is the content of the status topic. It is immutable.
type StatusSnapshot struct {
	Jobs   map[plan.Job]Status
	Topics map[TopicUse]bool
	Seen   map[SeenTopic]bool
}

// Record returns the record that reports the status for a job.
func (s Status) Record(j plan.Job) Record { return newRecord(StatusTombstone(j).Key, s) }

// StatusTombstone removes a job's status.
func StatusTombstone(j plan.Job) Record {
	if j.IsTask() {
		return Record{Key: taskStatusPrefix + j.String()}
	}
	return Record{Key: connectorStatusPrefix + j.Connector}
}

// Record returns the record by which a task reports the use.
func (u TopicUse) Record(task int, now time.Time) Record {
	topic := map[string]any{"name": u.Topic, "connector": u.Connector, "task": task, "discoverTimestamp": now.UnixMilli()}
	return newRecord(u.Tombstone().Key, map[string]any{"topic": topic})
}

// Tombstone removes the use.
func (u TopicUse) Tombstone() Record {
	return Record{Key: topicStatusPrefix + u.Topic + topicSeparator + u.Connector}
}

// Statuses turns the records of the status topic into snapshots.
type Statuses struct {
	Watched[StatusSnapshot]
	log *slog.Logger
}

// NewStatuses returns the state of an empty topic.
func NewStatuses(log *slog.Logger) *Statuses {
	s := &Statuses{log: log}
	s.Store(StatusSnapshot{Jobs: map[plan.Job]Status{}, Topics: map[TopicUse]bool{}, Seen: map[SeenTopic]bool{}})
	return s
}

// Apply publishes the snapshot that follows from records. Like Kafka, it skips malformed ones.
func (s *Statuses) Apply(records []Record) {
	old := s.Load()
	next := StatusSnapshot{Jobs: maps.Clone(old.Jobs), Topics: maps.Clone(old.Topics), Seen: maps.Clone(old.Seen)}
	for _, r := range records {
		if !next.apply(r) {
			s.log.Warn("skipped a malformed record of the status topic", "key", r.Key, "offset", r.Offset)
		}
	}
	s.Store(next)
}

func (s StatusSnapshot) apply(r Record) bool {
	if name, ok := strings.CutPrefix(r.Key, connectorStatusPrefix); ok {
		return s.setJob(plan.ConnectorJob(name), r.Value)
	}
	if id, ok := strings.CutPrefix(r.Key, taskStatusPrefix); ok {
		j, ok := parseTaskID(id)
		return ok && s.setJob(j, r.Value)
	}
	if id, ok := strings.CutPrefix(r.Key, seenTopicPrefix); ok {
		return setTopic(s.Seen, id, r.Value)
	}
	id, ok := strings.CutPrefix(r.Key, topicStatusPrefix)
	return ok && setTopic(s.Topics, id, r.Value)
}

func setTopic[K TopicUse | SeenTopic](set map[K]bool, id string, value []byte) bool {
	switch topic, connector, ok := strings.Cut(id, topicSeparator); {
	case !ok:
		return false
	case value == nil:
		delete(set, K{connector, topic})
	default:
		set[K{connector, topic}] = true
	}
	return true
}

func (s StatusSnapshot) setJob(j plan.Job, value []byte) bool {
	if value == nil {
		delete(s.Jobs, j)
		return true
	}
	var status Status
	if json.Unmarshal(value, &status) != nil || status.State == "" {
		return false
	}
	s.Jobs[j] = status
	return true
}
