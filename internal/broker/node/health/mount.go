// SPDX-License-Identifier: Apache-2.0

package health

import (
	"slices"
	"time"

	"gregor/internal/base/blockdev"
	"gregor/internal/broker/storage"
)

// place is a log directory, or its journal on another disk.
type place interface {
	Path() string
	Err() error
	Device() blockdev.Device
	Workload() storage.Workload
	Delays(now time.Time) storage.Delays
	Probe()
	ProbeLatency()
	ProbesLatency() bool
}

// watched is a place with the judgement of its disk.
type watched struct {
	place
	disk  disk
	mount *mount
}

// mount has the directories of one file system. They are judged by their common work, because the metadata log waits
// behind the records of another directory too. It belongs to the goroutine that ticks.
type mount struct {
	// device is nil if it is unknown. The mount then has one directory.
	device blockdev.Device
	dirs   []place
	volume volume
	// progress is that of the last tick.
	progress progress
}

// watch adds a place to the mount of its file system.
func (m *Monitor) watch(p place) *watched {
	device := p.Device()
	i := slices.IndexFunc(m.mounts, func(other *mount) bool { return device != nil && other.device == device })
	if i < 0 {
		i = len(m.mounts)
		m.mounts = append(m.mounts, &mount{device: device})
	}
	m.mounts[i].dirs = append(m.mounts[i].dirs, p)
	return &watched{place: p, mount: m.mounts[i]}
}

func (m *mount) measure(now time.Time) {
	r := reading{at: now}
	for _, d := range m.dirs {
		r.probing = r.probing || d.ProbesLatency()
		r.add(d.Workload())
	}
	if m.device != nil {
		r.device, r.counted = m.device.Counters()
	}
	m.progress = m.volume.observe(r)
}

// probeLatencyIfDue probes all directories at once, so that none of them keeps the queue long.
func (m *mount) probeLatencyIfDue(delayed bool) {
	if !m.volume.startsProbe(m.progress, delayed) {
		return
	}
	for _, d := range m.dirs {
		if d.Err() == nil {
			d.ProbeLatency()
		}
	}
}
