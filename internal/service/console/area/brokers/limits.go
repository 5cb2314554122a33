// SPDX-License-Identifier: Apache-2.0

package brokers

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
)

// NextLimit is what would become a cause first.
type NextLimit struct{ Title, Value, Detail string }

// NextLimits returns the disk, the certificate and the limit of open files that are closest to their end.
func NextLimits(s *observe.Snapshot) []NextLimit {
	limits := []NextLimit{nextDisk(s), nextCertificate(s), mostOpenFiles(s)}
	return slices.DeleteFunc(limits, func(l NextLimit) bool { return l.Title == "" })
}

func nextDisk(s *observe.Snapshot) (limit NextLimit) {
	first := diskRow{FullIn: observe.Unknown}
	for _, b := range s.Brokers {
		for _, d := range diskRows(&b, noTopics, nil) {
			if fillsBefore(d, first) {
				first, limit = d, diskLimit(d)
			}
		}
	}
	return limit
}

func diskLimit(d diskRow) NextLimit {
	limit := NextLimit{"Fullest disk", bytesize.Text(d.Free) + " free", fmt.Sprintf("%d %% used on broker %d", int(100*d.Used), d.Broker)}
	if d.FullIn >= 0 {
		limit.Title = "Next disk to fill"
		limit.Detail += ", full in about " + diagnose.Duration(d.FullIn)
	}
	return limit
}

// fillsBefore compares the time until two disks are full, and their use if neither grows.
func fillsBefore(d, other diskRow) bool {
	if d.FullIn == other.FullIn {
		return d.Used > other.Used
	}
	return other.FullIn < 0 || (d.FullIn >= 0 && d.FullIn < other.FullIn)
}

func nextCertificate(s *observe.Snapshot) (limit NextLimit) {
	var first time.Time
	for _, b := range s.Brokers {
		if listener, at := b.FirstExpiry(); listener != "" && (first.IsZero() || at.Before(first)) {
			first = at
			limit = NextLimit{"Next certificate", diagnose.Duration(at.Sub(s.At)) + " left", fmt.Sprintf("%s on broker %d", listener, b.ID)}
		}
	}
	return limit
}

func mostOpenFiles(s *observe.Snapshot) (limit NextLimit) {
	var most float64
	for _, b := range s.Brokers {
		if share := float64(b.OpenFiles) / float64(max(b.FileLimit, 1)); share > most {
			most = share
			detail := fmt.Sprintf("of %s on broker %d", diagnose.Number(b.FileLimit), b.ID)
			limit = NextLimit{"Open files", diagnose.Number(b.OpenFiles), detail}
		}
	}
	return limit
}
