// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"slices"
	"time"
)

// backupGrace is how long a point may take, and how long a cluster that has started may be without a recent one.
const backupGrace = time.Minute

func backupCauses(brokers []Broker) []Cause {
	return slices.Concat(damagedBackupCauses(brokers), oldBackupCauses(brokers), unprunedBackupCauses(brokers))
}

// unprunedBackupCauses has a cause if the broker that takes the points says that its pruning is overdue.
func unprunedBackupCauses(brokers []Broker) []Cause {
	for _, b := range brokers {
		if b.Backup == nil || b.Backup.Unpruned == 0 {
			continue
		}

		detail := Say("Objects that no point needs stay in the store, so it grows.")
		if b.Backup.PruningObstacle == "" {
			detail = detail.and("The brokers have not completed a check of all backup points in that time.")
		} else {
			detail = detail.and("The last attempt has failed: {}", b.Backup.PruningObstacle)
		}
		return []Cause{{
			Kind: BackupUnpruned, Severity: Warning, Title: "The pruning of backups has not finished for " + Duration(b.Backup.Unpruned),
			Detail: detail, Command: Command("backup list"), Affects: []Link{{Title: "Backups", Path: []string{"backups"}}},
		}}
	}
	return nil
}

// damagedBackupCauses has a cause if points are damaged, or if it is unknown whether they are.
func damagedBackupCauses(brokers []Broker) (causes []Cause) {
	c := Cause{
		Kind: BackupDamaged, Severity: Warning, Command: Command("backup list"),
		Affects: []Link{{Title: "Backups", Path: []string{"backups"}}},
	}
	for _, b := range brokers {
		switch {
		case b.Backup == nil:
		case b.Backup.Damaged > 0:
			c.Title = Count(b.Backup.Damaged, "backup point") + " cannot be restored whole"
			c.Detail = Say("Objects are missing or damaged. Put them back from a copy of the store, or delete the points.")
			return []Cause{c}
		case b.Backup.Unverified != "":
			c.Title = "The backup points cannot be verified"
			c.Detail = Say("It is unknown whether they can be restored: {}", b.Backup.Unverified)
			causes = []Cause{c}
		}
	}
	return causes
}

// oldBackupCauses has a cause if two points in a row are missing. Each broker is judged by its own clock.
func oldBackupCauses(brokers []Broker) []Cause {
	var late *Broker
	failure := ""
	for i, b := range brokers {
		if b.Backup == nil || b.Backup.Interval == 0 {
			continue
		}
		failure = cmp.Or(failure, b.Backup.Failure)
		age := b.Now.Sub(cmp.Or(b.Backup.Newest, b.Backup.Started)) - backupGrace
		if age/2 > b.Backup.Interval && b.Now.Sub(b.Backup.Started) > backupGrace {
			late = &brokers[i]
		}
	}
	if late == nil {
		return nil
	}
	c := Cause{
		Kind: BackupOld, Severity: Warning, Title: "There is no complete backup point", Detail: Say("Nothing could be restored whole."),
		Command: Command("backup now"), Affects: []Link{{Title: "Backups", Path: []string{"backups"}}},
	}
	if newest := late.Backup.Newest; !newest.IsZero() {
		c.Title = "The newest complete backup point is " + Duration(late.Now.Sub(newest)) + " old"
		c.Detail = Say("A restore would lose what was written since.")
	}
	switch {
	case failure != "":
		c.Detail = c.Detail.and("The last point has failed: {}", failure)
	case late.Backup.Partial:
		c.Detail = c.Detail.and("The last point is partial; the list of points has the reason.")
		c.Command = Command("backup list")
	default:
		c.Detail = c.Detail.and("A point is due every {}. The first upload of large topics can take longer.", Duration(late.Backup.Interval))
	}
	return []Cause{c}
}
