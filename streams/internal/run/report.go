// SPDX-License-Identifier: Apache-2.0

package run

import (
	"maps"
	"slices"
	"time"

	"gregor/streams/internal/member"
	"gregor/streams/internal/status"
	"gregor/streams/internal/task"
)

const (
	reportEvery   = 250 * time.Millisecond
	progressEvery = 5 * time.Second
)

// report is what other goroutines know about a replica. It is immutable.
type report struct {
	status.Task
	progress *member.Progress // nil if there is no changelog or its end is unknown
}

func (r *replica) name() string {
	if r.id == globalTask {
		return "global"
	}
	return r.id.String()
}

// lag counts the offsets left in the sources of a running task, or else in the changelogs.
func (r *replica) lag() (n int64) {
	for _, c := range r.cursors {
		at := c.Next
		if r.task != nil {
			at = r.task.Input(c.Topic).Position()
		}
		n += max(0, c.End-at)
	}
	return n
}

func (r *replica) describe() report {
	t := status.Task{ID: r.name(), State: status.Restoring, Lag: r.lag(), Restored: r.restored, StoreBytes: map[string]int64{}}
	if r.role != member.Active {
		t.State = status.Standby
	} else if r.serving {
		t.State = status.Running
	}
	var progress member.Progress
	for spec, p := range r.parts {
		t.StoreBytes[spec.Name] = p.Size()
		progress.Offset += p.Offsets[r.id.Partition]
	}
	progress.End = progress.Offset + t.Lag
	t.At = time.Now()
	t.UnsafeToGoBack = task.HasGaps(r.committed)
	if r.task != nil {
		t.Received = r.task.Received()
		t.ProcessSeconds = r.busy.Seconds()
		t.RecordLatency = r.latency.Read(t.At)
		stats := r.task.Stats()
		t.Processed = stats.Processed
		t.Sent = stats.Sent
		t.DeadLetters = stats.DeadLetters + r.letters
		t.Retries = stats.Retries
		t.Late = stats.Late
		t.WaitsFor, t.WaitSeconds = describeWait(r.task.NotableWait(), t.At)
		t.CacheBytes = r.task.Memory()
		progress.End = progress.Offset
		for d, n := range stats.Dropped {
			t.Dropped = append(t.Dropped, status.Dropped{Node: d.Node, Reason: d.Reason, Records: n})
		}
		for reason, n := range r.dropped {
			t.Dropped = append(t.Dropped, status.Dropped{Reason: reason, Records: n})
		}
	}
	if r.extents == nil || len(r.parts) == 0 {
		return report{t, nil}
	}
	return report{t, &progress}
}

// describeWait names only some of the upstream tasks, because each becomes a series of a metric.
func describeWait(w task.Wait, now time.Time) (upstream []string, seconds float64) {
	const maxNames = 10
	if len(w.Tasks) == 0 {
		return nil, 0
	}
	for _, t := range w.Tasks[:min(len(w.Tasks), maxNames)] {
		upstream = append(upstream, t.String())
	}
	slices.Sort(upstream) // A task appears once for each topic that it writes.
	return slices.Compact(upstream), now.Sub(time.UnixMilli(w.Since)).Seconds()
}

// report publishes the status of a replica, and logs the progress of its restore.
func (s *session) report(r *replica) {
	d := r.describe()
	if elapsed := time.Since(r.loggedAt); d.State == status.Restoring && r.extents != nil && elapsed > progressEvery {
		left := "unknown"
		if done := r.loggedLag - d.Lag; done > 0 {
			left = time.Duration(float64(elapsed) * float64(d.Lag) / float64(done)).Round(time.Second).String()
		}
		s.config.Log.Info("restoring", "task", d.ID, "records", r.restored, "bytes", r.restoredBytes, "records_left",
			d.Lag, "time_left", left)
		r.loggedAt = time.Now()
		r.loggedLag = d.Lag
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reports[r.id] = d
}

// measureStep adds a step of the task that began at a time and has processed records.
func (r *replica) measureStep(began time.Time) {
	const second = 1000
	ages := r.task.TakeAges()
	r.busy += time.Since(began)
	r.latency.Add(began, status.Latency{Count: ages.Records, Seconds: float64(ages.Sum) / second, MaxSeconds: float64(ages.Max) / second})
}

func (in *Instance) measureCommit(began time.Time) {
	seconds := time.Since(began).Seconds()
	in.commits.Add(1)
	in.meterMu.Lock()
	defer in.meterMu.Unlock()
	in.commitLatency.Add(time.Now(), status.Latency{Count: 1, Seconds: seconds, MaxSeconds: seconds})
}

// Status describes the instance.
func (in *Instance) Status() status.Instance {
	out := status.Instance{
		App: in.program.App, State: status.Running, Commits: in.commits.Load(), Rollbacks: in.rollbacks.Load(),
		Tasks: []status.Task{}, Paused: in.paused.Load(),
	}
	in.meterMu.Lock()
	out.CommitLatency = in.commitLatency.Read(time.Now())
	in.meterMu.Unlock()
	s := in.current.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range member.Sorted(s.reports) {
		t := s.reports[id].Task
		t.StoreBytes = maps.Clone(t.StoreBytes)
		t.Received = maps.Clone(t.Received)
		t.WaitsFor = slices.Clone(t.WaitsFor)
		t.Dropped = slices.Clone(t.Dropped)
		out.Tasks = append(out.Tasks, t)
	}
	for id, role := range s.view.Tasks {
		if role == member.Active && s.reports[id].State != status.Running {
			out.State = status.Restoring
		}
	}
	switch {
	case in.stopping.Err() != nil:
		out.State = status.Stopped
	case s.reports[globalTask].State == status.Restoring:
		out.State = status.Restoring
	case !s.joined:
		out.State = status.Joining
	}
	return out
}
