// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"maps"
	"slices"
	"time"

	"gregor/internal/protocol/fields"
)

// The protocol type and its cooperative protocols (IncrementalCooperativeConnectProtocol.java). Their messages
// differ only in the version; Sessioned promises signed requests between workers.
const (
	ProtocolType = "connect"
	Compatible   = "compatible"
	Sessioned    = "sessioned"
)

// Metadata is what a worker says when it joins.
type Metadata struct {
	URL          string
	ConfigOffset int64
	Jobs         []Job // what it runs
}

// Assignment is the leader's response to one worker: a change to what the worker runs.
type Assignment struct {
	// Mismatch says that the leader has read less of the config topic than a member. All join again.
	Mismatch          bool
	Leader, LeaderURL string
	ConfigOffset      int64
	Assigned, Revoked []Job
	Delay             time.Duration // join again after this time; 0: no need
}

// Apply returns what a worker runs after the assignment, in order.
func (a Assignment) Apply(jobs []Job) []Job {
	all := setOf(jobs)
	for _, j := range a.Revoked {
		delete(all, j)
	}
	maps.Copy(all, setOf(a.Assigned))
	return slices.SortedFunc(maps.Keys(all), Job.Compare)
}

var errMalformed = errors.New("malformed message of the Connect group protocol")

// Encode returns the metadata for JoinGroup.
func (m Metadata) Encode(protocol string) []byte {
	current := Assignment{ConfigOffset: m.ConfigOffset, Assigned: m.Jobs}.Encode(protocol)
	b := header(protocol)
	b = fields.AppendString(b, m.URL)
	b = fields.AppendInt64(b, m.ConfigOffset)
	b = fields.AppendInt32(b, int32(len(current)))
	return append(b, current...)
}

// DecodeMetadata ignores further bytes, as later versions may append fields.
func DecodeMetadata(b []byte) (Metadata, error) {
	r := &fields.Reader{B: b}
	r.Int16()
	m := Metadata{URL: readString(r), ConfigOffset: r.Int64()}
	if n := r.Int32(); n >= 0 {
		current, err := DecodeAssignment(r.Take(int(n)))
		m.Jobs = current.Assigned
		return m, err
	}
	return m, nil
}

// Encode returns the assignment for SyncGroup.
func (a Assignment) Encode(protocol string) []byte {
	var code int16
	if a.Mismatch {
		code = 1
	}
	b := header(protocol)
	b = fields.AppendInt16(b, code)
	b = fields.AppendString(b, a.Leader)
	b = fields.AppendString(b, a.LeaderURL)
	b = fields.AppendInt64(b, a.ConfigOffset)
	b = appendJobs(b, a.Assigned)
	b = appendJobs(b, a.Revoked)
	return fields.AppendInt32(b, int32((a.Delay + time.Millisecond - 1).Milliseconds()))
}

// DecodeAssignment ignores further bytes, as later versions may append fields.
func DecodeAssignment(b []byte) (Assignment, error) {
	r := &fields.Reader{B: b}
	r.Int16()
	a := Assignment{
		Mismatch: r.Int16() != 0, Leader: readString(r), LeaderURL: readString(r), ConfigOffset: r.Int64(),
		Assigned: readJobs(r), Revoked: readJobs(r), Delay: time.Duration(max(r.Int32(), 0)) * time.Millisecond,
	}
	if r.Bad {
		return Assignment{}, errMalformed
	}
	return a, nil
}

func header(protocol string) []byte {
	if protocol == Sessioned {
		return []byte{0, 2}
	}
	return []byte{0, 1}
}

func readString(r *fields.Reader) string { return string(r.Take(int(r.Uint16()))) }

func appendJobs(b []byte, jobs []Job) []byte {
	tasks := map[string][]int{}
	for _, j := range jobs {
		tasks[j.Connector] = append(tasks[j.Connector], j.Task)
	}
	b = fields.AppendInt32(b, int32(len(tasks)))
	for _, name := range slices.Sorted(maps.Keys(tasks)) {
		b = fields.AppendString(b, name)
		b = fields.AppendInt32(b, int32(len(tasks[name])))
		for _, task := range tasks[name] {
			b = fields.AppendInt32(b, int32(task))
		}
	}
	return b
}

func readJobs(r *fields.Reader) (jobs []Job) {
	for connectors := r.Int32(); connectors > 0 && !r.Bad; connectors-- {
		name := readString(r)
		for tasks := r.Int32(); tasks > 0 && !r.Bad; tasks-- {
			jobs = append(jobs, Job{name, int(r.Int32())})
		}
	}
	slices.SortFunc(jobs, Job.Compare)
	return slices.Compact(jobs)
}
