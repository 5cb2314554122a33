// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"gregor/internal/diagnose/activity"
)

// ElectionWaits is the kind of partitions with gregor.flush.replicas=all-but-one that need a second replica to elect a leader.
const ElectionWaits Kind = "election_waits"

// electionCauses returns one cause for each lone candidate with the brokers that it waits for. Every broker reports the whole
// cluster, so only the one with the newest metadata counts.
func (f *Facts) electionCauses() (causes []Cause) {
	var best *Broker
	for i := range f.Brokers {
		if b := &f.Brokers[i]; b.Reporting() && (best == nil || b.BetterInformedThan(*best)) {
			best = b
		}
	}
	if best == nil {
		return nil
	}

	var subjects []string
	alike := map[string][]activity.Election{}
	for _, e := range best.Elections {
		subject := fmt.Sprint(e.Candidate, e.Awaited)
		if alike[subject] == nil {
			subjects = append(subjects, subject)
		}
		alike[subject] = append(alike[subject], e)
	}
	for _, subject := range subjects {
		causes = append(causes, electionCause(subject, alike[subject], best.Address))
	}
	return causes
}

// electionCause names the broker at address in its command. The address is empty in the causes that a node finds by itself.
func electionCause(subject string, elections []activity.Election, address string) Cause {
	first, partitions := elections[0], 0
	var topics, awaited []string
	for _, e := range elections {
		topics = append(topics, e.Topic)
		partitions += e.Partitions
	}
	for _, id := range first.Awaited {
		awaited = append(awaited, fmt.Sprint(id))
	}

	c := Cause{
		Kind: ElectionWaits, Severity: Problem, Subject: subject, Nodes: slices.Clone(first.Awaited), Command: Command("cluster status"),
		Detail: Say("In {}, {} cannot be read or written, such as {}. Broker {} has had a crash, or a full or failed disk. "+
			"With gregor.flush.replicas=all-but-one its replicas may then lack acknowledged records, so they do not lead alone.",
			Name(List(topics)), Count(partitions, "partition"), Name(fmt.Sprintf("%s-%d", first.Topic, first.First)), first.Candidate),
	}

	// The command names one partition, because --all-topic-partitions would also give up records of topics that wait for other brokers.
	command := Command("kafka-leader-election --bootstrap-server {} --election-type unclean --topic {} --partition {}",
		cmp.Or(address, "HOST:PORT"), first.Topic, first.First)
	unclean := Say("start every broker that still has a replica, and then request an unclean election for each of these partitions. "+
		"That loses the acknowledged records that no running replica has. For example, run {} (with --command-config on a secured cluster).",
		cmp.Or(command, "gregor kafka-leader-election")).String()
	switch len(awaited) {
	case 0:
		c.Title = "Partitions wait for an unclean election"
		return c.withRemedy("No other replica is known to have those records. To elect a leader, {}", unclean)
	case 1:
		c.Title = "Partitions wait for broker " + awaited[0]
		return c.withRemedy("Bring broker {} back with its log directory, which loses nothing. If it is lost, {}", awaited[0], unclean)
	}
	c.Title = "Partitions wait for one of the brokers " + List(awaited)
	return c.withRemedy("Bring one of the brokers {} back with its log directory, which loses nothing. If all are lost, {}",
		List(awaited), unclean)
}
