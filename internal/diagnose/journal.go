// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"slices"

	"gregor/internal/diagnose/activity"
)

// JournalSpaceLow is the kind of a broker whose gregor.journal.dir has too little space. Unlike DiskFull, it refuses no records.
const JournalSpaceLow Kind = "journal_space_low"

// journalCauses returns at most one cause, because all journals of a broker share one disk.
func journalCauses(broker int32, disks []activity.JournalDisk) []Cause {
	i := slices.IndexFunc(disks, activity.JournalDisk.LacksSpace)
	if i < 0 {
		return nil
	}

	d := disks[i]
	c := brokerCause(JournalSpaceLow, broker, "The journal's disk of broker %d is low on space",
		Say("{} has {} of {} left. Writes are still durable, but they are slower if the journal cannot grow. Keep {} free there.",
			Name(d.Path), Size(d.Free), Size(d.Total), Size(d.Wanted)))
	c.Severity, c.Command = Warning, Command("doctor")
	return []Cause{c}
}
