// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"encoding/json"
	"os"
	"strconv"

	"gregor/internal/testing/assert"
)

func backupProcedures() []procedure {
	return []procedure{
		{
			name: "RestoreTopic", sections: []string{"restore.md#Restore a topic"}, prepare: withStore,
			steps: []step{
				acted(commitAsBilling), acted(takeLastPoint), checked(deleteOrders, ""),
				typed("backup list").printing("complete"), typed("--dry-run").printing("would restore topic orders"),
				typed("gregor restore --topic orders --point 2 --groups").interruptedBy(killDuringRestore),
				typed("group show billing").printing("orders").repeated(),
			},
		},
		{
			name: "RestoreCluster", sections: []string{"restore.md#Restore a cluster"}, prepare: withStore, required: true,
			steps: []step{
				checked("gregor acl add alice read --topic orders", ""), acted(takeLastPoint), acted(startEmptyCluster),
				typed("--dry-run").printing("would restore"),
				typed("gregor restore --all --cluster ID").interruptedBy(killDuringRestore), checked("gregor acl list", "alice"),
				acted(func(r *rehearsal) { r.ledger.resume(r.site) }),
				halfway(slowDownUploads), typed("backup now").interruptedBy(killTakerOfPoints),
				typed("backup verify").printing("is intact").repeated(),
			},
		},
		{
			name: "LostStore", sections: []string{"disk-failures.md#If the first store is lost"}, prepare: withStore,
			steps: []step{
				acted(func(r *rehearsal) {
					r.createTopic("archive", "1:2:3", "remote.storage.enable=true")
					r.must("seq 3 | gregor produce archive; gregor backup now")
					assert.NoError(r.t, os.Rename(r.path("store"), r.path("lost")))
					assert.NoError(r.t, os.MkdirAll(r.path("store"), 0o700))
				}),
				typed("remote.storage.enable=false"), typed("--dry-run").printing("1 backup point given up"),
				typed("gregor tier adopt --store --lost").printing("1 backup point given up"), crashOf(1),
				typed("remote.storage.enable=true").repeated(), typed("backup now"),
				typed("backup verify").printing("is intact").repeated(), checked("gregor consume archive --from start -n 3", "1\n2\n3\n"),
			},
		},
	}
}

func withStore(r *rehearsal) {
	r.site.settings = []string{
		"gregor.tier.url=" + r.path("store"), "gregor.backup.enable=true", "gregor.backup.interval.ms=0",
		"remote.log.storage.system.enable=true",
	}
}

// takeLastPoint pauses the producer first, so that the point must have all acknowledged records.
func takeLastPoint(r *rehearsal) {
	r.ledger.pause()
	r.must("gregor backup now --json > point.json")

	var point struct {
		Cluster string
		Number  int
	}
	assert.NoError(r.t, json.Unmarshal(assert.Must(os.ReadFile(r.path("point.json"))), &point))
	r.replace("--point 2", "--point "+strconv.Itoa(point.Number))
	r.replace("--cluster ID", "--cluster="+point.Cluster)
}

func startEmptyCluster(r *rehearsal) {
	r.first.killAll()
	r.second = r.newSite("new", 10)
	r.site = r.second
	withStore(r)
	r.site.start()
}

// killDuringRestore kills the command and the broker that does the work, and then does what the page says about interruptions.
func killDuringRestore(r *rehearsal, c *typedCommand) sequel {
	r.must(`until gregor backup list --json | grep '"restore"'; do sleep 0.1; done`)
	c.killGroup()
	r.site.crash(1)
	r.must("gregor restore --wait")
	return isDone
}

// slowDownUploads makes a point take a minute for as long as broker 1, which takes the points, also leads the topic.
func slowDownUploads(r *rehearsal) {
	r.site.node(1).settings = []string{"remote.log.manager.copy.max.bytes.per.second=30000"}
	r.site.node(1).stop()
	r.site.start()
	r.createTopic("bulk", "1:2:3")
	r.must("head -c 1500000 /dev/urandom | base64 -w 500 | gregor produce bulk")
}

func killTakerOfPoints(r *rehearsal, c *typedCommand) sequel {
	r.awaitOutput(c, "uploaded")
	r.site.node(1).kill()
	assert.NoError(r.t, c.expect(0, "took point"))

	r.site.node(1).settings = nil
	r.site.start()
	return isDone
}
