// SPDX-License-Identifier: Apache-2.0

// Package signals reads Debezium's signals, and decides what they do to the incremental snapshots. It does no I/O.
package signals

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/base/javaregexp"
	"gregor/internal/base/textfile"
)

// The types of signals.
const (
	Execute = "execute-snapshot"
	Stop    = "stop-snapshot"
	Pause   = "pause-snapshot"
	Resume  = "resume-snapshot"
	Log     = "log"
)

// maxBytes limits a signal and the jobs that signals queue, since those are part of every offset.
const maxBytes = 256 << 10

// Signal is a row of the table of signals, or a record of their topic.
type Signal struct {
	ID, Type string
	Data     json.RawMessage
}

// IsWatermark reports whether Debezium has written the signal for itself.
func (s Signal) IsWatermark() bool { return strings.HasPrefix(s.Type, "snapshot-window-") }

// FromRecord reads the value of a record.
func FromRecord(value []byte) (s Signal, _ error) {
	if err := json.Unmarshal(textfile.TrimMark(value), &s); err != nil {
		return s, fmt.Errorf(`it must be a JSON object with "type" and "data": %w`, err)
	}
	return s, nil
}

// request is the data of a signal that starts or stops snapshots.
type request struct {
	Type       string   `json:"type"`
	Tables     []string `json:"data-collections"`
	Surrogate  string   `json:"surrogate-key"`
	Condition  string   `json:"additional-condition"`
	Conditions []struct {
		Table  string `json:"data-collection"`
		Filter string `json:"filter"`
	} `json:"additional-conditions"`
}

// Apply returns the state after a signal. tables are those that can be read, as SCHEMA.TABLE. With an error the signal has no effect.
func (s Signal) Apply(state offset.Incremental, tables []string) (offset.Incremental, error) {
	switch s.Type {
	case Log:
		return state, nil
	case Pause, Resume:
		state.Paused = s.Type == Pause && len(state.Jobs) > 0
		return state, nil
	case Execute, Stop:
	default:
		return state, fmt.Errorf("the type %.40q is none of %s, %s, %s, %s and %s", s.Type, Execute, Stop, Pause, Resume, Log)
	}

	r, err := parseRequest(s.Data)
	if err != nil {
		return state, err
	}
	if s.Type == Stop {
		return r.stop(state)
	}
	return r.execute(state, tables)
}

// parseRequest refuses unknown members, because a misspelt condition would send the whole table.
func parseRequest(data []byte) (r request, _ error) {
	if len(data) > maxBytes {
		return r, fmt.Errorf("its data is longer than %d bytes", maxBytes)
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return r, nil
	}

	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&r); err != nil {
		return r, fmt.Errorf(`its data must be JSON such as {"data-collections":["public.orders"]}: %w`, err)
	}

	// Differs from Debezium, which holds the stream back for a blocking snapshot. An incremental one sends the same rows.
	switch kind := strings.ToLower(cmp.Or(r.Type, "incremental")); {
	case kind != "incremental" && kind != "blocking":
		return r, fmt.Errorf("the type of snapshot %.40q is neither incremental nor blocking", r.Type)
	case kind == "blocking" && (len(r.Conditions) > 0 || r.Condition != ""):
		return r, errors.New("a blocking snapshot cannot have queries of its own; use an incremental one with a filter")
	}
	return r, nil
}

func (r request) execute(state offset.Incremental, tables []string) (offset.Incremental, error) {
	if len(r.Tables) == 0 {
		return state, errors.New("data-collections names no table")
	}

	var chosen []string
	for _, expression := range r.Tables {
		found, err := matching(expression, tables)
		if err != nil {
			return state, err
		}
		if found == nil {
			return state, fmt.Errorf("%.200q matches no SCHEMA.TABLE that the connector's lists include and its publication sends", expression)
		}
		chosen = append(chosen, found...)
	}

	filters, err := r.filters(chosen)
	if err != nil {
		return state, err
	}
	for _, table := range chosen {
		state = Enqueue(state, offset.Job{Table: table, Filter: cmp.Or(filters[table], r.Condition), Surrogate: r.Surrogate})
	}

	if text, _ := json.Marshal(state.Jobs); len(text) > maxBytes {
		return state, fmt.Errorf("the waiting snapshots would take more than %d bytes of the offset; ask for fewer tables at a time", maxBytes)
	}
	return state, nil
}

// filters returns the first condition for each table.
func (r request) filters(tables []string) (map[string]string, error) {
	filters := map[string]string{}
	for _, c := range r.Conditions {
		found, err := matching(c.Table, tables)
		if err != nil {
			return nil, err
		}
		if found == nil {
			return nil, fmt.Errorf("the condition for %.200q matches none of data-collections", c.Table)
		}
		for _, table := range found {
			filters[table] = cmp.Or(filters[table], c.Filter)
		}
	}
	return filters, nil
}

// stop keeps the jobs that the task has queued by itself, without which a topic would stay wrong.
func (r request) stop(state offset.Incremental) (offset.Incremental, error) {
	var queued, stopped []string
	for _, job := range state.Jobs {
		queued = append(queued, job.Table)
	}
	for _, expression := range r.Tables {
		found, err := matching(expression, queued)
		if err != nil {
			return state, err
		}
		stopped = append(stopped, found...)
	}

	state.Jobs = slices.DeleteFunc(slices.Clone(state.Jobs), func(job offset.Job) bool {
		return job.Cause == "" && (len(r.Tables) == 0 || slices.Contains(stopped, job.Table))
	})
	state.Paused = state.Paused && len(state.Jobs) > 0
	return state, nil
}

// matching takes a name, whose parts may be in double quotes, or else a regular expression.
func matching(expression string, tables []string) (found []string, _ error) {
	for _, name := range []string{expression, strings.ReplaceAll(expression, `"`, "")} {
		if slices.Contains(tables, name) {
			return []string{name}, nil
		}
	}

	pattern, err := javaregexp.Compile("(?i)" + strings.TrimSpace(expression))
	if err != nil {
		return nil, fmt.Errorf("the expression %.200q: %w", expression, err)
	}
	for _, table := range tables {
		matches, err := pattern.Match(table)
		if err != nil {
			return nil, err
		}
		if matches {
			found = append(found, table)
		}
	}
	return found, nil
}

// Enqueue adds a job, unless an equal one has yet to send its first row.
func Enqueue(state offset.Incremental, job offset.Job) offset.Incremental {
	isWaiting := slices.ContainsFunc(state.Jobs, func(j offset.Job) bool {
		return j.Key == nil && j.Table == job.Table && j.Filter == job.Filter && j.Surrogate == job.Surrogate && j.Cause == job.Cause
	})
	if !isWaiting {
		state.Jobs = append(slices.Clip(state.Jobs), job)
	}
	return state
}
