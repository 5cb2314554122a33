// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

// Goal: whatever happens to processes, links and disks, no record acknowledged with acks=all and
// min.insync.replicas=2 is lost, duplicated or reordered, no consumer skips one, and no committed
// offset of a group decreases. Once the faults are removed, clients are served again and all
// replicas are equal.
// Method: real processes and a real network. Each scenario has its own cluster, under load from
// before the first fault until after the last.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/broker/storage/segment"
	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/load"
)

// rounds is how many times each scenario runs: ROUNDS (1; more in make soak).
func rounds(t *testing.T) int {
	s := os.Getenv("ROUNDS")
	if s == "" {
		return 1
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

const (
	topic      = "t"
	partitions = 6
)

// sessionExpiry is longer than a broker's session timeout.
const sessionExpiry = 6 * time.Second

// scenario is a sequence of faults.
type scenario struct {
	name  string
	nodes int
	do    func(o *scenarioRun)
	// smallDisk gives each node a disk of 64 MiB.
	smallDisk bool
	settings  []string
	// padding is load.Config.Padding.
	padding int
}

// scenarioRun is one run of a scenario.
type scenarioRun struct {
	*testing.T
	*cluster
	load   *load.Load
	random *rand.Rand
}

// progress waits until clients have been served for a while.
func (o *scenarioRun) progress() {
	o.Helper()
	awaitMore(o.T, 200, time.Minute, o.load.Acknowledged)
}

// awaitTails waits until each node has kept the end of a log in memory.
func (o *scenarioRun) awaitTails() {
	o.Helper()
	for _, n := range o.nodes {
		await.Until(o.T, "gregor-boot names a log", func() (bool, string) {
			content, _ := os.ReadFile(filepath.Join(n.data, "gregor-boot"))
			id, logs, _ := strings.Cut(string(content), "\n")
			if strings.Contains(id, " mount ") {
				o.Skip("tails need ext4 or XFS")
			}
			return logs != "", id
		})
	}
	o.progress()
}

// awaitMore waits until done has increased by n.
func awaitMore(t *testing.T, n int64, within time.Duration, done func() int64) {
	t.Helper()
	want := done() + n
	limit := time.Now().Add(within)
	for done() < want {
		if time.Now().After(limit) {
			t.Fatalf("clients are not served: %d done, waiting for %d", done(), want)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// wait lets a fault last for some time, whether or not clients are served meanwhile.
func (o *scenarioRun) wait(d time.Duration) { time.Sleep(d) }

// randomNodes returns n random nodes.
func (o *scenarioRun) randomNodes(n int) []*node {
	var out []*node
	for _, i := range o.random.Perm(len(o.nodes))[:n] {
		out = append(out, o.nodes[i])
	}
	return out
}

// restart starts nodes again, and waits until all replicas are in sync.
func (o *scenarioRun) restart(ns ...*node) {
	o.Helper()
	for _, n := range ns {
		n.start()
	}
	o.awaitBrokers(len(o.nodes))
}

// preferred returns a random node and a partition whose preferred leader it is.
func (o *scenarioRun) preferred() (*node, int) {
	o.Helper()
	p := o.random.IntN(partitions)
	return o.nodes[o.describe(o.T, topic, p).Replicas[0]-1], p
}

// describe returns a partition as the brokers describe it.
func (c *cluster) describe(t *testing.T, topic string, p int) kadm.PartitionDetail {
	t.Helper()
	client := c.client()
	defer client.Close()
	m, err := kadm.NewClient(client).Metadata(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	return m.Topics[topic].Partitions[int32(p)]
}

// makeLeader makes a node the leader of a partition whose preferred leader it is.
func (o *scenarioRun) makeLeader(n *node, p int) {
	o.Helper()
	client := o.client()
	defer client.Close()
	admin := kadm.NewClient(client)
	limit := time.Now().Add(time.Minute)
	for {
		_, err := admin.ElectLeaders(o.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {int32(p): {}}})
		m, err2 := admin.Metadata(o.Context(), topic)
		if err = errors.Join(err, err2); err == nil && int(m.Topics[topic].Partitions[int32(p)].Leader) == n.id {
			return
		}
		if time.Now().After(limit) {
			o.Fatalf("node %d does not lead %s-%d: %v", n.id, topic, p, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// readAll reads a partition from its start to its present end.
func (o *scenarioRun) readAll(p int) {
	o.Helper()
	ctx, cancel := context.WithTimeout(o.Context(), time.Minute)
	defer cancel()
	client := o.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {int32(p): kgo.NewOffset().At(0)}}))
	defer client.Close()
	var end kadm.ListedOffset
	for { // a newly elected leader may not know the end yet
		ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
		if err == nil {
			err = ends.Error()
		}
		if err == nil {
			end, _ = ends.Lookup(topic, int32(p))
			break
		}
		if ctx.Err() != nil || !kerr.IsRetriable(err) {
			o.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
	for at := int64(0); at < end.Offset; {
		f := client.PollFetches(ctx)
		if ctx.Err() != nil {
			o.Fatalf("%s-%d is read up to %d of %d only: %v", topic, p, at, end.Offset, f.Err())
		}
		f.EachRecord(func(r *kgo.Record) { at = r.Offset + 1 })
	}
}

var scenarios = []scenario{
	{name: "KillOne", nodes: 3, do: func(o *scenarioRun) {
		for range 2 {
			n := o.randomNodes(1)[0]
			n.kill()
			o.progress() // with two of three
			o.restart(n)
		}
	}},
	{name: "KillMajority", nodes: 3, do: func(o *scenarioRun) {
		ns := o.randomNodes(2)
		for _, n := range ns {
			n.kill()
		}
		o.wait(2 * time.Second)
		o.restart(ns...)
	}},
	{name: "KillAll", nodes: 3, do: func(o *scenarioRun) {
		for _, n := range o.nodes {
			n.kill()
		}
		o.restart(o.nodes...)
		o.progress()
	}},
	{name: "KillWithTails", nodes: 3, padding: 6000, do: func(o *scenarioRun) {
		for _, ns := range [][]*node{o.randomNodes(1), o.nodes} {
			o.awaitTails()
			for _, n := range ns {
				n.kill()
			}
			o.restart(ns...)
		}
	}},
	{name: "Stopped", nodes: 3, do: func(o *scenarioRun) {
		n := o.randomNodes(1)[0]
		n.pause()
		o.wait(sessionExpiry)
		o.progress()
		n.resume()
		o.awaitBrokers(3)
	}},
	{name: "Unplugged", nodes: 3, do: func(o *scenarioRun) {
		n := o.randomNodes(1)[0]
		o.lab.unplug(n.id)
		o.wait(sessionExpiry)
		o.progress()
		o.lab.plug(n.id)
		o.awaitBrokers(3)
	}},
	{name: "CutFromBrokers", nodes: 3, do: func(o *scenarioRun) { // clients can still connect to it
		n := o.randomNodes(1)[0]
		for _, other := range o.nodes {
			if other != n {
				o.lab.dropFrom(n.id, o.lab.addr(other.id))
				o.lab.dropFrom(other.id, o.lab.addr(n.id))
			}
		}
		o.wait(sessionExpiry)
		o.progress()
		o.lab.removeFaults()
		o.awaitBrokers(3)
	}},
	{name: "ReceivesNothing", nodes: 3, do: func(o *scenarioRun) {
		n := o.randomNodes(1)[0]
		for _, other := range o.nodes {
			if other != n {
				o.lab.dropFrom(n.id, o.lab.addr(other.id))
			}
		}
		o.wait(sessionExpiry)
		o.lab.removeFaults()
		o.awaitBrokers(3)
	}},
	{name: "SendsNothing", nodes: 3, do: func(o *scenarioRun) {
		n := o.randomNodes(1)[0]
		for _, other := range o.nodes {
			if other != n {
				o.lab.dropFrom(other.id, o.lab.addr(n.id))
			}
		}
		o.wait(sessionExpiry)
		o.lab.removeFaults()
		o.awaitBrokers(3)
	}},
	{name: "OneLink", nodes: 3, do: func(o *scenarioRun) {
		ns := o.randomNodes(2)
		o.lab.dropFrom(ns[0].id, o.lab.addr(ns[1].id))
		o.lab.dropFrom(ns[1].id, o.lab.addr(ns[0].id))
		o.wait(sessionExpiry)
		o.lab.removeFaults()
		o.awaitBrokers(3)
	}},
	{name: "CutFromClients", nodes: 3, do: func(o *scenarioRun) { // brokers can still connect to it
		n := o.randomNodes(1)[0]
		o.lab.dropFrom(n.id, o.lab.testAddr())
		o.wait(sessionExpiry)
		o.lab.removeFaults()
		o.awaitBrokers(3)
	}},
	{name: "Loss", nodes: 3, do: func(o *scenarioRun) {
		for _, n := range o.nodes {
			o.lab.dropShare(n.id, 0.05)
		}
		o.wait(sessionExpiry)
		o.lab.removeFaults()
		o.awaitBrokers(3)
	}},
	{name: "Delay", nodes: 3, do: func(o *scenarioRun) {
		for _, n := range o.nodes {
			o.lab.throttle(n.id, "2mbit", "300ms")
		}
		o.wait(sessionExpiry)
		for _, n := range o.nodes {
			o.lab.unthrottle(n.id)
		}
		o.awaitBrokers(3)
	}},
	{name: "FullDisk", nodes: 3, smallDisk: true, do: func(o *scenarioRun) {
		n := o.nodes[o.random.IntN(3)]
		ballast := filepath.Join(n.data, "ballast")
		if err := fill(ballast); err != nil {
			o.Fatal(err)
		}
		o.wait(sessionExpiry)
		if err := os.Remove(ballast); err != nil {
			o.Fatal(err)
		}
		if n.ended() { // a controller that cannot write its log may stop
			n.start()
		}
		o.awaitBrokers(3)
	}},
	{name: "LostDirectory", nodes: 3, do: func(o *scenarioRun) {
		n := o.randomNodes(1)[0]
		n.kill()
		if err := os.RemoveAll(n.data); err != nil {
			o.Fatal(err)
		}
		o.progress()
		o.restart(n)
	}},
	// A replay of the journal could repair the bit before anything finds it.
	{name: "FlippedBit", nodes: 3, settings: []string{"gregor.journal.bytes=0"}, do: func(o *scenarioRun) {
		n, p := o.preferred()
		files := n.segments(topic, p)
		n.kill()
		if err := flip(files[0]); err != nil {
			o.Fatal(err)
		}
		o.restart(n)
		// As its leader it finds the damage when the log is read from the start;
		// it must then repair the log, without an effect on other replicas.
		o.makeLeader(n, p)
		o.readAll(p)
		o.awaitBrokers(3)
	}},
	{name: "FlippedBitWhileRunning", nodes: 3, do: func(o *scenarioRun) {
		n, p := o.preferred()
		follower := o.nodes[n.id%len(o.nodes)]
		follower.kill()
		o.progress()
		files := n.segments(topic, p)
		file := files[len(files)-1]
		at, err := lastBatchPosition(file)
		if err != nil {
			o.Fatal(err)
		}
		o.wait(segment.CheckLifetime)
		const lowestByteOfOffset = 7
		if err := flipAt(file, at+lowestByteOfOffset); err != nil {
			o.Fatal(err)
		}
		// The follower has yet to copy that batch. The replicas are compared at the end.
		o.restart(follower)
		o.readAll(p)
		o.awaitBrokers(3)
	}},
	{name: "RollingRestart", nodes: 3, do: func(o *scenarioRun) {
		for _, n := range o.nodes {
			n.stop()
			o.progress()
			o.restart(n)
		}
	}},
	{name: "FiveKillTwo", nodes: 5, do: func(o *scenarioRun) {
		ns := o.randomNodes(2)
		for _, n := range ns {
			n.kill()
		}
		o.wait(4 * time.Second)
		o.restart(ns...)
	}},
	{name: "FivePartitioned", nodes: 5, do: func(o *scenarioRun) {
		ns := o.randomNodes(5)
		for _, a := range ns[:2] {
			for _, b := range ns[2:] {
				o.lab.dropFrom(a.id, o.lab.addr(b.id))
				o.lab.dropFrom(b.id, o.lab.addr(a.id))
			}
		}
		o.wait(sessionExpiry)
		o.lab.removeFaults()
		o.awaitBrokers(5)
	}},
}

func TestScenarios(t *testing.T) {
	t.Parallel()
	for _, o := range scenarios {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			for i := range rounds(t) {
				t.Run(strconv.Itoa(i), o.run)
			}
		})
	}
}

func (o *scenario) run(t *testing.T) {
	seed := seeds.Fresh(t)
	c := newCluster(t, o.nodes, o.settings...)
	if o.smallDisk {
		for _, n := range c.nodes {
			n.mount("64m")
		}
	}
	process.SetUp(t, c.start)
	l, err := load.Start(load.Config{
		Client: c.client, Seed: seed, Topic: topic, Partitions: partitions, Replicas: 3, MinISR: 2,
		Producers: 3, Members: 2, Pause: 2 * time.Millisecond, Padding: o.padding,
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := false
	defer func() {
		if !ended { // the test gave up
			l.Abandon()
		}
	}()
	tr := &scenarioRun{T: t, cluster: c, load: l, random: rand.New(rand.NewPCG(seed, 0))}
	c.awaitBrokers(o.nodes)
	tr.progress()
	o.do(tr)
	tr.progress()
	l.Finish()
	ended = true
	wrong := l.Wrong()
	for _, w := range wrong {
		t.Error(w)
	}
	c.awaitBrokers(o.nodes)
	for _, n := range c.nodes {
		n.stop()
	}
	c.compareReplicas(t, topic, partitions)
	t.Logf("%d records acknowledged", l.Acknowledged())
}

// mount mounts a disk of the given size for a node's data.
func (n *node) mount(size string) {
	n.c.t.Helper()
	if err := os.MkdirAll(n.data, 0o755); err != nil {
		n.c.t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", n.data, "tmpfs", 0, "size="+size); err != nil {
		n.c.t.Fatalf("mount a small disk: %v", err)
	}
	n.mounted = true
}

// fill fills the disk that holds the file name.
func fill(name string) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	for size := 1 << 20; size > 0; {
		_, err := f.Write(make([]byte, size))
		switch {
		case errors.Is(err, syscall.ENOSPC):
			size /= 2
		case err != nil:
			return fmt.Errorf("fill the disk: %w", err)
		}
	}
	return nil
}
