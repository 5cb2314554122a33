// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/protocol/backupapi"
)

var backupRows = []row{
	{"gregor_backup_points", gauge, []string{"state"}, "Backup points that are kept: complete, partial, damaged and unreadable ones.", ""},
	{"gregor_backup_last_complete_timestamp_seconds", gauge, nil, "When the newest complete backup point was taken; absent if there is none.", ""},
	{"gregor_backup_last_complete_bytes", gauge, nil, "Size of the objects that this point needs.", ""},
	{"gregor_backup_failures_total", counter, nil, "Backup points that this broker could not take.", ""},
	{"gregor_backup_hold_seconds", gauge, nil, "How long the last attempt of this broker to take a point has held the commits of transactions.", ""},
	{"gregor_restore_remaining_offsets", gauge, nil, "Offsets that the running restore has yet to copy; only on the broker that drives it.", ""},
	{"gregor_backup_repaired_objects_total", counter, nil, "Objects of backup points that were missing or damaged, and that this broker had written again.", ""},
	{"gregor_backup_verified_timestamp_seconds", gauge, nil, "When the objects of all backup points were last read; only on the broker that has done so.", ""},
	{"gregor_backup_stored_bytes", gauge, nil, "Size of the objects of all backup points; only on the broker that checks them.", ""},
	{"gregor_backup_held_bytes", gauge, nil, "Size of those among them that are kept only for the points.", ""},
}

type backups struct {
	read  func() (status *backupapi.Status, held time.Duration)
	descs []*prometheus.Desc
}

// NewBackups is a collector of what read tells. A nil status has no series.
func NewBackups(read func() (status *backupapi.Status, held time.Duration)) prometheus.Collector {
	b := &backups{read: read}
	for _, r := range backupRows {
		b.descs = append(b.descs, r.desc())
	}
	return b
}

func (b *backups) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range b.descs {
		ch <- d
	}
}

func (b *backups) Collect(ch chan<- prometheus.Metric) {
	status, held := b.read()
	if status == nil {
		return
	}
	// The rows of backupRows, in their order.
	const points, lastTime, lastBytes, failures, hold, remaining = 0, 1, 2, 3, 4, 5
	const repaired, verified, stored, heldBytes = 6, 7, 8, 9
	send := func(row int, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(b.descs[row], backupRows[row].kind, value, labels...)
	}
	counts := map[string]float64{}
	var newest backupapi.Point
	for _, p := range status.Points {
		counts[p.State]++
		if p.State == backupapi.Complete {
			newest = p
		}
	}
	for _, state := range []string{backupapi.Complete, backupapi.Partial, backupapi.Damaged, backupapi.Unreadable} {
		send(points, counts[state], state)
	}
	if newest.Number > 0 {
		send(lastTime, float64(newest.Time.Unix()))
		send(lastBytes, float64(newest.Bytes))
	}
	send(failures, float64(status.Failures))
	send(hold, held.Seconds())
	if r := status.Restore; r != nil && r.Progress.Partitions > 0 {
		send(remaining, float64(r.Progress.Offsets-r.Progress.Copied))
	}

	send(repaired, float64(status.Upkeep.Repaired))
	if !status.Upkeep.Read.IsZero() {
		send(verified, float64(status.Upkeep.Read.Unix()))
	}
	if !status.Upkeep.Checked.IsZero() {
		send(stored, float64(status.Upkeep.StoredBytes))
		send(heldBytes, float64(status.Upkeep.HeldBytes))
	}
}
