// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/await"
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
	c       *cluster
	id      int
	dir     string // for all files of the node
	data    string
	process *process.Process // nil while the test has stopped the node

	mounted bool // data is a file system of its own

	settings []string // further ones of this node
	port     string   // is the port for clients if settings has another one than the node's site
	output   *os.File // takes the place of the log file, if it is set

	syncs *syncDelay // may be set together with output

	program string   // takes the place of the binary under test, if it is set
	env     []string // further environment variables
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
		c.nodes = append(c.nodes, &node{c: c, id: i, dir: dir, data: filepath.Join(dir, "data")})
	}
	return c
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
	lab := n.c.lab
	var voters []string
	for i := 1; i <= lab.nodes; i++ {
		voters = append(voters, fmt.Sprintf("%d@%s:9093", i, lab.addr(i)))
	}
	args := []string{"netns", "exec", lab.namespace(n.id), cmp.Or(n.program, gregor), "server"}
	for _, o := range slices.Concat([]string{
		fmt.Sprintf("node.id=%d", n.id), "process.roles=broker,controller", "log.dirs=" + n.data, "gregor.http.listener=none",
		fmt.Sprintf("listeners=PLAINTEXT://%s:9092,CONTROLLER://%s:9093", lab.addr(n.id), lab.addr(n.id)),
		"controller.listener.names=CONTROLLER", "controller.quorum.voters=" + strings.Join(voters, ","),
		"offsets.topic.replication.factor=3", "offsets.topic.num.partitions=5", "group.initial.rebalance.delay.ms=0",
		"transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2", "gregor.log.level=debug",
	}, n.c.settings, n.settings) {
		args = append(args, "-o", o)
	}
	cmd := exec.Command("ip", args...) // ip executes the server in its place, so there is one process
	cmd.Env = append(os.Environ(), n.env...)
	// If this test is killed, so are the nodes.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var err error
	if n.output != nil {
		cmd.Stdout, cmd.Stderr = n.output, n.output
		start := process.Start
		if n.syncs != nil {
			start = n.syncs.start
		}
		n.process, err = start(cmd)
	} else {
		n.process, err = process.StartWithLog(cmd, filepath.Join(n.dir, "log"))
	}
	if err != nil {
		n.c.t.Fatal(err)
	}
}

func (n *node) addr() string { return n.c.lab.addr(n.id) + ":9092" }

func (n *node) signal(s syscall.Signal) {
	n.c.t.Helper()
	if err := n.process.Signal(s); err != nil {
		n.c.t.Errorf("node %d: %v: %v", n.id, s, err)
	}
}

// kill sends SIGKILL, and returns when the process has ended.
func (n *node) kill() {
	if n.process == nil {
		return
	}
	n.process.Kill()
	n.process = nil
}

// stop stops the node as an operator does, with SIGTERM.
func (n *node) stop() {
	n.c.t.Helper()
	if err := n.process.Stop(time.Minute); err != nil {
		n.c.t.Errorf("stop of node %d: %v", n.id, err)
	}
	n.process = nil
}

func (n *node) pause()  { n.c.t.Helper(); n.signal(syscall.SIGSTOP) }
func (n *node) resume() { n.c.t.Helper(); n.signal(syscall.SIGCONT) }

// ended tells whether the process has ended without being stopped by the test.
func (n *node) ended() bool { return n.process.Ended() }

// logTailBytes is how many of a log's last bytes a failing test prints.
const logTailBytes = 12 << 10

func (n *node) printLog() {
	b, err := os.ReadFile(filepath.Join(n.dir, "log"))
	if err != nil {
		n.c.t.Log(err)
		return
	}
	if dir := os.Getenv("LOGS"); dir != "" {
		name := filepath.Join(dir, fmt.Sprintf("%s-%d.log", strings.ReplaceAll(n.c.t.Name(), "/", "-"), n.id))
		if err := os.WriteFile(name, b, 0o644); err != nil {
			n.c.t.Log(err)
		}
	}
	if len(b) > logTailBytes {
		b = b[len(b)-logTailBytes:]
	}
	n.c.t.Logf("node %d:\n%s", n.id, b)
}

func (c *cluster) addrs() []string {
	var out []string
	for _, n := range c.nodes {
		out = append(out, n.addr())
	}
	return out
}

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

// awaitBrokers waits until every node reports n brokers, and for every partition a leader and all
// replicas in sync. Asking one node is not enough: it may have been disconnected without noticing.
func (c *cluster) awaitBrokers(n int) {
	c.t.Helper()
	err := await.Success(90*time.Second, func() error {
		why := c.notReady(n)
		if why == "" {
			return nil
		}
		for _, n := range c.nodes {
			if n.process != nil && n.ended() {
				c.t.Fatalf("node %d ended by itself: %v", n.id, n.process.Wait())
			}
		}
		return errors.New(why)
	})
	if err != nil {
		c.t.Fatalf("the cluster is incomplete: %v", err)
	}
}

// notReady returns what a cluster of n brokers lacks according to one of its nodes.
func (c *cluster) notReady(n int) string {
	for _, node := range c.nodes {
		if node.process == nil {
			continue
		}
		client := c.client(kgo.SeedBrokers(node.addr()))
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		m, err := kadm.NewClient(client).Metadata(ctx) // a new client asks its seed
		cancel()
		client.Close()
		if err != nil {
			return fmt.Sprintf("node %d: %v", node.id, err)
		}
		if why := missing(m, n); why != "" {
			return fmt.Sprintf("node %d says: %s", node.id, why)
		}
	}
	return ""
}

// missing returns what a cluster of n brokers still lacks.
func missing(m kadm.Metadata, n int) string {
	if len(m.Brokers) < n {
		return fmt.Sprintf("%d of %d brokers", len(m.Brokers), n)
	}
	for _, topic := range m.Topics.Sorted() {
		for _, p := range topic.Partitions.Sorted() {
			switch {
			case p.Err != nil:
				return fmt.Sprintf("%s-%d: %v", p.Topic, p.Partition, p.Err)
			case p.Leader < 0 || len(p.ISR) < len(p.Replicas):
				return fmt.Sprintf("%s-%d: leader %d, replicas %v, in sync %v", p.Topic, p.Partition, p.Leader, p.Replicas, p.ISR)
			}
		}
	}
	return ""
}
