// SPDX-License-Identifier: Apache-2.0

package health

import (
	"slices"
	"time"

	"gregor/internal/base/blockdev"
	"gregor/internal/broker/storage"
)

// mount has the directories of one file system. They are judged by their common work, because the metadata log waits
// behind the records of another directory too. It belongs to the goroutine that ticks.
type mount struct {
	// device is nil if it is unknown. The mount then has one directory.
	device blockdev.Device
	dirs   []*storage.Dir
	volume volume
	// progress is that of the last tick.
	progress progress
}

// findMounts returns the mounts, and that of each directory.
func findMounts(dirs []Dir) (mounts, byDir []*mount) {
	for _, d := range dirs {
		device := d.Device()
		i := slices.IndexFunc(mounts, func(m *mount) bool { return device != nil && m.device == device })
		if i < 0 {
			i = len(mounts)
			mounts = append(mounts, &mount{device: device})
		}
		mounts[i].dirs = append(mounts[i].dirs, d.Dir)
		byDir = append(byDir, mounts[i])
	}
	return mounts, byDir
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
