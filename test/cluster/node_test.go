// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

// gregor is the binary under test. TestMain builds it, unless the variable GREGOR has its absolute path.
var gregor string

func TestMain(m *testing.M) {
	gregor = os.Getenv("GREGOR")
	if gregor != "" {
		os.Exit(m.Run())
	}

	dir, err := os.MkdirTemp("", "gregor-cluster")
	if err != nil {
		panic(err)
	}
	gregor = filepath.Join(dir, "gregor")
	if out, err := exec.Command("go", "build", "-ldflags=-s", "-o", gregor, "../../cmd/gregor").CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build: %v\n%s", err, out)
		os.Exit(1)
	}
	code := m.Run()
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// cluster is some nodes under test.
type cluster struct {
	t        testing.TB
	lab      *testNetwork
	nodes    []*node  // nodes[i] has id i+1
	settings []string // further ones of all nodes

	// These let clients and commands log in to a secured cluster.
	login      []kgo.Opt
	loginFlags []string
}

// node is one gregor server.
type node struct {
	c      *cluster
	id     int
	dir    string // for all files of the node
	data   string
	server localgregor.Node

	mounted bool // data is a file system of its own

	settings []string // further ones of this node
	port     string   // is the port for clients if settings has another one than the node's site
	output   *os.File // takes the place of the log file, if it is set

	syncs *syncDelay // may be set together with output

	program string // takes the place of the binary under test, if it is set
}

// newCluster prepares n nodes, each a broker and controller. They end with the test.
func newCluster(t testing.TB, n int, settings ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, lab: newTestNetwork(t, n), settings: settings}
	root, err := os.MkdirTemp("", "gregor-cluster")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, n := range c.nodes {
			n.kill()
			if t.Failed() {
				n.printLog()
			}
			if n.mounted {
				_ = syscall.Unmount(n.data, 0)
			}
		}
		_ = os.RemoveAll(root)
	})
	for i := 1; i <= n; i++ {
		dir := filepath.Join(root, fmt.Sprint(i))
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		c.nodes = append(c.nodes, c.newNode(i, dir, filepath.Join(dir, "data")))
	}
	return c
}

func (c *cluster) newNode(id int, dir, data string) *node {
	n := &node{c: c, id: id, dir: dir, data: data}
	n.server = localgregor.Node{
		Addr: n.addr(), LogFile: filepath.Join(dir, "log"), Spawn: n.spawn,
		Prefix: []string{"ip", "netns", "exec", c.lab.namespace(id)}, // ip executes the server in its place, so there is one process
	}
	return n
}

// start starts all nodes, and waits until all serve clients.
func (c *cluster) start() {
	c.t.Helper()
	for _, n := range c.nodes {
		n.start()
	}
	c.awaitBrokers(len(c.nodes))
}

// start launches the process.
func (n *node) start() {
	n.c.t.Helper()
	quorum := localgregor.Quorum{}
	for id := 1; id <= n.c.lab.nodes; id++ {
		quorum[id] = n.c.lab.addr(id) + ":9093"
	}
	n.server.Program, n.server.DataDir = cmp.Or(n.program, gregor), n.data
	n.server.Settings = slices.Concat(quorum.Settings(n.id, n.addr()), []string{
		"offsets.topic.replication.factor=3", "offsets.topic.num.partitions=5", "group.initial.rebalance.delay.ms=0",
		"transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2", "gregor.log.level=debug",
	}, n.c.settings, n.settings)
	assert.NoError(n.c.t, n.server.Launch())
}

func (n *node) spawn(cmd *exec.Cmd) (*process.Process, error) {
	// If this test is killed, so are the nodes.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if n.output != nil {
		cmd.Stdout, cmd.Stderr = n.output, n.output
		if n.syncs != nil {
			return n.syncs.start(cmd)
		}
	}
	return process.Start(cmd)
}

func (n *node) addr() string { return n.c.lab.addr(n.id) + ":9092" }

func (n *node) signal(s syscall.Signal) {
	n.c.t.Helper()
	if err := n.server.Signal(s); err != nil {
		n.c.t.Errorf("node %d: %v: %v", n.id, s, err)
	}
}

// kill sends SIGKILL, and returns when the process has ended.
func (n *node) kill() { n.server.Kill() }

// stop stops the node as an operator does, with SIGTERM.
func (n *node) stop() {
	n.c.t.Helper()
	if err := n.server.Stop(time.Minute); err != nil {
		n.c.t.Errorf("node %d: %v", n.id, err)
	}
}

func (n *node) pause()  { n.c.t.Helper(); n.signal(syscall.SIGSTOP) }
func (n *node) resume() { n.c.t.Helper(); n.signal(syscall.SIGCONT) }

// isDown tells whether the test has stopped the node, or has not started it yet.
func (n *node) isDown() bool { return n.server.Process == nil }

// ended tells whether the process has ended without being stopped by the test.
func (n *node) ended() bool { return n.server.Ended() }

// logTailBytes is how many of a log's last bytes a failing test prints.
const logTailBytes = 12 << 10

func (n *node) printLog() {
	if dir := os.Getenv("LOGS"); dir != "" {
		name := filepath.Join(dir, fmt.Sprintf("%s-%d.log", strings.ReplaceAll(n.c.t.Name(), "/", "-"), n.id))
		if err := os.WriteFile(name, []byte(n.server.LogTail(math.MaxInt)), 0o644); err != nil {
			n.c.t.Log(err)
		}
	}
	n.c.t.Logf("node %d:\n%s", n.id, n.server.LogTail(logTailBytes))
}

func (c *cluster) servers() (all localgregor.Cluster) {
	for _, n := range c.nodes {
		all = append(all, &n.server)
	}
	return all
}

func (c *cluster) addrs() []string { return c.servers().Addrs() }

// options returns the options of a franz-go client that retries soon and without limit.
func (c *cluster) options() []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(c.addrs()...), kgo.DialTimeout(2 * time.Second),
		kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(50 * time.Millisecond), kgo.MetadataMaxAge(5 * time.Second),
		kgo.RetryBackoffFn(func(tries int) time.Duration {
			return min(time.Duration(tries)*20*time.Millisecond, 500*time.Millisecond)
		}),
		kgo.RequestRetries(1 << 30), kgo.RequestTimeoutOverhead(3 * time.Second), kgo.RetryTimeout(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	}
}

// client returns a client with these options and additional ones.
func (c *cluster) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(slices.Concat(c.options(), c.login, opts)...)
	if err != nil {
		panic(err) // an option of this test is invalid
	}
	return client
}

// awaitBrokers waits until every running node reports n brokers, and for every partition a leader and all replicas in sync.
func (c *cluster) awaitBrokers(n int) {
	c.t.Helper()
	assert.NoError(c.t, c.servers().AwaitInSync(context.Background(), 90*time.Second, n, slices.Concat(c.options(), c.login)...))
}
