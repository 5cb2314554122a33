// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"
	"strconv"
)

// metadataLossCauses returns what the brokers hold back after a loss of metadata. Each is one cause for the whole cluster.
func metadataLossCauses(brokers []Broker) (causes []Cause) {
	var holding, keeping, others []int32
	var logs, earlier int64
	for _, b := range brokers {
		if b.KeptLogs > 0 {
			keeping = append(keeping, b.ID)
		}
		if b.RetentionHeld {
			holding = append(holding, b.ID)
		}
		logs += b.KeptLogs
		earlier = max(earlier, b.EarlierFounding)
		others = append(others, b.OfOtherFoundings...)
	}
	others = slices.Compact(slices.Sorted(slices.Values(others)))

	const compare = "cluster repair-metadata --dry-run DIR"
	switch {
	case earlier != 0:
		causes = append(causes, Cause{
			Kind: FoundingWaits, Severity: Problem, Title: "The controllers have created the cluster again", Command: "gregor " + compare,
			Detail: Say("They refuse all requests, because other nodes have the data of incarnation {}. Recover the newest metadata of these nodes, or give them up with gregor.founding.abandon.", strconv.FormatInt(earlier, 10)),
		})
	case len(others) > 0:
		causes = append(causes, Cause{
			Kind: FoundingDiffers, Severity: Problem, Title: "Nodes belong to another incarnation of the cluster", Command: "gregor " + compare,
			Detail: Say("Nodes {} have the same cluster id and another history, so nothing is exchanged with them. Controllers may have lost their metadata.", fmt.Sprint(others)),
		})
	}
	if len(holding) > 0 {
		causes = append(causes, Cause{
			Kind: RetentionHeld, Severity: Warning, Nodes: holding, Title: "Retention and compaction are held",
			Detail:  Say("The brokers delete no records, so the disks fill. A repair of the metadata sets this hold, because the recovered settings may have a shorter retention than you had set. Ending the hold deletes the records that the present settings do not keep, so check the settings of topics and brokers first."),
			Command: Command("config set brokers --unset gregor.retention.hold"),
		})
	}
	if logs > 0 {
		causes = append(causes, Cause{
			Kind: LogsKept, Severity: Warning, Nodes: keeping, Title: "Brokers keep logs that the metadata have lost",
			Detail:  Say("No client can read the records of {}. Take the logs back into the cluster, or discard them.", Count(logs, "log")),
			Command: Command("cluster kept list"),
		})
	}
	return causes
}
