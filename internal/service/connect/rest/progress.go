// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/service/connect/behaviour"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/service/httpd"
)

// ProgressPath is Gregor's own route: a list of ConnectorStatus in which tasks have their Progress.
const ProgressPath = "/gregor/status"

// Progress is what only the worker of a task knows. It changes too often for the status topic.
type Progress struct {
	Waiting       string `json:"waiting,omitempty"`
	PositionAgeMs *int64 `json:"position_age_ms"` // since the last commit; null before the first
	Records       int64  `json:"records"`
	Restarts      int    `json:"restarts"`
	MemoryBytes   int64  `json:"memory_bytes"`
	Done          bool   `json:"done"`
	// StalledSince and Obstacle are set while the task runs and fails at its work.
	StalledSince time.Time `json:"stalled_since,omitzero"`
	Obstacle     string    `json:"obstacle,omitempty"`
	// Need says why a running or paused task needs an administrator.
	Need string `json:"needs_administrator,omitempty"`
	// PlainText counts the records in which the transform Expr has looked for fields, and has found plain text.
	PlainText int64 `json:"plain_text_records,omitempty"`
	// Skipped counts the bad records that errors.tolerance has skipped.
	Skipped int64 `json:"skipped,omitempty"`
	// GivenUp has the first tables without which a source keeps running.
	GivenUp []tablesink.GivenUpTable `json:"given_up,omitempty"`

	// HasTables is set if the task keeps tables equal to its topics. Only then are the following fields set.
	HasTables bool `json:"has_tables,omitempty"`
	// Overflow counts the values that fit no column, by field.
	Overflow tablesink.Overflows `json:"overflow,omitempty"`
	// HasGap is set if a table may differ from its source permanently, even when no record is pending.
	HasGap bool `json:"has_gap,omitempty"`
	tablesink.TableNames
	// HasSkipped is set if a table lacks bad records that errors.tolerance has skipped.
	HasSkipped bool `json:"has_skipped,omitempty"`
	// PendingAgeMs is the age of the oldest record that is not in its table. It is 0 if there is none, and absent if that is unknown.
	PendingAgeMs *int64 `json:"pending_age_ms,omitempty"`
	// Behind is set if that record is late, and Expiring if retention will also delete it soon.
	Behind   bool `json:"behind,omitempty"`
	Expiring bool `json:"expiring,omitempty"`
}

// PlainTextNote describes PlainText. It is empty if there is no such record.
func (p *Progress) PlainTextNote() string {
	if p.PlainText == 0 {
		return ""
	}
	return fmt.Sprint("records of plain text, in which Expr has found no fields: ", p.PlainText)
}

func (a *API) progress(ctx context.Context, r request) (response, error) {
	if err := a.Herder.AwaitReadable(ctx); err != nil {
		return response{}, err
	}
	s, all := a.Herder.Snapshot(), []ConnectorStatus{}
	remote := map[string]map[plan.Job]*JobStatus{} // The outer key is the worker.
	names, inJava := a.listed(ctx, r, s)
	for _, name := range names {
		var c ConnectorStatus
		if s.Has(plan.ConnectorJob(name)) {
			c = a.builtInProgress(s, name)
			c.warnOfExpiry(a.Herder.Keeper.Err(name))
		} else {
			c = a.javaProgress(inJava[name])
			c.warnOfExpiry(a.Java.Keeper.Err(name))
		}
		for i := range c.Tasks {
			j, t := plan.Job{Connector: name, Task: i}, &c.Tasks[i]
			workerKnowsMore := c.Runtime == "" || t.State == store.Failed
			if workerKnowsMore && t.WorkerID != "" && t.WorkerID != a.Herder.WorkerID {
				if remote[t.WorkerID] == nil {
					remote[t.WorkerID] = map[plan.Job]*JobStatus{}
				}
				remote[t.WorkerID][j] = t
			}
		}
		all = append(all, c)
	}
	if r.flag("forward", true) {
		var asking sync.WaitGroup
		for worker, tasks := range remote {
			asking.Go(func() { a.addRemoteProgress(ctx, worker, tasks) })
		}
		asking.Wait()
	}
	return ok(all)
}

// warnOfExpiry takes the reason why the worker cannot keep a sink's offsets, which may be nil. A task that works keeps them itself.
func (c *ConnectorStatus) warnOfExpiry(reason error) {
	works := func(t JobStatus) bool {
		return t.State == store.Running && (t.Progress == nil || t.Progress.StalledSince.IsZero())
	}
	if reason != nil && !slices.ContainsFunc(c.Tasks, works) {
		c.Connector.Warning = herder.ExpiryWarning + ": " + reason.Error()
	}
}

func (a *API) builtInProgress(s store.Snapshot, name string) ConnectorStatus {
	c := a.statusOf(name, s.Connectors[name], store.Restart{})
	c.Behaviour = behaviour.Label(a.Herder.Behaviour(s, name))
	for i, t := range c.Tasks {
		c.Tasks[i].Progress = a.localProgress(plan.Job{Connector: name, Task: i}, t.State)
	}
	return c
}

func (a *API) localProgress(j plan.Job, state string) *Progress {
	s, here := a.Herder.Progress(j)
	if !here && state == store.Unassigned {
		return &Progress{Waiting: a.Herder.WhyUnassigned()}
	} else if !here {
		return nil
	}
	p := &Progress{Waiting: s.Waiting, Records: s.Records, Restarts: s.Restarts, MemoryBytes: s.MemoryUsed, Done: s.Done}
	p.StalledSince, p.Obstacle = s.Stall.Since, s.Stall.Obstacle
	p.Need, p.PlainText = s.Need, s.PlainText
	p.Skipped = s.Skipped
	if !s.PositionTime.IsZero() {
		p.PositionAgeMs = new(time.Since(s.PositionTime).Milliseconds())
	}

	p.GivenUp, _ = s.SourceReport.GivenUp()
	p.HasGap, p.HasSkipped = s.Backlog.HasGap, s.Backlog.HasSkipped
	p.TableNames = s.Backlog.Names
	p.HasTables = s.Backlog.State != 0
	if s.Overflow != nil {
		p.Overflow = *s.Overflow
	}
	if age, known := s.Backlog.Age(time.Now()); known {
		p.PendingAgeMs = new(age.Milliseconds())
	}
	p.Behind = s.State == store.Running && s.Backlog.State >= tablesink.Late
	p.Expiring = p.Behind && s.Backlog.State == tablesink.Expiring
	return p
}

// addRemoteProgress leaves the tasks as they are if their worker is Kafka's or does not respond.
func (a *API) addRemoteProgress(ctx context.Context, worker string, tasks map[plan.Job]*JobStatus) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	scheme, _, _ := strings.Cut(a.Herder.URL, ":")
	var all []ConnectorStatus
	call := Call{Method: http.MethodGet, URL: scheme + "://" + worker + ProgressPath + "?forward=false"}
	if call.Do(ctx, a.Server.Client(), &all) != nil {
		return
	}
	for _, c := range all {
		for i, t := range c.Tasks {
			if local := tasks[plan.Job{Connector: c.Name, Task: i}]; local != nil {
				local.Progress = t.Progress
				if c.Runtime != "" && t.State == local.State {
					local.Trace = t.Trace // It has the errors from that worker's log.
				}
			}
		}
	}
}

// FetchStatuses asks the worker at url for all connectors. If it is Kafka's, they have no Progress.
func FetchStatuses(ctx context.Context, client *http.Client, url string) ([]ConnectorStatus, error) {
	all := []ConnectorStatus{}
	err := Call{Method: http.MethodGet, URL: url + ProgressPath}.Do(ctx, client, &all)
	if refused, ok := errors.AsType[*httpd.Error](err); !ok || refused.Status != http.StatusNotFound {
		return all, err
	}
	var expanded map[string]struct{ Status ConnectorStatus }
	err = Call{Method: http.MethodGet, URL: url + "/connectors?expand=status"}.Do(ctx, client, &expanded)
	for _, name := range slices.Sorted(maps.Keys(expanded)) {
		all = append(all, expanded[name].Status)
	}
	return all, err
}
