// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"time"

	"gregor/internal/base/blockdev"
	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
)

// diskProbeName is a file that is overwritten and synced to time the disk. Nothing reads it.
const diskProbeName = "gregor-disk-probe"

// overdueRead is the age from which a read counts. A healthy disk may take long for consumers of old records.
const overdueRead = 3 * time.Second

// quickProbe is the duration below which a probe has not waited behind other writes.
const quickProbe = 50 * time.Millisecond

// watchdog times a directory's disk. Its users take no lock, because whoever holds one may be waiting for that disk.
type watchdog struct {
	probeState
	unresponsive atomic.Bool
	reads        vfs.ReadTimer
	usage        atomic.Pointer[vfs.Usage] // the last that was read
}

// probeState is the state of the probes of one disk.
type probeState struct {
	wake  chan struct{} // capacity 1
	began atomic.Int64  // when the probe under way began, relative to Dir.opened; 0: there is none
	took  atomic.Int64  // the duration of the last probe
	// latencyDue is set from ProbeLatency until that probe has ended.
	latencyDue atomic.Bool
}

// ask requests a probe, unless one is under way. A request that waited for that probe would meet a disk that stalls again and again
// just after a stall, and its quick result would replace the slow one before anybody has seen it.
func (p *probeState) ask() {
	if p.began.Load() == 0 {
		wait.Wake(p.wake)
	}
}

func (p *probeState) askForLatency() {
	p.latencyDue.Store(true)
	wait.Wake(p.wake)
}

// Delays are the response times of a disk at one moment.
type Delays struct {
	// Probe is the duration of the last probe that has ended.
	Probe time.Duration
	// Pending is the age of the oldest probe, commit, append or overdue read that has not returned.
	Pending time.Duration
	// Append is the same for appends alone, which hold the locks of their logs.
	Append time.Duration
}

// Delays never waits. Only one goroutine may call it, and appends are timed to the accuracy of its calls.
func (d *Dir) Delays(now time.Time) Delays {
	age := func(since time.Time) time.Duration {
		if since.IsZero() {
			return 0
		}
		return now.Sub(since)
	}
	delays := Delays{Probe: time.Duration(d.watchdog.took.Load()), Append: age(d.AppendSince(now))}
	commit := d.CommitSince()
	if d.journal.disk != nil {
		commit = d.journal.disk.dataDiskSince(commit)
	}
	delays.Pending = max(delays.Append, age(commit), d.metadataCommitter.pending(now))
	if began := d.watchdog.began.Load(); began != 0 {
		delays.Pending = max(delays.Pending, now.Sub(d.opened)-time.Duration(began))
	}
	if read := d.watchdog.reads.Pending(now); read >= overdueRead {
		delays.Pending = max(delays.Pending, read)
	}
	return delays
}

// Probe has a small write synced in the background, so that Delays also knows an idle disk.
func (d *Dir) Probe() { d.watchdog.ask() }

// ProbeLatency has the background hold writers back until the backlog is written, and probe then. Only that tells a disk
// that is slow from one that has much to do. The result is Workload.Latency.
func (d *Dir) ProbeLatency() { d.watchdog.askForLatency() }

// ProbesLatency tells whether the result of ProbeLatency is still to come.
func (d *Dir) ProbesLatency() bool { return d.watchdog.latencyDue.Load() }

// Device returns the device below the directory, or nil if it is unknown. It may wait for the disk.
func (d *Dir) Device() blockdev.Device { return d.deviceOf(d.path) }

func (d *Dir) deviceOf(path string) blockdev.Device {
	switch simulated := d.cfg.FS.(type) {
	case blockdev.Device:
		return simulated
	case interface {
		DeviceOf(path string) blockdev.Device
	}:
		return simulated.DeviceOf(path)
	}

	info, err := d.fs.Stat(path)
	if err != nil {
		return nil
	}
	return blockdev.Of(info)
}

// SetUnresponsive sets the result of Unresponsive.
func (d *Dir) SetUnresponsive(unresponsive bool) { d.watchdog.unresponsive.Store(unresponsive) }

// Unresponsive tells whether the disk does not answer. Reports then use what they last read, and take no lock of a log.
func (d *Dir) Unresponsive() bool { return d.watchdog.unresponsive.Load() }

// prober is the goroutine that runs probes; quit ends it.
func (d *Dir) prober() {
	defer d.goroutines.running.Done()
	d.runProbes(&d.watchdog.probeState, d.probe, d.backlog.setLatency)
}

// runProbes times the calls of probe that p asks for, until quit is closed.
func (d *Dir) runProbes(p *probeState, probe func(now time.Time), setLatency func(time.Duration)) {
	timed := func() time.Duration {
		began := time.Now()
		p.began.Store(int64(max(1, began.Sub(d.opened))))
		probe(began)

		took := time.Since(began)
		p.took.Store(int64(took))
		p.began.Store(0)
		return took
	}

	for {
		select {
		case <-d.goroutines.quit:
			return
		case <-p.wake:
		}

		if p.latencyDue.Load() {
			d.probeLatency(timed, setLatency)
			p.latencyDue.Store(false)
		} else {
			timed()
		}
	}
}

func (d *Dir) probe(now time.Time) {
	// An error is an answer too. The logs find out by their own writes whether the disk is full or has failed.
	_, _ = d.readUsage()
	if took, isOneWrite := d.writeProbe(d.path, now); isOneWrite {
		d.committer.speed.noteSyncedWrite(took)
	}
}

func (d *Dir) probeLatency(probe func() time.Duration, setLatency func(time.Duration)) {
	d.backlog.addPauses(1)
	defer d.backlog.addPauses(-1)

	for isBehind := true; isBehind; {
		committed := d.committer.commitDone()
		d.committer.wakeUp()
		select {
		case <-committed:
		case <-d.goroutines.quit:
			return
		}
		isBehind = d.committer.catchUp.isUnderWay() && d.Err() == nil
	}

	// The device may still have writes that no commit has waited for. The first probe then waits them out.
	latency := probe()
	if latency >= quickProbe {
		latency = probe()
	}
	setLatency(latency)
}

// writeProbe syncs a small write in dir. isOneWrite is false after an error, and for a new file, which needs several writes in series.
func (d *Dir) writeProbe(dir string, now time.Time) (took time.Duration, isOneWrite bool) {
	path := filepath.Join(dir, diskProbeName)
	// This file system does not wait for descriptors, whose lack says nothing about the disk.
	f, err := d.cfg.FS.OpenRW(path)
	isNew := errors.Is(err, fs.ErrNotExist)
	if isNew {
		f, err = d.cfg.FS.Create(path)
	}
	if err != nil {
		return 0, false
	}
	defer func() { _ = f.Close() }()

	began := time.Now()
	// The content changes, because some file systems skip a write of the same bytes.
	if _, err := f.WriteAt(binary.BigEndian.AppendUint64(nil, uint64(now.UnixNano())), 0); err != nil {
		return 0, false
	}
	err = f.Datasync()
	return time.Since(began), err == nil && !isNew
}

// readUsage asks the file system, unless the disk is unresponsive and has answered that before.
func (d *Dir) readUsage() (vfs.Usage, error) {
	if last := d.watchdog.usage.Load(); last != nil && d.Unresponsive() {
		return *last, nil
	}

	usage, err := d.fs.Usage(d.path)
	if err == nil {
		d.watchdog.usage.Store(&usage)
	}
	return usage, err
}
