// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/assert"
)

const lostBrokerSection = "replacing.md#Replace a lost broker"

func lossProcedures() []procedure {
	return []procedure{
		{
			name: "ReplaceDisk", sections: []string{"replacing.md#Replace a disk", "replacing.md#Replace a controller"}, required: true,
			steps: []step{
				onNode(2), typed(stopService), acted(func(r *rehearsal) { r.site.lose(2) }), typed(startService),
				typed("gregor cluster status").printing("replace-controller 2").repeated(),
				halfway(removeLostVoter), typed("replace-controller 2"), finalCheck(),
				checked("gregor doctor >report; cat report; ! grep directory_emptied report", ""),
			},
		},
		replaceMachine(), switchToDynamicQuorum(),
		{
			name: "JournalDisk", sections: []string{"durability.md#Move the journal", "disk-failures.md#Recover from a missing journal"},
			steps: []step{
				onNode(2), acted(func(r *rehearsal) { r.host.settings = append(r.host.settings, "gregor.journal.dir=journal") }),
				typed(stopService), typed(startService), finalCheck(), crashOf(2), acted(loseJournal),
				typed(startService), checked("grep accept-journal-loss /var/lib/log", "is missing or empty"),
				typed("accept-journal-loss").printing("the loss is accepted"), typed(startService), crashOf(2), finalCheck(),
			},
		},
		{
			name: "ReplaceLostBroker", sections: []string{lostBrokerSection}, required: true,
			steps: []step{
				acted(addOccupiedBroker), acted(loseBrokerDuringMove), typed("unregister"),
				halfway(func(r *rehearsal) { r.site.holdCopies(3) }),
				typed("balance --execute").interruptedBy(killDestination), finalCheck(), acted(awaitFourthIsEmpty),
			},
		},
		{
			name: "NoReplicaInSync", sections: []string{lostBrokerSection, "disk-failures.md#No replica in sync is left"},
			steps: []step{
				acted(loseReplicaInSync), typed("unregister"),
				typed("balance --execute").failing().printing("clicks-0: cannot leave broker 4"),
				typed("--election-type unclean"), crashOf(3), acted(awaitLeadersOfClicks), typed("balance --execute"),
				finalCheck(), acted(func(r *rehearsal) { r.checkClicks(1, 2) }),
			},
		},
		{
			name: "OnlyReplicaLost", sections: []string{lostBrokerSection, "disk-failures.md#The only replica is lost"},
			steps: []step{
				acted(loseOnlyReplica), checked("gregor txn holders", "unknown: the partition has no leader"),
				typed("unregister"), typed("balance --execute").failing().printing("clicks-0: cannot leave broker 4"),
				typed("> empty.json"), typed("--additional"), crashOf(1), typed("--election-type unclean"), typed("--reset-offsets"),
				checked("seq 5 7 | gregor produce clicks -p 0 && gregor consume clicks --group billing -n 3", "5\n6\n7\n"),
				finalCheck(), acted(func(r *rehearsal) { r.checkClicks(3, 4, 5, 6, 7) }),
			},
		},
		{
			name: "AcceptLoss", sections: []string{"disk-failures.md#Accept the loss of records"},
			steps: []step{
				acted(loseRecordOnEveryReplica), typed("gregor topic accept-loss names").printing("FIRST OFFSET").repeated(),
				checked("! "+claimLostKey, "has lost records"), typed("--execute").printing("the loss is accepted"), crashOf(1),
				typed("gregor doctor").repeated(), checked("gregor doctor >report && ! grep 'names-0\\|key_history_lost' report", ""),
				checked(claimLostKey, "1 record sent"),
			},
		},
		{
			name: "CopyToNewAddresses", sections: []string{"backup.md#Copy the data directories", "replacing.md#Changed addresses"},
			steps: slices.Concat(
				onEachNode(typed(stopService)),
				onEachNode(typed("tar -C"), acted(func(r *rehearsal) { r.must("mv backup.tar.gz /var/lib") })),
				onEachNode(typed(startService)),
				[]step{acted(startCopiesElsewhere), crashOf(1), typed("describe --status").printing("CurrentVoters").repeated()}),
		},
	}
}

// onEachNode pauses the producer, because later records would not be in a copy.
func onEachNode(steps ...step) (all []step) {
	all = append(all, acted(func(r *rehearsal) { r.ledger.pause() }))
	for id := 1; id <= 3; id++ {
		all = append(append(all, onNode(id)), steps...)
	}
	return all
}

// removeLostVoter leaves the quorum as replace-controller does if it is killed between its two requests.
func removeLostVoter(r *rehearsal) {
	for _, voter := range r.site.quorum().CurrentVoters {
		if voter.ReplicaID == 2 {
			r.must("gregor kafka-metadata-quorum --bootstrap-server node1:9092 remove-controller --controller-id 2 --controller-directory-id=" +
				base64.RawURLEncoding.EncodeToString(voter.ReplicaDirectoryID[:]))
		}
	}
	r.until("! gregor cluster status --check", "replace-controller 2")
	r.until("gregor doctor", "Controller 2 is not a voter")
}

func loseBrokerDuringMove(r *rehearsal) {
	r.site.holdCopies(4)
	r.moveReplicas(`{"topic":"orders","partition":2,"replicas":[3,1,4]}`)
	r.until(listMoves, "adding: 4")
	r.loseFourthBroker()
}

func (r *rehearsal) loseFourthBroker() {
	r.site.lose(4)
	r.site.awaitPartitions("the loss is noticed", "", func(p kadm.PartitionDetail) bool { return !slices.Contains(p.ISR, 4) })
}

// killDestination lets a node die under the command, and return after the cluster has noticed that.
func killDestination(r *rehearsal, c *typedCommand) sequel {
	r.until(listMoves, "adding: 3")
	r.site.node(3).kill()
	r.awaitOutput(c, "broker 3 is down")
	r.site.releaseCopies(3)
	r.site.boot(r.site.node(3))
	return mustSucceed
}

// loseReplicaInSync leaves a replica that has the records 1 and 2, and lacks 3.
func loseReplicaInSync(r *rehearsal) {
	addFourthBroker(r)
	r.createTopic("clicks", "4:3", "min.insync.replicas=1")
	r.must("seq 2 | gregor produce clicks")
	r.site.node(3).stop()
	r.must("echo 3 | gregor produce clicks")
	r.loseFourthBroker()

	r.site.boot(r.site.node(3))
	r.site.awaitInSync(countedTopic)
}

// loseOnlyReplica loses the records 1 and 2, which a group has read. The other partition has 3 and 4.
func loseOnlyReplica(r *rehearsal) {
	commitAsBilling(r) // The topic of the offsets is then on the first three brokers.
	addFourthBroker(r)
	r.createTopic("clicks", "4,2", "min.insync.replicas=1")
	r.must("seq 2 | gregor produce clicks -p 0; seq 3 4 | gregor produce clicks -p 1; gregor consume clicks --group billing --from start -n 4")
	r.loseFourthBroker()
}

const claimLostKey = "gregor produce names --key alice --expect none <<<ben"

// loseRecordOnEveryReplica changes a byte of the only record of the key alice in all three copies.
func loseRecordOnEveryReplica(r *rehearsal) {
	r.createTopic("names", "1:2:3", "gregor.keys=conditional", "cleanup.policy=compact")
	r.must("for record in bob:old alice:owned-by-ann bob:new; do gregor produce names -K : <<<$record; done")
	r.site.awaitInSync("names")

	r.ledger.pause()
	for _, n := range r.site.nodes {
		n.stop()
		r.must("LC_ALL=C sed -i s/owned-by-ann/owned-by-anm/ " + n.data + "/names-0/*.log")
	}
	for _, n := range r.site.nodes {
		r.site.boot(n)
	}
	r.site.awaitHealthy()
	r.ledger.resume(r.site)
	r.until("gregor consume names", "new\n") // The read finds the damage.
}

func awaitLeadersOfClicks(r *rehearsal) {
	r.site.awaitPartitions("the partition has a leader", "clicks", func(p kadm.PartitionDetail) bool { return p.Leader >= 0 })
}

func (r *rehearsal) checkClicks(want ...int) {
	assert.Equal(r.t, "the records of clicks", slices.Sorted(maps.Keys(readNumbers(r.site, "clicks"))), want)
}

func startCopiesElsewhere(r *rehearsal) {
	r.site.awaitHealthy()
	r.site.killAll()

	r.second = r.newSite("new", 10)
	r.second.bootstrapsQuorum = true
	for i, n := range r.second.nodes {
		r.must(fmt.Sprintf("tar -C %s -xzf %s/backup.tar.gz", n.dir, r.first.nodes[i].dir))
		r.second.boot(n)
	}
	r.site = r.second
}

// loseJournal also removes the ends of the segments, as a power cut would.
func loseJournal(r *rehearsal) {
	r.site.awaitHealthy()
	r.until("ls /var/lib/journal/*/gregor-journal", "commits.1")
	r.ledger.resume(r.site)
	r.host.kill()
	r.must("rm -r /var/lib/journal && truncate -s '<500' /var/lib/gregor/" + countedTopic + "-*/*.log")
}
