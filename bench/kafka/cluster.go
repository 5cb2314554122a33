// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/bench/kafka/delay"
	"gregor/bench/proc"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

// cluster has the servers of a side. The order of calls is newCluster, start, await and stop.
type cluster struct {
	system  system
	dir     string
	nodes   []*node
	proxies []*delay.Proxy
	ended   clocks          // This is the CPU time of the processes that were shut down.
	warmed  map[string]bool // It has the warm-ups that the nodes have had, by their rows.
}

type node struct {
	listeners      []listener
	addr, tls, far string // Clients connect to these.
	quorum         string // Nodes reach the controller's listener here, or ZooKeeper's at the first bookie.
	http           string
	data           map[string]string // It has a log directory for each disk.
	journal        string            // It is empty unless the journal has a volume of its own.
	command        []string
	server         localgregor.Node // It runs the command, whichever system that starts.
}

// serverFlags are those of kafka-server-start.sh. The last one keeps compiler threads alive, so that their time can be read.
var serverFlags = []string{
	"-Xms1g", "-Xmx1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
	"-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true", "-XX:-UseDynamicNumberOfCompilerThreads",
}

// newCluster writes the nodes' configurations into a new folder below parent, and formats Kafka's directories.
func (s *session) newCluster(ctx context.Context, of side, parent string) (*cluster, error) {
	dir, err := os.MkdirTemp(parent, of.cluster+"-")
	if err != nil {
		return nil, err
	}
	if len(of.disks) == 0 {
		of.disks = s.disks()
	}

	c := &cluster{system: of.system, dir: dir, warmed: map[string]bool{}}
	if err := s.addNodes(c, of); err != nil {
		c.stop()
		return nil, err
	}
	if err := s.configure(ctx, c, of); err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

func (s *session) addNodes(c *cluster, of side) error {
	for i := range s.nodes {
		local := filepath.Join(c.dir, strconv.Itoa(i+1))
		n := &node{data: map[string]string{}, server: localgregor.Node{LogFile: local + ".log", Spawn: proc.StartTied}}
		c.nodes = append(c.nodes, n)
		for _, disk := range of.disks {
			n.data[disk] = local
			if disk != localDisk {
				n.data[disk] = filepath.Join(s.volumes[disk][i].Dir, filepath.Base(c.dir))
			}
		}
		if of.journalVolume {
			n.journal = filepath.Join(s.volumes[journalsOf(of.disks[0])][i].Dir, filepath.Base(c.dir))
		}

		var err error
		n.http, err = freeport.Addr()
		if err != nil {
			return err
		}
		if err := c.listen(n, of, s.plan); err != nil {
			return err
		}
		n.server.Addr = n.addr
	}
	return nil
}

func (s *session) configure(ctx context.Context, c *cluster, of side) error {
	if err := c.writeTLSFiles(); err != nil {
		return err
	}

	for i, n := range c.nodes {
		data := n.data[of.disks[0]]
		if of.system == floor {
			n.command = []string{of.binary, "-listen", n.addr}
			continue
		}
		if of.system == bookKeeper {
			program := []string{"-cp", s.java.bookKeeperClassPath(), "Bookie", strconv.Itoa(i + 1), data, n.addr, c.nodes[0].quorum}
			java := []string{"java", "-XX:MaxDirectMemorySize=512m"}
			n.command = slices.Concat(java, serverFlags, bookKeeperFlags, program, of.properties)
			continue
		}
		file := filepath.Join(c.dir, strconv.Itoa(i+1)+".properties")
		properties := c.properties(i, of, s.pprof)
		if s.hasDay() {
			properties = slices.Concat(dayProperties, properties) // A side's own properties come last, so they win.
		}
		if err := os.WriteFile(file, []byte(strings.Join(properties, "\n")+"\n"), 0o600); err != nil {
			return err
		}
		if of.system == gregor {
			n.command = []string{of.binary, "server", "--config", file}
			continue
		}
		n.command = slices.Concat([]string{"java"}, serverFlags, []string{"-cp", s.java.kafka + "/*", "kafka.Kafka", file})
		format := []string{"kafka.tools.StorageTool", "format", "-t", "a2JlbmNoLWNsdXN0ZXItMQ", "-c", file}
		if _, err := s.clients.tools.run(ctx, format); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) properties(index int, of side, pprof bool) []string {
	quorum := localgregor.Quorum{}
	for i, n := range c.nodes {
		quorum[i+1] = n.quorum
	}
	n := c.nodes[index]
	replicas, inSync := strconv.Itoa(len(c.nodes)), strconv.Itoa(min(len(c.nodes), 2))

	var listeners, advertised, protocols, dirs []string
	betweenBrokers := "PLAINTEXT"
	for _, l := range n.listeners {
		listeners = append(listeners, l.name+"://"+l.addr)
		advertised = append(advertised, l.name+"://"+l.advertised)
		protocols = append(protocols, l.name+":"+l.protocol)
		if l.name == zonesListener {
			betweenBrokers = l.name
		}
	}
	for _, disk := range of.disks {
		dirs = append(dirs, n.data[disk])
	}

	properties := []string{
		"listeners=" + strings.Join(listeners, ","),
		"advertised.listeners=" + strings.Join(advertised, ","),
		"listener.security.protocol.map=" + strings.Join(protocols, ","),
		"inter.broker.listener.name=" + betweenBrokers,
		"ssl.keystore.type=PEM",
		"ssl.keystore.location=" + c.keyStore(),
		"log.dirs=" + strings.Join(dirs, ","),
		"min.insync.replicas=" + inSync,
		"offsets.topic.replication.factor=" + replicas,
		"transaction.state.log.replication.factor=" + replicas,
		"transaction.state.log.min.isr=" + inSync,
		"group.initial.rebalance.delay.ms=0",
		// A deleted topic must not come back, and its files must be gone before the next round.
		"auto.create.topics.enable=false",
		"log.segment.delete.delay.ms=100",
	}
	properties = append(properties, quorum.Membership(index+1)...)
	if of.system == kafka {
		properties = append(properties, "log.initial.task.delay.ms=100") // Kafka otherwise deletes no files in its first 30 seconds.
	} else {
		properties = append(properties, "gregor.http.listener="+n.http, "gregor.http.pprof.enable="+strconv.FormatBool(pprof))
	}
	if len(of.ofNodes) > 0 {
		properties = append(properties, of.ofNodes[index]...)
	}
	if n.journal != "" {
		properties = append(properties, "gregor.journal.dir="+n.journal)
	}
	return append(properties, of.properties...)
}

func (c *cluster) start(ctx context.Context) error {
	for i, n := range c.nodes {
		if err := n.start(); err != nil {
			return err
		}
		if c.system == bookKeeper && i == 0 { // The other bookies need its ZooKeeper.
			if err := c.until(ctx, 20*time.Millisecond, n.bookieReady); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n *node) start() error { return n.server.LaunchCommand(n.command...) }

// shutDown stops a node as an operator does. The CPU time of the shutdown itself is not kept.
func (c *cluster) shutDown(n *node) error {
	if err := c.keepClocks(n); err != nil {
		return err
	}

	// A JVM ends with the status of the signal.
	if err := n.server.Stop(time.Minute); errors.Is(err, process.ErrDoesNotStop) {
		return err
	}
	return nil
}

// kill ends a node without a shutdown.
func (c *cluster) kill(n *node) error {
	if err := c.keepClocks(n); err != nil {
		return err
	}
	n.server.Kill()
	return nil
}

// keepClocks saves the CPU time of a node that is about to end.
func (c *cluster) keepClocks(n *node) error {
	used, err := proc.Clock(n.server.Pid())
	if err != nil {
		return err
	}
	c.ended.servers += used
	c.ended.compiler += proc.ThreadClock(n.server.Pid(), proc.CompilerThreads)
	return nil
}

func (n *node) bookieReady() error {
	if !strings.Contains(n.server.Output(), "bookie is ready") {
		return errors.New("the bookie is not ready")
	}
	return nil
}

// await returns when every node serves clients and knows all others.
func (c *cluster) await(ctx context.Context) error {
	const limit = 10 * time.Minute // A JVM that restarts beside two busy ones can take minutes on few cores.
	for _, n := range c.nodes {
		ready := func() error { return n.knowsBrokers(ctx, len(c.nodes)) }
		if c.system == bookKeeper {
			ready = n.bookieReady
		}
		if err := c.untilWithin(ctx, limit, 20*time.Millisecond, ready); err != nil {
			return err
		}
	}
	return nil
}

// until repeats an attempt until it succeeds, a node has ended, or two minutes have passed.
func (c *cluster) until(ctx context.Context, pause time.Duration, attempt func() error) error {
	return c.untilWithin(ctx, 2*time.Minute, pause, attempt)
}

func (c *cluster) untilWithin(ctx context.Context, limit, pause time.Duration, attempt func() error) error {
	deadline := time.Now().Add(limit)
	for {
		err := attempt()
		if err == nil {
			return nil
		}
		if err := c.alive(); err != nil {
			return err
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}

func (c *cluster) servers() localgregor.Cluster {
	var servers localgregor.Cluster
	for _, n := range c.nodes {
		servers = append(servers, &n.server)
	}
	return servers
}

func (c *cluster) alive() error { return c.servers().CheckAlive() }

// pids returns the ids of the running nodes.
func (c *cluster) pids() []int {
	var pids []int
	for _, n := range c.nodes {
		if n.server.Process != nil && !n.server.Ended() {
			pids = append(pids, n.server.Pid())
		}
	}
	return pids
}

func (c *cluster) bootstrap() string { return c.nodes[0].addr }

// stop kills the nodes and removes their data.
func (c *cluster) stop() {
	c.servers().Kill()
	for _, p := range c.proxies {
		p.Close()
	}

	// The folders above these are removed at the end of the run as well.
	for _, n := range c.nodes {
		for _, dir := range n.data {
			_ = os.RemoveAll(dir)
		}
		_ = os.RemoveAll(n.journal)
	}
	_ = os.RemoveAll(c.dir)
}
