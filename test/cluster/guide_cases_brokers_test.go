// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	startServer  = "gregor server --config server.properties"
	stopService  = "systemctl stop gregor"
	startService = "systemctl start gregor"
	listMoves    = "gregor kafka-reassign-partitions --bootstrap-server node1:9092 --list"
)

func brokerProcedures() []procedure {
	return []procedure{
		{
			name: "StartThreeNodes", sections: []string{"cluster.md#Start three nodes", "cluster.md#Status"}, stopped: true,
			steps: []step{
				onNode(3), typed(startServer), onNode(1), typed(startServer),
				halfway(killStartingNode),
				onNode(2), typed(startServer),
				acted(func(r *rehearsal) {
					r.site.start()
					r.beginOrders()
				}),
				typed("gregor cluster status").printing("of voters 1,2,3"),
			},
		},
		{
			name: "AddBroker", sections: []string{"scaling.md#Add a broker"}, required: true,
			steps: []step{
				acted(addFourthBroker), typed("gregor cluster balance").printing("this is a plan"),
				halfway(func(r *rehearsal) { r.site.holdCopies(4) }),
				typed("balance --execute").interruptedBy(killAndLeaveToCluster), acted(awaitShareOfFourth),
			},
		},
		{
			name: "AutomaticBalancing", sections: []string{"scaling.md#Automatic balancing"},
			steps: []step{
				acted(addFourthBroker), halfway(func(r *rehearsal) { r.site.holdCopies(4) }), typed("gregor.balance.enable=true"),
				halfway(func(r *rehearsal) {
					r.until(listMoves, "adding: 4")
					r.site.crash(int(r.site.quorum().LeaderID))
					r.site.releaseCopies(4)
				}),
				acted(awaitShareOfFourth),
			},
		},
		{
			name: "RemoveBroker", sections: []string{"scaling.md#Decommission a broker"},
			steps: []step{
				acted(addOccupiedBroker), typed("gregor cluster balance --drain 4").printing("this is a plan"),
				halfway(func(r *rehearsal) { r.site.holdCopies(3) }),
				typed("--drain 4 --execute").interruptedBy(killAndRepeatAtOnce),
				// The page lets the operator stop the broker as soon as the command has succeeded.
				acted(func(r *rehearsal) {
					if out := r.must(listMoves); !strings.Contains(out, "No partition reassignments") {
						r.t.Fatalf("the command has succeeded, but moves are under way:\n%s", out)
					}
				}),
				onNode(4), typed(stopService), typed("unregister"), finalCheck(), acted(awaitFourthIsEmpty),
			},
		},
		{
			name: "Maintenance", sections: []string{"cluster.md#Put a broker into maintenance", "cluster.md#End the maintenance"},
			steps: []step{
				typed("--drain 3 --leaders --execute").printing("broker 3 leads no partition"), crashOf(3),
				typed("gregor cluster status --check").printing("maintenance").repeated(), onNode(3), typed(stopService),
				typed(startService), typed("until gregor cluster status --check"), typed("--undrain 3 --leaders --execute"),
				acted(func(r *rehearsal) { r.awaitNoSetting("gregor.broker.maintenance") }),
			},
		},
		{
			name: "ChangeAddress", sections: []string{"cluster.md#Change a broker's address", "cluster.md#Controllers"},
			steps: []step{
				onNode(3), acted(advertiseOtherPort), typed("systemctl restart gregor"), crashOf(3),
				typed("gregor cluster show").printing(":9192").repeated(), typed("gregor cluster show").printing(" controller ").repeated(),
			},
		},
		{
			name: "MoveTopic",
			sections: []string{
				"scaling.md#Change the replication factor", "scaling.md#Move a topic to other brokers",
				"scaling.md#Watch and throttle a move", "scaling.md#Cancel a move",
			},
			prepare: func(r *rehearsal) { r.assignment = "1:2,2:3,3:1,1:3" },
			steps: []step{
				typed("gregor cluster balance --topic orders --replicas 3").printing("this is a plan"),
				typed("--replicas 3 --execute").printing("4 of 4 partitions moved"), crashOf(2), acted(beginSlowMove),
				typed("gregor cluster status").printing("1 KiB/s").repeated(), acted(func(r *rehearsal) { r.running.killGroup() }),
				typed("--cancel").printing("cancelled"), checked(listMoves, "No partition reassignments"),
				typed("--to 1,2").printing("1 of 1 partitions moved"),
			},
		},
		{
			name: "RollingRestart", sections: []string{"cluster.md#Rolling restart"},
			steps: slices.Concat(restartOf(1), []step{crashOf(2)}, restartOf(2), restartOf(3)),
		},
		{
			name: "Upgrade",
			sections: []string{
				"../reference/upgrade.md#Prevent data loss from a retention of zero", "../reference/upgrade.md#Skipped records",
				"upgrading.md#Procedure", "cluster.md#Rolling restart",
			},
			// Without the program of an earlier release, the nodes begin with this one and a lower feature version.
			prepare: func(r *rehearsal) { r.site.program = cmp.Or(os.Getenv("GREGOR_EARLIER"), gregor) },
			steps: slices.Concat(
				[]step{
					checked(features+"downgrade --feature transaction.version=1", ""),
					acted(func(r *rehearsal) { r.site.program = gregor }),
					typed("retention.bytes=0").printing("orders"), typed("log gaps").printing("no replica has a gap"),
				},
				restartOf(1), []step{crashOf(1)}, restartOf(2), restartOf(3),
				[]step{
					typed("9092 describe").printing("transaction.version"), typed("upgrade --release-version"),
					checked(features+"describe | grep transaction.version", "FinalizedVersionLevel: 2"),
				}),
		},
		{
			name: "MoveBetweenDirectories", sections: []string{"replacing.md#Move replicas between directories"},
			prepare: func(r *rehearsal) { r.replace("/disk2/gregor", r.path("disk2")) },
			steps: []step{
				acted(func(r *rehearsal) {
					r.host.settings = []string{"log.dirs=" + r.host.data + "," + r.path("disk2")}
					r.host.stop()
					r.site.start()
				}),
				typed("> move.json"), typed("--execute"), crashOf(1), typed("kafka-log-dirs").printing("orders-0"),
				checked("test -d disk2/orders-0 && test ! -e /var/lib/gregor/orders-0", ""),
			},
		},
		{
			name: "ChangeDurability", sections: []string{"durability.md#Choose which disks a topic waits for"},
			steps: []step{
				acted(func(r *rehearsal) { r.createTopic("clicks", "1:2:3") }),
				typed("topic create payments"), typed("config set orders"), typed("gregor.durable=false"), crashOf(1),
				checked("gregor config show orders | grep gregor.flush.replicas", "all-but-one"),
				checked("gregor config show payments | grep gregor.flush.replicas", "all-but-one"),
				checked("gregor config show clicks | grep gregor.durable", "false"),
			},
		},
		{
			// The disks have room here. The scenario FullDisk fills one.
			name: "FreeDiskSpace", sections: []string{"disk-failures.md#A full disk"},
			steps: []step{
				acted(func(r *rehearsal) { r.createTopic("clicks", "1:2:3") }), typed("gregor doctor").repeated(),
				typed("topic trim clicks"), crashOf(1), finalCheck(),
			},
		},
		{
			name: "Troubleshoot",
			sections: []string{
				"troubleshooting.md#Troubleshooting clients", "troubleshooting.md#My consumer sees nothing",
				"disk-failures.md#Find the cause",
			},
			prepare: func(r *rehearsal) {
				r.replace("--brokers broker.example.com:9092", "--client-config "+r.site.profile())
			},
			steps: []step{
				acted(commitAsBilling), typed("doctor --brokers broker.example.com").repeated(), crashOf(2),
				typed("doctor --brokers node1").repeated(), typed("consume orders --last 5"),
				typed("group show billing").printing("orders"),
			},
		},
	}
}

const features = "gregor kafka-features --bootstrap-server node1:9092 "

// finalCheck is the last step of most procedures.
func finalCheck() step { return typed("gregor cluster status --check").repeated() }

func restartOf(id int) []step {
	return []step{
		onNode(id), typed("systemctl restart gregor"), typed("until gregor cluster status --check"),
		acted(func(r *rehearsal) { r.ledger.resume(r.site) }),
	}
}

func advertiseOtherPort(r *rehearsal) {
	addr := r.lab.addr(r.host.id)
	r.host.port = "9192"
	r.host.settings = []string{
		"listeners=CLIENTS://:9192,NODES://:9094,CONTROLLER://:9093", "advertised.listeners=CLIENTS://" + addr + ":9192,NODES://" + addr + ":9094",
	}
}

// beginSlowMove leaves a command running that moves 4 MiB, more than one fetch, at 1 KiB a second.
func beginSlowMove(r *rehearsal) {
	r.site.awaitHealthy()
	r.createTopic("clicks", "3:2")
	r.must("head -c 3145728 /dev/urandom | base64 | gregor produce clicks --compression none")
	r.running = r.launch("gregor cluster balance --topic clicks --to 1,2 --throttle 1KiB --execute", "")
}

func addFourthBroker(r *rehearsal) {
	r.site.addNode()
	r.site.start()
}

// addOccupiedBroker gives the fourth broker replicas of the counted records, for which only broker 3 has room.
func addOccupiedBroker(r *rehearsal) {
	addFourthBroker(r)
	r.moveReplicas(`{"topic":"orders","partition":0,"replicas":[4,1,2]},{"topic":"orders","partition":1,"replicas":[2,4,1]}`)
	r.until(listMoves, "No partition reassignments")
	r.site.awaitHealthy()
}

func (r *rehearsal) moveReplicas(partitions string) {
	r.write("state.json", `{"version":1,"partitions":[`+partitions+`]}`)
	r.must("gregor kafka-reassign-partitions --bootstrap-server node1:9092 --execute --reassignment-json-file state.json")
}

func commitAsBilling(r *rehearsal) { r.must("gregor consume orders --group billing --from start -n 3") }

func awaitShareOfFourth(r *rehearsal) {
	r.await("the new broker has its share", func() error {
		if r.site.replicasOn(4) != 3 {
			return errors.New("it has not 3 of the 12 replicas")
		}
		return nil
	})
}

func awaitFourthIsEmpty(r *rehearsal) {
	r.site.awaitPartitions("the replicas are on the other brokers", countedTopic, func(p kadm.PartitionDetail) bool {
		return len(p.Replicas) == 3 && !slices.Contains(p.Replicas, 4)
	})
}

// killAndLeaveToCluster shows that no second run is needed to remove the throttle.
func killAndLeaveToCluster(r *rehearsal, c *typedCommand) sequel {
	r.until(listMoves, "adding: 4")
	r.until("gregor config show orders", "throttled")
	c.killGroup()
	r.site.releaseCopies(4)
	r.awaitNoSetting("throttled")
	return isRepeated
}

// killAndRepeatAtOnce lets the second run find the moves of the first under way.
func killAndRepeatAtOnce(r *rehearsal, c *typedCommand) sequel {
	r.until(listMoves, "adding: 3")
	c.killGroup()

	second := r.launch(c.line, "")
	time.Sleep(2 * time.Second) // A command that does not wait would end meanwhile.
	r.awaitOutput(second, "being moved already")

	r.site.releaseCopies(3)
	if err := second.expect(0, ""); err != nil {
		r.t.Fatal(err)
	}
	return isDone
}
