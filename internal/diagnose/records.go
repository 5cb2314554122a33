// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/base/bytesize"
	"gregor/internal/diagnose/activity"
)

// Both kinds are warnings. The damage or the loss behind them is a cause of its own, which decides the exit status.
const (
	// RepairLacksSpace is the kind of a broker whose repairs wait for disk space.
	RepairLacksSpace Kind = "repair_lacks_space"
	// TransactionUndecided is the kind of a topic in which the marker of a transaction may be lost.
	TransactionUndecided Kind = "transaction_undecided"
)

// RecordsRepaired is the kind of a broker that has repaired damage since its start.
const RecordsRepaired Kind = "records_repaired"

// RepairedCause takes the name of a partition, or a number of them. The records are whole again, but their disk deserves a look.
func RepairedCause(partitions string) Cause {
	c := Cause{
		Kind: RecordsRepaired, Severity: Warning, Title: "Damaged records were repaired", Command: Command("cluster status"),
		Detail: Say("Stored records of {} had changed, and were replaced from another copy.", partitions),
	}
	return c.withRemedy("Check the broker's disk. This warning ends with the broker's next start.")
}

// RepairSpaceRemedy is what to do about RepairLacksSpace.
const RepairSpaceRemedy = "Free that much disk space, shorten the retention, or move partitions away. The repair then begins by itself."

// AcceptingUndecided says what the acceptance of a loss means for the records of a transaction whose marker may be lost.
const AcceptingUndecided = "Once the loss is accepted, consumers can get aborted records of that transaction, or miss committed ones."

// LostRecords returns the number of records that no replica has, and their partitions.
func (f *Facts) LostRecords() (records int64, partitions []string) {
	lost := map[string]int64{} // each replica reports the same records
	for _, b := range f.Brokers {
		for _, d := range b.Damage {
			if name := partitionOf(d); d.Lost > lost[name] {
				records += d.Lost - lost[name]
				lost[name] = d.Lost
			}
		}
	}
	return records, slices.Sorted(maps.Keys(lost))
}

func partitionOf(d activity.Damage) string { return fmt.Sprintf("%s-%d", d.Topic, d.Partition) }

// replicaFaults are the causes that lie in the records of a single replica. The text of each names the partitions at {}.
var replicaFaults = []struct {
	kind                           Kind
	severity                       Severity
	applies                        func(activity.Damage) bool
	title, detail, remedy, command string
}{
	{
		RecordsDamaged, Problem, func(d activity.Damage) bool { return d.Damaged > 0 }, "Records on broker %d are damaged",
		"Records of {} wait for a repair from another replica.",
		"Start the brokers that may have the records, and check this broker's disk, and gregor tier status if the topic is tiered. " +
			"If no copy is left, restore the records from a backup.",
		"cluster status",
	},
	{
		RecordsTruncated, Problem, func(d activity.Damage) bool { return d.Truncated > 0 }, "Broker %d keeps records that their leader lacked",
		"Acknowledged records of {} are only in gregor-truncated there.",
		"Read the files in gregor-truncated with gregor kafka-dump-log, write the records again that are needed, and then remove that directory.",
		"cluster status",
	},
	{
		RecordsMissing, Problem, func(d activity.Damage) bool { return d.Gaps > 0 && d.GapsOpen }, "Replicas on broker %d lack records",
		"Records of {} are missing there.",
		"The broker copies them from the other replicas, so start those that are down.",
		"doctor",
	},
	{
		RecordsMissing, Warning, func(d activity.Damage) bool { return d.Gaps > 0 && !d.GapsOpen }, "Replicas on broker %d lack offsets",
		"Records of {} are missing there, unless the topic was compacted in the past.",
		"Write the records again if their source still has them.",
		"doctor",
	},
}

func (f *Facts) damageCauses() (causes []Cause) {
	for _, b := range f.Brokers {
		for _, fault := range replicaFaults {
			var partitions []string
			for _, d := range keep(b.Damage, fault.applies) {
				partitions = append(partitions, partitionOf(d))
			}
			if len(partitions) == 0 {
				continue
			}

			c := brokerCause(fault.kind, b.ID, fault.title, Say(fault.detail, Name(List(partitions))))
			c.Severity, c.partitions = fault.severity, partitions
			c.Command = Command(fault.command)
			causes = append(causes, c.withRemedy(fault.remedy))
		}
		if waiting := keep(b.Damage, func(d activity.Damage) bool { return d.LacksSpace > 0 }); len(waiting) > 0 {
			causes = append(causes, lackOfSpaceCause(b.ID, waiting))
		}
	}

	causes = append(causes, f.undecidedCauses()...)
	if records, partitions := f.LostRecords(); records > 0 {
		c := Cause{
			Kind: RecordsLost, Severity: Warning, Title: "Records are lost", Command: Command("cluster status"), partitions: partitions,
			Detail: Say("No replica has {} of {}, because files are missing or corrupt.", Count(records, "record"), Name(List(partitions))),
		}
		causes = append(causes, c.withRemedy("If the partition's folder or its files were moved, stop the brokers of its replicas cleanly, "+
			"copy the old files that are not empty into each new folder, and start the brokers. In a compacted or replicated topic, that "+
			"overwrites the records written since the loss, so consume those first. Otherwise write the lost records again if their source "+
			"still has them, and end this warning with gregor topic accept-loss TOPIC."))
	}
	return causes
}

func lackOfSpaceCause(broker int32, waiting []activity.Damage) Cause {
	var partitions []string
	var most int64
	for _, d := range waiting {
		partitions, most = append(partitions, partitionOf(d)), max(most, d.LacksSpace)
	}

	c := brokerCause(RepairLacksSpace, broker, "Repairs on broker %d wait for disk space",
		Say("The missing records of {} do not fit on the disk, which lacks at least {}.", Name(List(partitions)), bytesize.Text(most)))
	c.Severity, c.Command = Warning, Command("cluster status")
	return c.withRemedy(RepairSpaceRemedy)
}

// undecidedCauses returns one cause for each topic, because the command takes one topic.
func (f *Facts) undecidedCauses() (causes []Cause) {
	partitions, holds := map[string][]string{}, map[string]bool{}
	for _, b := range f.Brokers {
		for _, d := range keep(b.Damage, func(d activity.Damage) bool { return d.Undecided }) {
			partitions[d.Topic] = append(partitions[d.Topic], partitionOf(d))
			holds[d.Topic] = holds[d.Topic] || d.Holds
		}
	}

	for _, topic := range slices.Sorted(maps.Keys(partitions)) {
		names := Name(List(slices.Compact(slices.Sorted(slices.Values(partitions[topic])))))
		c := Cause{
			Kind: TransactionUndecided, Severity: Warning, Subject: topic, Title: "The outcome of a transaction is unknown",
			Detail: Say("Lost offsets of {} may have contained its commit or abort marker. Consumers with read_committed wait before "+
				"the transaction until you run gregor topic accept-loss {} --execute. "+AcceptingUndecided, names, Name(topic)),
			Command: Command("topic accept-loss {}", topic),
		}
		if !holds[topic] {
			c.Detail = Say("Lost offsets of {} may have contained its commit or abort marker. Consumers with read_committed can get "+
				"its aborted records, or miss its committed ones. They do not wait, because the topic is a mirror or the cluster's "+
				"feature level is too low to accept a loss.", names)
			c.Command = Command("cluster status")
		}
		causes = append(causes, c)
	}
	return causes
}
