//go:build interop

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

const (
	combined   = "broker,controller"
	broker     = "broker"
	controller = "controller"

	// patience covers the start of several JVMs on a loaded machine.
	patience = 5 * time.Minute

	plainLogin = `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="plum" user_node="plum";`
)

// source is a kind of Kafka cluster.
type source struct {
	release       string
	roles         []string
	withZooKeeper bool
	dynamicQuorum bool
	killed        bool
	// secured nodes use SASL over TLS between brokers, and certificates between controllers.
	secured bool
	// beginsOnGregor leaves the directories empty.
	beginsOnGregor bool
}

// hasUsers tells whether the release stores SCRAM credentials and delegation tokens.
func (s source) hasUsers() bool { return s.release != "3.3" }

// node runs Kafka or Gregor with the same properties file.
type node struct {
	id                                         int
	roles, dir                                 string
	addr, saslAddr, secureAddr, controllerAddr string
	server                                     localgregor.Node
	// isHandedOver tells that the node uses the properties file that gregor handover has written.
	isHandedOver bool
}

func (n *node) file() string {
	if n.isHandedOver {
		return filepath.Join(n.data(), "a", "kafka.data", "server.properties")
	}
	return filepath.Join(n.dir, "server.properties")
}

func (n *node) data() string { return filepath.Join(n.dir, "data") }

type cluster struct {
	source
	t         *testing.T
	nodes     []*node
	zooKeeper string
	// trust and keys are the paths of the certificates that all nodes share.
	trust, keys string
}

// newCluster formats the nodes, and starts ZooKeeper if the source has one.
func newCluster(t *testing.T, s source) *cluster {
	c := &cluster{source: s, t: t}
	for i, roles := range s.roles {
		c.nodes = append(c.nodes, &node{
			id: i + 1, roles: roles, dir: t.TempDir(),
			addr: fixture.FreeAddr(t), saslAddr: fixture.FreeAddr(t), secureAddr: fixture.FreeAddr(t), controllerAddr: fixture.FreeAddr(t),
		})
	}
	t.Cleanup(c.showLogs)
	c.trust, c.keys = certstest.New(t, "authority").Files(t, t.TempDir(), "node")
	if s.withZooKeeper {
		c.startZooKeeper()
	}

	for _, n := range c.nodes {
		fixture.Check(t, os.WriteFile(n.file(), []byte(strings.Join(c.settings(n), "\n")+"\n"), 0o600))
		if !s.withZooKeeper && !s.beginsOnGregor {
			c.format(n)
		}
	}
	return c
}

func (c *cluster) java(args ...string) []string {
	if c.release == "4.4" {
		return slices.Concat(fixture.JavaWith(fixture.Cache("java", "libs", "*")), args)
	}
	return slices.Concat(fixture.Java17With(fixture.Cache("kafka-"+c.release, "libs", "*")), args)
}

func (c *cluster) startZooKeeper() {
	dir := c.t.TempDir()
	c.zooKeeper = fixture.FreeAddr(c.t)
	host, port, _ := net.SplitHostPort(c.zooKeeper)
	file := filepath.Join(dir, "zookeeper.properties")
	settings := fmt.Sprintf("dataDir=%s\nclientPortAddress=%s\nclientPort=%s\nadmin.enableServer=false\nforceSync=no\n", dir, host, port)
	fixture.Check(c.t, os.WriteFile(file, []byte(settings), 0o600))

	argv := c.java("org.apache.zookeeper.server.ZooKeeperServerMain", file)
	process.StartInTest(c.t, exec.Command(argv[0], argv[1:]...))
	fixture.Check(c.t, await.Listener(patience, c.zooKeeper))
}

// each returns a text for each node that has a role, with commas between them.
func (c *cluster) each(role string, text func(*node) string) string {
	var all []string
	for _, n := range c.nodes {
		if strings.Contains(n.roles, role) {
			all = append(all, text(n))
		}
	}
	return strings.Join(all, ",")
}

func (c *cluster) seeds() string { return c.each(broker, func(n *node) string { return n.addr }) }
func (c *cluster) brokers() int  { return strings.Count(c.seeds(), ",") + 1 }

func (c *cluster) settings(n *node) []string {
	replicas, minimum := c.brokers(), min(c.brokers(), 2)
	settings := []string{
		"log.dirs=" + filepath.Join(n.data(), "a") + "," + filepath.Join(n.data(), "b"),
		"group.initial.rebalance.delay.ms=0", "log.cleaner.dedupe.buffer.size=8388608", "log.cleaner.backoff.ms=200",
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
		fmt.Sprint("offsets.topic.replication.factor=", replicas), fmt.Sprint("transaction.state.log.replication.factor=", replicas),
		fmt.Sprint("transaction.state.log.min.isr=", minimum), fmt.Sprint("default.replication.factor=", replicas),
	}
	settings = append(settings, c.securitySettings()...)
	if strings.HasPrefix(c.release, "4.") {
		settings = append(settings, "share.coordinator.state.topic.num.partitions=2",
			fmt.Sprint("share.coordinator.state.topic.replication.factor=", replicas), "share.coordinator.state.topic.min.isr=1")
	}
	if c.hasUsers() {
		settings = append(settings, "delegation.token.secret.key=a secret of this test", "sasl.enabled.mechanisms=SCRAM-SHA-256",
			"listener.name.sasl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;")
	}
	if c.withZooKeeper {
		return append(settings, fmt.Sprint("broker.id=", n.id),
			"password.encoder.secret=another secret of this test",
			"listeners="+c.listeners(n, broker), "zookeeper.connect="+c.zooKeeper+"/shop",
			"zookeeper.connection.timeout.ms=60000", "authorizer.class.name=kafka.security.authorizer.AclAuthorizer")
	}
	return slices.Concat(settings, c.quorumSettings(n), []string{
		fmt.Sprint("node.id=", n.id), "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"metadata.log.max.record.bytes.between.snapshots=2048",
	})
}

func (c *cluster) securitySettings() []string {
	const protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,"
	if !c.secured {
		return []string{protocols + "CONTROLLER:PLAINTEXT", "super.users=User:ANONYMOUS"}
	}
	return []string{
		protocols + "SECURE:SASL_SSL,CONTROLLER:SSL", "super.users=User:ANONYMOUS;User:node;User:CN=node",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + c.keys, "ssl.truststore.type=PEM", "ssl.truststore.location=" + c.trust,
		"listener.name.controller.ssl.client.auth=required", "inter.broker.listener.name=SECURE",
		"sasl.mechanism.inter.broker.protocol=PLAIN", "listener.name.secure.sasl.enabled.mechanisms=PLAIN",
		"listener.name.secure.plain.sasl.jaas.config=" + plainLogin,
	}
}

func (c *cluster) listeners(n *node, roles string) string {
	var all []string
	if strings.Contains(roles, broker) {
		all = append(all, "PLAINTEXT://"+n.addr)
	}
	if strings.Contains(roles, broker) && c.hasUsers() {
		all = append(all, "SASL://"+n.saslAddr)
	}
	if strings.Contains(roles, broker) && c.secured {
		all = append(all, "SECURE://"+n.secureAddr)
	}
	if strings.Contains(roles, controller) {
		all = append(all, "CONTROLLER://"+n.controllerAddr)
	}
	return strings.Join(all, ",")
}

// quorumSettings are also those that the user adds for several brokers with ZooKeeper.
func (c *cluster) quorumSettings(n *node) []string {
	quorum := "controller.quorum.voters=" + c.each(controller, func(n *node) string { return fmt.Sprint(n.id, "@", n.controllerAddr) })
	if c.dynamicQuorum {
		quorum = "controller.quorum.bootstrap.servers=" + c.each(controller, func(n *node) string { return n.controllerAddr })
	}
	return []string{"process.roles=" + n.roles, "listeners=" + c.listeners(n, n.roles), "controller.listener.names=CONTROLLER", quorum}
}

func (c *cluster) format(n *node) {
	argv := c.java("kafka.tools.StorageTool", "format", "-t", "aW50ZXJvcC1vZi1ncmVnbw", "-c", n.file())
	if c.dynamicQuorum {
		argv = append(argv, "--initial-controllers", c.each(controller, func(n *node) string {
			return fmt.Sprintf("%d@%s:directoryOfController%c", n.id, n.controllerAddr, "AQgw"[n.id])
		}))
	}
	fixture.Tool(c.t, "", argv[0], argv[1:]...).Good(c.t)
}

// gregor returns the arguments of a command of Gregor for a node.
func (c *cluster) gregor(n *node, command ...string) []string {
	args := slices.Concat(command, []string{"--config", n.file(), "-o", "gregor.http.listener=none"})
	if c.withZooKeeper && len(c.nodes) > 1 {
		for _, setting := range c.quorumSettings(n) {
			args = append(args, "-o", setting)
		}
	}
	return args
}

func (c *cluster) run(n *node, command ...string) fixture.Result {
	return fixture.Tool(c.t, "", fixture.Cache("gregor"), c.gregor(n, command...)...)
}

func (c *cluster) launch(n *node, argv []string) {
	n.server.Addr, n.server.LogFile = n.addr, filepath.Join(n.dir, "output")
	fixture.Check(c.t, n.server.LaunchCommand(argv...))
	c.t.Cleanup(n.server.Process.Kill)
}

func (c *cluster) startKafka() {
	for _, n := range c.nodes {
		c.launch(n, c.java("kafka.Kafka", n.file()))
	}
	c.awaitInSync()
}

func (c *cluster) launchGregor(flags ...string) {
	for _, n := range c.nodes {
		c.launch(n, slices.Concat([]string{fixture.Cache("gregor")}, c.gregor(n, "server", "-o", "gregor.kafka.takeover=true"), flags))
	}
}

func (c *cluster) startGregor() {
	c.launchGregor()
	c.awaitInSync()
}

func (c *cluster) servers() (all localgregor.Cluster) {
	for _, n := range c.nodes {
		all = append(all, &n.server)
	}
	return all
}

// awaitInSync asks only the brokers, because a node that is only a controller serves no clients.
func (c *cluster) awaitInSync() {
	c.t.Helper()
	for seed := range strings.SplitSeq(c.seeds(), ",") {
		client := fixture.Connect(c.t, seed)
		fixture.Check(c.t, c.servers().Await(c.t.Context(), patience, func() error { return c.checkInSync(kadm.NewClient(client)) }))
		client.Close()
	}
}

// checkInSync also requires that no further broker is listed, such as one that was lost.
func (c *cluster) checkInSync(admin *kadm.Client) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()
	m, err := admin.Metadata(ctx)
	if err != nil {
		return err
	}
	if len(m.Brokers) != c.brokers() {
		return fmt.Errorf("%d brokers are listed, want %d", len(m.Brokers), c.brokers())
	}
	return localgregor.CheckMetadata(m, c.brokers())
}

func (c *cluster) kill() { c.servers().Kill() }

// stop stops the brokers first, one after another. Nodes that are also controllers stop together, while they have a majority.
func (c *cluster) stop() {
	var stopping sync.WaitGroup
	for _, n := range slices.Backward(c.nodes) {
		stopping.Go(func() { _ = n.server.Stop(patience) }) // A JVM's status tells of the signal.
		if n.roles == broker || c.withZooKeeper {
			stopping.Wait()
		}
	}
	stopping.Wait()
}

// checksums has a line for each of Kafka's files and folders, in order.
func (c *cluster) checksums() string {
	var lines strings.Builder
	for _, n := range c.nodes {
		fixture.Check(c.t, filepath.WalkDir(n.data(), func(path string, e fs.DirEntry, err error) error {
			switch {
			case err != nil || e.Name() == ".lock":
				return err
			case e.Name() == "gregor.data":
				return fs.SkipDir
			case e.IsDir():
				fmt.Fprintln(&lines, path)
				return nil
			}
			content, err := os.ReadFile(path)
			fmt.Fprintf(&lines, "%s %x\n", path, sha256.Sum256(content))
			return err
		}))
	}
	return lines.String()
}

func (c *cluster) logs() string {
	var all strings.Builder
	for _, n := range c.nodes {
		fmt.Fprintf(&all, "node %d:\n%s\n", n.id, n.server.LogTail(20_000))
	}
	return all.String()
}

func (c *cluster) showLogs() {
	if c.t.Failed() || testing.Verbose() {
		c.t.Log(c.logs())
	}
}
