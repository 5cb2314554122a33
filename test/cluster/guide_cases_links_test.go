// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"fmt"
	"strings"
)

func linkProcedures() []procedure {
	return []procedure{
		{
			name: "Migrate",
			sections: []string{
				"migrating.md#1. Create the link", "migrating.md#2. Move the consumers",
				"migrating.md#3. Move the producers", "migrating.md#4. Move applications that read and write", "migrating.md#5. Delete the link",
			},
			prepare: func(r *rehearsal) { r.replace(" GROUP", " billing") },
			steps: []step{
				acted(commitAsBilling), checked("gregor acl add alice read --topic orders", ""), acted(startSecondSite),
				typed("link check old --topics 'orders.*' --exclude"), typed("link create old"),
				typed("gregor link copy-access old").printing("alice"), typed("copy-access old --apply"),
				typed("link status old").printing("orders"),
				crashOf(1), typed("link sync old billing"), acted(func(r *rehearsal) { r.ledger.pause() }),
				typed("gregor.read.only=true"), typed("link promote old orders").interruptedBy(killDuringPromotion),
				typed("link sync old GROUP"), typed("link delete old"),
				checked("gregor acl list", "alice"), checked("gregor group show billing", "orders"),
			},
		},
		{
			name: "FailOverAndBack", sections: []string{"disaster-recovery.md#Fail over", "disaster-recovery.md#Going back"},
			prepare: func(r *rehearsal) {
				r.site.settings = []string{"gregor.link.sources.dir=" + r.path("links")}
				r.write("links/README", "")
				r.replace("failover primary", "failover primary --yes")
			},
			steps: []step{
				acted(startSecondSite), acted(losePrimary), typed("link failover primary").interruptedBy(killDuringPromotion),
				typed("link status primary").printing("failed over").repeated(),
				acted(func(r *rehearsal) {
					r.ledger.resume(r.second)
					r.site = r.first
					r.site.start()
				}),
				typed("link create standby --reverse"), crashOf(1), typed("link sync standby"),
				acted(func(r *rehearsal) { r.site = r.second }), typed("link delete primary").repeated(),
				acted(func(r *rehearsal) {
					r.ledger.pause()
					r.site = r.first
					r.must("gregor config set orders gregor.read.only=true --profile new; gregor link promote standby")
				}),
				typed("link status standby").printing("promoted").repeated(),
			},
		},
		{
			name: "MirrorMaker", sections: []string{mirrorSection, "mirrormaker.md#Copy topics"},
			steps: []step{
				acted(commitAsBilling), acted(startSecondSite), acted(writeMirrorFiles),
				typed("mm2.properties").leftRunning(), checked("gregor consume old.orders --from start -n 1", ""), acted(endRunningCommand),
				// The page says to delete the progress of an earlier copy.
				deleteProgress("old"), deleteProgress("new"),
				typed("move.properties").leftRunning(), checked("gregor consume orders --from start -n 1", ""),
				halfway(func(r *rehearsal) {
					r.running.killGroup()
					r.running = r.launch(r.running.line, "")
				}),
				typed("old:9092 --describe").printing("orders"), typed("new:9092 --describe").printing("orders").repeated(),
				acted(awaitMirrorAtEnd), acted(endRunningCommand),
			},
		},
		{
			name: "MirrorOnWorker", sections: []string{"mirrormaker.md#On a Connect worker"}, prepare: withWorkerOnFirstNode,
			steps: []step{
				acted(startOpenTarget), typed("connect create to-kafka").repeated(),
				checked("gregor consume gregor.orders --from start -n 1 --profile new", ""), crashOf(1),
				acted(func(r *rehearsal) { r.ledger.resume(r.first) }), acted(awaitCopyOfWorker),
			},
		},
	}
}

// startSecondSite has commands address the new site. Each site can reach the other by the names that the pages use.
func startSecondSite(r *rehearsal) {
	r.second = r.newSite("new", 10)
	r.second.settings = []string{"gregor.link.sources.dir=" + r.path("links")}
	r.write("links/old.properties", r.first.loginProperties("admin")...)
	r.write("links/primary.properties", r.first.loginProperties("admin")...)
	r.write("links/standby.properties", r.second.loginProperties("admin")...)
	r.site = r.second
	r.site.start()
}

// losePrimary lets the link catch up first, because a failover may lose what it has not copied.
func losePrimary(r *rehearsal) {
	r.must("gregor link create primary")
	r.ledger.resume(r.first)
	r.ledger.pause()
	r.must("gregor link sync primary")
	r.first.killAll()
}

// killDuringPromotion kills the command and a broker as soon as the mirror has left its state.
func killDuringPromotion(r *rehearsal, c *typedCommand) sequel {
	r.must(`until gregor link status --json | grep -E '"state": ?"(promot|ending|failed)'; do sleep 0.1; done`)
	c.killGroup()
	r.site.crash(1)
	return isRepeated
}

const mirrorSection = "mirrormaker.md#Move a topic to another cluster"

// deleteProgress deletes MirrorMaker's own topics in the cluster of a profile.
func deleteProgress(profile string) step {
	return acted(func(r *rehearsal) {
		r.must("gregor kafka-topics --bootstrap-server " + profile + ":9092 --delete --if-exists --topic 'mm2-.*|.*checkpoints.internal'")
	})
}

// writeMirrorFiles uses the page's file for the move. The plain copy has the default policy for names.
func writeMirrorFiles(r *rehearsal) {
	lines := []string{r.guide[mirrorSection].properties[0]}
	for _, s := range []*site{r.first, r.second} {
		for _, property := range s.loginProperties("admin") {
			lines = append(lines, s.name+"."+property)
		}
		r.replace("--bootstrap-server "+s.name+":9092", "--bootstrap-server "+s.bootstrap()+" --command-config "+s.profile())
	}
	move := strings.Join(append(lines, "offset.storage.partitions=1", "status.storage.partitions=1"), "\n")
	r.write("move.properties", move)
	r.write("mm2.properties", strings.ReplaceAll(move, "Identity", "Default"))
}

func awaitMirrorAtEnd(r *rehearsal) {
	r.ledger.pause()
	r.ledger.copied = true
	r.await("the copy reaches the end", func() error { return r.ledger.compare(r.second) })
}

func withWorkerOnFirstNode(r *rehearsal) {
	url := r.host.url(connectPort)
	r.host.settings = []string{
		"connect.enable=true", "connect.listeners=" + url, "connect.offset.storage.partitions=1", "connect.status.storage.partitions=1",
	}
	r.replace("gregor connect create", "gregor connect create --url "+url)
}

// startOpenTarget starts a second Gregor in the place of the page's Kafka, which needs no login.
func startOpenTarget(r *rehearsal) {
	r.second = r.newSite("new", 10)
	r.second.open = true
	r.second.saveLogin(false)
	r.second.start()
	r.replace("=kafka:9092", "="+r.second.bootstrap())
}

func awaitCopyOfWorker(r *rehearsal) {
	r.ledger.pause()
	r.await("the copy reaches the end", func() error {
		copies := readNumbers(r.second, "gregor."+countedTopic)
		for number := range r.ledger.acknowledged {
			if len(copies[number]) == 0 {
				return fmt.Errorf("record %d is not in the target, want all %d", number, r.ledger.count())
			}
		}
		return nil
	})
}
