// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"fmt"
	"regexp"
	"slices"

	"gregor/internal/testing/assert"
)

const (
	rebuildSection = "metadata-loss.md#Most controllers are lost"
	adoptSection   = "metadata-loss.md#Adopt a topic"
	resumeSection  = "metadata-loss.md#Resume retention"
	deleteOrders   = "gregor kafka-topics --bootstrap-server node1:9092 --delete --topic orders"
)

func metadataProcedures() []procedure {
	return []procedure{
		{
			name: "ProtectTopic", sections: []string{"protected-topics.md#Protecting a topic"},
			steps: []step{
				typed("gregor.protected=true"), crashOf(1), checked("! "+deleteOrders, "protected"),
				typed("--unset"), checked("gregor config set orders retention.ms=1d", ""),
			},
		},
		{
			name: "RepairSingleNode", sections: []string{"metadata-loss.md#A single node", resumeSection}, prepare: asSingleNode,
			steps: []step{
				acted(func(r *rehearsal) {
					r.ledger.pause()
					r.host.stop()
					r.must("rm -r /var/lib/gregor/__cluster_metadata-0")
					r.site.boot(r.host)
					r.until("grep repair-metadata /var/lib/log", "")
					r.host.kill()
				}),
				typed("repair-metadata"), typed(startServer), halfway(killStartingNode),
				// The users were in the log.
				acted(func(r *rehearsal) { r.site.start() }),
				typed("kept list"), checked("gregor config show brokers", "gregor.retention.hold"),
				typed("--unset gregor.retention.hold"), typed("topic list").printing("orders"),
			},
		},
		{
			name:     "RebuildFromStaleController",
			sections: []string{rebuildSection, resumeSection, adoptSection, "metadata-loss.md#Discard kept logs"},
			stopped:  true, required: true,
			steps: []step{
				acted(loseMajorityOfNewerLogs), onNode(4), typed("--dry-run").printing("topics 2"), onNode(1),
				typed("--dry-run").printing("topics 0"),
				typed("--only-controller").printing("unknown"), acted(bootHost), halfway(killStartingNode),
				onNode(2), typed(".old"), acted(bootHost), onNode(3), typed(".old"), acted(bootHost),
				acted(restoreVoters), replaceRejoinedVoter(),
				typed("kept list").printing("old-orders").repeated(), typed("adopt orders").repeated(), crashOf(4),
				typed("retention.ms=7d"), typed("topic show orders").repeated(), typed("--unset gregor.retention.hold"),
				typed("discard old-orders").repeated(), checked("gregor cluster kept list > kept.txt && ! grep orders kept.txt", ""),
				finalCheck(),
			},
		},
		{
			name:     "RecoverEarlierFounding",
			sections: []string{rebuildSection, "metadata-loss.md#Use the copy of a broker", resumeSection},
			steps: slices.Concat(
				[]step{acted(foundAgain)}, onEachNode(acted(func(r *rehearsal) { r.host.kill() })),
				[]step{
					onNode(4), typed("--dry-run").printing("topics 1"),
					acted(func(r *rehearsal) {
						r.host.stop()
						r.replace("/mnt/broker", r.host.data)
					}),
					onNode(1), typed(".replaced"), typed("cp -r"), typed("--only-controller"), acted(bootHost), halfway(killStartingNode),
					onNode(4), acted(bootHost), onNode(2), typed(".old"), acted(bootHost),
					onNode(3), acted(func(r *rehearsal) { r.site.lose(3) }), acted(bootHost),
					acted(restoreVoters), replaceRejoinedVoter(),
					typed("kept list").repeated(), typed("--unset gregor.retention.hold"), finalCheck(),
				}),
		},
		{
			name: "GiveUpEarlierFounding", sections: []string{"metadata-loss.md#Give up the earlier incarnation"},
			steps: []step{
				acted(foundAgain), acted(statusNamesFoundings), acted(abandonFounding), onNode(4), halfway(killStartingNode),
				acted(func(r *rehearsal) { r.site.addAdmin() }),
				typed("kept list").printing("orders").repeated(), typed("adopt orders --incomplete"), typed("retention.ms=7d"),
				finalCheck(),
			},
		},
	}
}

func asSingleNode(r *rehearsal) {
	r.site.nodes, r.site.controllers = r.site.nodes[:1], 1
	r.site.settings = []string{"default.replication.factor=1", "min.insync.replicas=1", "offsets.topic.replication.factor=1"}
	r.site.saveLogin(true)
	r.assignment = "1,1,1,1"
}

func bootHost(r *rehearsal) { r.site.boot(r.host) }

// killStartingNode waits for the first line that the last start of the node logs.
func killStartingNode(r *rehearsal) {
	r.must(`size=$(stat -c %s /var/lib/log); for _ in $(seq 500); do [ "$(stat -c %s /var/lib/log)" = "$size" ] || break; sleep 0.01; done`)
	r.host.kill()
	r.site.boot(r.host)
}

// loseMajorityOfNewerLogs leaves controller 1 stopped with a log that lacks all topics. Broker 4 keeps running.
func loseMajorityOfNewerLogs(r *rehearsal) {
	addFourthBroker(r)
	r.site.node(1).stop()
	r.assignment = "2:3:4,3:4:2,4:2:3,4:3:2"
	r.createTopic("old-orders", "4:2")
	r.beginOrders()

	r.ledger.pause()
	r.site.node(2).kill()
	r.site.node(3).kill()
}

func restoreVoters(r *rehearsal) {
	for id := 2; id <= 3; id++ {
		r.await(fmt.Sprint("controller ", id, " is a voter"), func() error {
			if len(r.site.quorum().CurrentVoters) >= id {
				return nil
			}
			_, err := r.try(fmt.Sprint("gregor cluster replace-controller ", id), "")
			return err
		})
	}
}

// replaceRejoinedVoter expects the refusal that the page announces for a controller whose log was renamed.
func replaceRejoinedVoter() step {
	return typed("replace-controller 2").failing().printing("it is a voter already").repeated()
}

var clusterID = regexp.MustCompile(`cluster\.id=(\S+)`)

// foundAgain empties the volumes of all controllers, which start under the same id, beside a broker that has all records.
func foundAgain(r *rehearsal) {
	addFourthBroker(r)
	r.moveReplicas(`{"topic":"orders","partition":0,"replicas":[4,1,2]},{"topic":"orders","partition":1,"replicas":[4,2,3]},` +
		`{"topic":"orders","partition":2,"replicas":[4,3,1]},{"topic":"orders","partition":3,"replicas":[4,1,3]}`)
	r.until(listMoves, "No partition reassignments")
	r.ledger.pause()
	r.site.awaitHealthy()

	id := clusterID.FindStringSubmatch(r.must("cat /var/lib/gregor/meta.properties"))[1]
	r.site.killControllers()
	for i, n := range r.site.nodes[:3] {
		r.site.lose(i + 1)
		r.must("gregor kafka-storage format --cluster-id=" + id + " --config " + n.dir + "/server.properties")
		r.site.boot(n)
	}
	r.until("grep -i 'refuses all requests' /var/lib/log", "")
}

// statusNamesFoundings asks the broker that has the earlier founding. The others have not registered, and serve no clients.
func statusNamesFoundings(r *rehearsal) {
	r.until("! gregor cluster status --check --client-config "+r.site.profile()+" -b "+r.site.node(4).addr(), "incarnation")
}

func (s *site) killControllers() {
	for _, n := range s.nodes[:s.controllers] {
		n.kill()
	}
}

var foundingNumber = regexp.MustCompile(`incarnation (\d+)`)

func abandonFounding(r *rehearsal) {
	earlier := foundingNumber.FindStringSubmatch(r.must("gregor cluster repair-metadata --dry-run " + r.site.node(4).data))
	assert.Equal(r.t, "the log names its incarnation", len(earlier), 2)
	setting := r.guide["metadata-loss.md#Give up the earlier incarnation"].properties[0]
	r.site.settings = []string{regexp.MustCompile(`\d+`).ReplaceAllString(setting, earlier[1])}

	for _, n := range r.site.nodes {
		n.kill()
		r.site.boot(n)
	}
}
