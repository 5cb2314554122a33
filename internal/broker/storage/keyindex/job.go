// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"time"
)

// jobs is what all jobs between two pauses share.
type jobs struct {
	x       *Index
	indexer *Indexer
	source  Source
	dir     string
	ctx     context.Context //nolint:containedctx // It ends the jobs when the index is paused.
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// A job is one look-up or one step of indexing. What it reads from the log counts only if the history is still the same.
type job struct {
	*jobs
	history uint64
}

// begin returns false while the index is paused or not started, and while the log's history changes.
func (x *Index) begin() (job, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	history, steady := x.config.History()
	if x.jobs == nil || !steady {
		return job{}, false
	}
	x.jobs.running.Add(1)
	return job{x.jobs, history}, true
}

func (j job) end() { j.running.Done() }

func (j job) isCurrent() bool {
	history, _ := j.x.config.History()
	return history == j.history
}

func (j job) path(name string) string { return j.dir + string(filepath.Separator) + name }

// dropDamaged gives up a run that cannot be read. If a merge has removed the run meanwhile, nothing is wrong.
func (j job) dropDamaged(r *run, err error) {
	j.x.mu.Lock()
	dropped := j.x.dropLocked(func(p piece) bool { return p.run == r })
	j.x.mu.Unlock()
	if dropped {
		j.reportDamaged(r.name, err)
	}
}

func (j job) reportDamaged(name string, err error) {
	j.x.dropped.Add(1)
	j.x.config.Damaged(j.path(name), err.Error())
}

const retryDelay = 2 * time.Second

// noteOutcome keeps the error of a lane's work, and arranges for another attempt.
func (j job) noteOutcome(l lane, err error) {
	x := j.x
	if errors.Is(err, errOvertaken) || !j.isCurrent() || j.ctx.Err() != nil {
		return
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	if err == nil {
		if x.retry == nil {
			x.problems[l] = nil
		}
		return
	}

	x.problems[l] = err
	if unreadable, ok := errors.AsType[*unreadableError](err); ok && l != followLane {
		x.unreadable = append(x.unreadable, unreadable.Span)
	} else {
		x.resting[l] = true
	}
	if x.retry == nil {
		x.retry = time.AfterFunc(retryDelay, x.Retry)
	}
}

// Retry is Review that also takes up the work that has failed.
func (x *Index) Retry() {
	x.mu.Lock()
	if x.retry != nil {
		x.retry.Stop()
	}
	x.retry, x.unreadable, x.resting = nil, nil, [laneCount]bool{}
	x.mu.Unlock()
	x.Review()
}
