// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"context"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// fault is a row of TestProduction. Node 1 serves the console. Node 3 has its metadata log on another disk than its
// records; the others have one disk.
type fault struct {
	name string
	// setUp changes the cluster before it starts.
	setUp []func(*production)
	// begin returns when the fault is in effect.
	begin func(p *production) (end func())
	// A report is right if it has one of these kinds of causes, and no other nodes than these.
	kinds []string
	nodes []int
	// The rule asks that clients are served or the fault is named. These are for faults where the guide promises one.
	// mustServe concerns clients of Kafka's protocol. The short form ignores it, because a loaded machine delays them too.
	mustServe, mustName bool
	// atNoNode is set if the cause names no node, although nodes may be at fault.
	atNoNode bool
	// verdict is what the exit statuses of gregor doctor and gregor cluster status --check must say.
	verdict verdict
	// sparesDisks is set if nothing may say that a disk hangs or is slow.
	sparesDisks bool
	// short is set for the faults of go test -short.
	short bool
}

var allNodes = []int{1, 2, 3}

var faults = []fault{
	{name: "DataDiskHangs", begin: onDisk(3, (*disk).Hang), kinds: []string{"disk_hangs"}, nodes: []int{3}, mustServe: true, short: true},
	{name: "OnlyDiskHangs", begin: onDisk(2, (*disk).Hang), kinds: []string{"disk_hangs"}, nodes: []int{2}, mustServe: true},
	{name: "FileSystemFreezes", begin: onDisk(3, (*disk).Freeze), kinds: []string{"disk_hangs"}, nodes: []int{3}, mustServe: true},
	{name: "DataDiskCrawls", begin: onDisk(3, (*disk).crawl), kinds: []string{"disk_slow"}, nodes: []int{3}, mustServe: true},
	{name: "OnlyDiskCrawls", begin: onDisk(2, (*disk).crawl), kinds: []string{"disk_slow"}, nodes: []int{2}},
	{name: "OneOfTwoDisksFreezes", setUp: []func(*production){addSecondDisk}, begin: freezeOneOfTwo, kinds: []string{"disk_hangs"}, nodes: []int{3}, mustServe: true, mustName: true},
	{name: "AllDisksCrawl", setUp: []func(*production){shareDiskWithMetadata, watchSyncs}, begin: crawlEverywhere, kinds: []string{"disk_slow"}, nodes: allNodes, mustName: true},
	{name: "DiskIsSaturated", setUp: []func(*production){allowForBackpressure}, begin: saturate(2), kinds: []string{"disk_saturated"}, nodes: []int{2}, mustServe: true, verdict: passesBoth},
	{name: "DiskFills", begin: onDisk(2, (*disk).fill), kinds: []string{"disk_full"}, nodes: []int{2}, mustServe: true, mustName: true, short: true},
	{name: "InodesRunOut", begin: onDisk(2, (*disk).useUpInodes), kinds: []string{"disk_full"}, nodes: []int{2}},

	{name: "LeaderCutFromFollowers", begin: cutReplication(3), kinds: []string{"broker_cut_off"}, nodes: []int{3}, mustServe: true, short: true},
	{name: "NodeHearsNoNode", begin: cutLinks(link{1, 3}, link{2, 3}), kinds: []string{"broker_cut_off", "broker_down"}, nodes: []int{3}},
	{name: "LinkCutOneWay", begin: cutLinks(link{2, 3}), kinds: []string{"broker_cut_off", "broker_down"}, nodes: []int{2, 3}},
	{name: "PairCut", begin: cutLinks(link{2, 3}, link{3, 2}), kinds: []string{"broker_cut_off", "broker_down"}, nodes: []int{2, 3}},

	{name: "StoreIsSlow", begin: onStore(storeFault{delay: 3 * time.Second}), kinds: []string{"store_slow"}, nodes: allNodes, mustName: true},
	{name: "StoreRefuses", begin: onStore(storeFault{status: http.StatusForbidden}), kinds: []string{"store_unavailable"}, nodes: allNodes, mustName: true, short: true},
	{name: "StoreIsLost", begin: loseStore, kinds: []string{"store_unavailable", "store_mismatch"}, nodes: allNodes, mustName: true},

	{name: "CertificateExpires", begin: expireCertificate(3), kinds: []string{"certificate_expires"}, nodes: []int{3}, mustName: true},
	{name: "LogsAreNotRead", begin: blockLogs, mustServe: true},

	{name: "WritesAreRefused", begin: refuseWrites, kinds: []string{"broker_down"}, nodes: []int{3}, mustName: true, verdict: failsBoth},
	{name: "FilesRunLow", begin: useUpFiles(2), kinds: []string{"file_limit"}, nodes: []int{2}, mustName: true, verdict: failsDoctor},
	{name: "MoveToLostBroker", begin: moveToLostBroker, kinds: []string{"move_stuck"}, nodes: []int{3}, mustName: true, verdict: failsCheck},
	{name: "LargePacketsVanish", setUp: []func(*production){useJumboFrames}, begin: dropLargePackets(3), kinds: []string{"broker_cut_off"}, nodes: []int{3}, mustServe: true, mustName: true, verdict: failsBoth},
	{name: "MajorityIsLost", begin: loseMajority, kinds: []string{"no_majority"}, nodes: []int{2, 3}, atNoNode: true, mustName: true, verdict: failsBoth, sparesDisks: true},
	{name: "CPUQuotaIsTiny", begin: starve(3), kinds: []string{"cpu_starved"}, nodes: []int{3}, mustName: true, sparesDisks: true},

	{name: "SinkNeverReachesTarget", begin: sinkWithoutTarget, kinds: []string{"connector_stalled"}, atNoNode: true, mustName: true, verdict: passesBoth},
	{name: "SourceCannotRead", begin: sourceWithoutInput, kinds: []string{"connector_stalled"}, atNoNode: true, mustName: true, verdict: passesBoth},
	{name: "JavaTaskFails", setUp: []func(*production){prepareJava}, begin: failJavaTask, kinds: []string{"connector_failed"}, atNoNode: true, mustName: true, verdict: passesBoth},
	{name: "GroupsAreAbandoned", setUp: []func(*production){limitSeries}, begin: abandonGroups, mustServe: true, verdict: passesBoth},
}

func onDisk(node int, begin func(*disk) (end func())) func(*production) func() {
	return func(p *production) func() { return begin(p.disks[node-1]) }
}

func addSecondDisk(p *production) {
	n := p.nodes[2]
	n.settings = append(n.settings, "log.dirs="+n.data+","+filepath.Join(n.dir, "memory", "second"))
}

// freezeOneOfTwo checks before the end that node 3 is still in service, and applies changes.
func freezeOneOfTwo(p *production) (end func()) {
	thaw := p.disks[2].Freeze()
	return func() {
		defer thaw()
		if _, err := p.call(p.t.Context(), http.MethodGet, p.nodes[2].url(metricsPort)+"/health/ready", ""); err != nil {
			p.t.Errorf("node 3 must go on with its other disk: %v", err)
		}

		p.addUser("late")
		p.run("acl add late all --topic late")
		p.awaitACLs("late", 1)
		p.run("topic create -p 3 -r 1 late")
		p.produceAs("late", "late", 3)
		p.run("backup now")
	}
}

// produceAs writes a record to each partition.
func (p *production) produceAs(user, topic string, partitions int32) {
	client, err := kgo.NewClient(append(p.loginAs(user),
		kgo.SeedBrokers(p.lab.addr(3)+":9092"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())...)
	if err != nil {
		p.t.Fatal(err)
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(p.t.Context(), reactionTime)
	defer cancel()
	for i := range partitions {
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: i}).FirstErr(); err != nil {
			p.t.Errorf("%s writes to %s-%d: %v", user, topic, i, err)
		}
	}
}

func shareDiskWithMetadata(p *production) {
	n := p.nodes[2]
	n.settings = append(n.settings, "metadata.log.dir="+n.data)
}

func watchSyncs(p *production) {
	for _, n := range p.nodes {
		n.syncs = &syncDelay{}
	}
}

// crawlEverywhere makes each sync take 1.2 s. It checks before the end that one controller stays active, and that no
// replica has given way.
func crawlEverywhere(p *production) (end func()) {
	for _, n := range p.nodes {
		n.syncs.delay.Store(int64(1200 * time.Millisecond))
	}
	return func() {
		before := p.activeControllers()
		time.Sleep(reactionTime)
		if after := p.activeControllers(); len(after) != 1 || !maps.Equal(before, after) {
			p.t.Errorf("the active controllers and their epochs were %v and are %v, want the same one", before, after)
		}
		p.awaitBrokers(len(p.nodes))

		for _, n := range p.nodes {
			n.syncs.delay.Store(0)
			p.t.Logf("%d syncs of node %d were delayed", n.syncs.delayed.Load(), n.id)
			if log, err := os.ReadFile(filepath.Join(n.dir, "log")); err != nil || strings.Contains(string(log), `"gives_way":true`) {
				p.t.Errorf("node %d has given way, or its log cannot be read (%v)", n.id, err)
			}
		}
	}
}

// activeControllers returns the epoch of each node that calls itself the active controller.
func (p *production) activeControllers() map[int]string {
	epochs := map[int]string{}
	for _, n := range p.nodes {
		metrics, err := p.call(p.t.Context(), http.MethodGet, n.url(metricsPort)+"/metrics", "")
		if err != nil {
			p.t.Fatal(err)
		}
		_, rest, found := strings.Cut(string(metrics), "\nkafka_server_raftmetrics_current_epoch ")
		if found && strings.Contains(string(metrics), "_activecontrollercount 1\n") {
			epochs[n.id], _, _ = strings.Cut(rest, "\n")
		}
	}
	return epochs
}

// link is one direction between two nodes.
type link struct{ from, to int }

func cutLinks(links ...link) func(*production) func() {
	return func(p *production) func() {
		for _, l := range links {
			p.lab.dropFrom(l.to, p.lab.addr(l.from))
		}
		return p.lab.removeFaults
	}
}

// cutReplication keeps other brokers from a node, which clients and controllers still reach.
func cutReplication(node int) func(*production) func() {
	return func(p *production) func() {
		p.lab.runIn(node, "iptables", "-w", "-A", "INPUT", "!", "-i", "lo", "-p", "tcp", "--dport", brokersPort, "-j", "DROP")
		return p.lab.removeFaults
	}
}

func onStore(f storeFault) func(*production) func() {
	return func(p *production) func() {
		p.store.setFault(f)
		return func() { p.store.setFault(storeFault{}) }
	}
}

// expireCertificate has to wait, because a node takes only a valid certificate, and needs up to 10 s to notice it.
func expireCertificate(node int) func(*production) func() {
	return func(p *production) func() {
		const life = 15 * time.Second
		p.issueCertificate(p.nodes[node-1], life)
		time.Sleep(life)
		return func() { p.issueCertificate(p.nodes[node-1], certificateLife) }
	}
}

func blockLogs(p *production) (end func()) {
	for _, l := range p.logs {
		l.block()
	}
	return func() {
		for _, l := range p.logs {
			l.blocked.Store(false)
		}
	}
}
