// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"gregor/internal/base/bytesize"
	"gregor/internal/diagnose/activity"
)

// JournalSpaceLow is the kind of a broker whose gregor.journal.dir has too little space. Unlike DiskFull, it refuses no records.
const JournalSpaceLow Kind = "journal_space_low"

// journalCauses returns the causes of one journal at most, because all journals of a broker share one disk.
func journalCauses(broker int32, disks []activity.JournalDisk) []Cause {
	var worst []Cause
	for _, d := range disks {
		if causes := JournalDiskCauses(broker, d); len(causes) > len(worst) {
			worst = causes
		}
	}
	return worst
}

// JournalDiskCauses returns what is wrong with the disk of one journal, the worst first.
func JournalDiskCauses(broker int32, d activity.JournalDisk) (causes []Cause) {
	unsuitable := func(detail Text, remedy string) {
		c := brokerCause(JournalDiskUnsuitable, broker, "The journal of broker %d is on an unsuitable disk", detail)
		causes = append(causes, c.withRemedy(remedy))
	}
	switch {
	case d.InMemory && !d.SharesDataDisk:
		unsuitable(Say("{} is on a RAM disk, so a power cut or a reboot after a crash loses acknowledged records.", Name(d.Path)),
			"Stop the broker cleanly, and then set gregor.journal.dir to a persistent disk or remove that setting.")
	case d.Total == 0: // Nothing else is known of the disk.
	case d.SharesDataDisk:
		unsuitable(Say("{} is on the same file system as {}, which still writes records twice.", Name(d.Path), Name(d.LogDir)),
			"Stop the broker cleanly, and then mount another disk at gregor.journal.dir or remove that setting.")
	case d.NoInodes:
		unsuitable(Say("{} has run out of inodes. If the journal cannot grow, writes are still durable, but slower.", Name(d.Path)),
			"Remove files from that volume.")
	}

	if d.LacksSpace() {
		c := brokerCause(JournalSpaceLow, broker, "The journal's disk of broker %d is low on space",
			Say("{} has {} of {} left. Writes are still durable, but they are slower if the journal cannot grow.",
				Name(d.Path), bytesize.Text(d.Free), bytesize.Text(d.Total)))
		c.Command = Command("doctor")
		causes = append(causes, c.withRemedy("Keep {} free there.", bytesize.Text(d.Wanted)))
	}
	return causes
}
