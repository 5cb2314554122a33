// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gregor/bench/proc"
)

// result is one run. CPU times are seconds for a million records.
type result struct{ cpu, brokerCPU, rate, peakMB float64 }

func median(runs []result) result {
	slices.SortFunc(runs, func(a, b result) int { return cmp.Compare(a.cpu, b.cpu) })
	return runs[len(runs)/2]
}

// withTrial gives f a new application id, and removes its topics and state afterwards.
func (b *bench) withTrial(ctx context.Context, l library, f func(context.Context, trial) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp(b.dir, b.prefix+"-")
	if err != nil {
		return err
	}
	id := filepath.Base(dir)
	defer func() { err = errors.Join(err, os.RemoveAll(dir), b.deleteTopics(ctx, id)) }()
	if err := b.fill(ctx, id+"-out", 0, 0, 0); err != nil {
		return err
	}
	return f(ctx, trial{library: l, brokers: b.brokers, id: id, dir: dir, in: id + "-in", out: id + "-out"})
}

// measure runs a workload.
func (b *bench) measure(ctx context.Context, t trial, workload string) (r result, err error) {
	first, last, measured := b.records/3, b.records, b.records-b.records/3
	if workload == "restore" { // a task processes its few input records once it has restored its store
		first, last, measured = 0, 100, b.records
		if err = cmp.Or(b.fill(ctx, t.in, last, keys, valueBytes),
			b.fill(ctx, t.id+"-state-changelog", b.records, 1<<30, valueBytes)); err != nil {
			return r, err
		}
	} else {
		t.in = b.prefix + "-in"
	}
	committed := last
	if workload == "merge" { // The first subtopology runs ahead by an unknown amount, so only whole runs can be compared.
		first, measured, committed = 0, b.records, 2*b.records
	}
	var more []string
	if b.profiles != "" && t.name != releasedName {
		more = append(more, "profile="+filepath.Join(b.profiles, workload+".pprof"))
	}
	a, err := t.start(ctx, workload, first, last, more...)
	if err != nil {
		return r, err
	}
	if r, err = b.watch(a, float64(measured)); err != nil {
		return r, err
	}
	return r, b.checkRun(ctx, t.id, t.out, committed, last)
}

// watch counts CPU time from the line "first" to the exit, so that work which a cache has put off is included.
func (b *bench) watch(a *application, records float64) (r result, err error) {
	if err := a.await("first"); err != nil {
		return r, err
	}
	began := time.Now()
	cpu, err := proc.CPU(a.Process.Pid)
	brokerCPU, _ := proc.CPU(b.brokerPID) // 0 without -broker-pid
	if err := cmp.Or(err, a.await("last")); err != nil {
		return r, err
	}
	r.rate, r.peakMB = records/time.Since(began).Seconds(), proc.Status(a.Process.Pid, "VmHWM")
	if err := a.stop(); err != nil {
		return r, err
	}
	brokerEnd, _ := proc.CPU(b.brokerPID)
	r.cpu = ((a.ProcessState.UserTime() + a.ProcessState.SystemTime()).Seconds() - cpu) / records * 1e6
	r.brokerCPU = (brokerEnd - brokerCPU) / records * 1e6
	return r, nil
}
