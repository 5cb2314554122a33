// SPDX-License-Identifier: Apache-2.0

package backups

import (
	"testing"

	"gregor/internal/protocol/backupapi"
)

func TestPointInProgressIsShown(t *testing.T) {
	for want, status := range map[string]*backupapi.Status{
		"":                        {},
		"A point is being taken.": {Taking: &backupapi.Progress{}},
		"A point is being taken: 3 of 40 partitions are complete.": {Taking: &backupapi.Progress{Partitions: 40, Done: 3}, Requested: true},
		"A point has been requested, and has not begun yet.":       {Requested: true},
	} {
		if got := pageOf(status).Taking; got != want {
			t.Errorf("%+v: got %q, want %q", status, got, want)
		}
	}
}
