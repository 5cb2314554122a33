// SPDX-License-Identifier: Apache-2.0

package server

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
)

// devCluster is a cluster of processes on this machine, for development. It keeps its data: started
// again in the same directory, it is the same cluster.
type devCluster struct {
	env   *command.Env
	nodes int
	dir   string
	port  int
	racks bool
	sets  []string // overrides of every node
}

// devNode is one of its processes. The goroutine that start leaves behind waits for the process, sets err and
// closes exited; all other fields belong to the goroutine of devCluster.run.
type devNode struct {
	id                  int
	broker, voter, http string            // addresses
	conf, data, log     string            // paths
	listeners           map[string]string // the address of each optional service that is enabled
	logStart            int64             // the size of the log before this start
	urls                []serviceURLs     // as the node has printed them; set when it has started
	started             bool
	cmd                 *exec.Cmd
	exited              chan struct{} // closed when the process has exited
	err                 error         // of exec.Cmd.Wait; set before exited is closed
}

// The ports of node i of a development cluster: brokers from --port on, the
// controllers' and the metrics' a fixed step above.
const (
	devVoterStep = 1000
	devHTTPStep  = 2000
)

// How long the cluster may take to start, and a node to stop.
const (
	devStartTimeout = 60 * time.Second
	devStopTimeout  = 40 * time.Second
)

// DevCluster returns `gregor cluster dev`.
func DevCluster(e *command.Env) *cobra.Command {
	d := &devCluster{env: e}
	var with []string
	cmd := &cobra.Command{
		Use: "dev", Short: "run a whole cluster on this machine, for development", Args: cobra.NoArgs,
		Long: "Start several nodes, each a broker and controller in a process of its own, and stop\n" +
			"them with Ctrl-C. Data, settings and logs are in --dir; started again in the same\n" +
			"directory it is the same cluster. Kill a node with its pid to see what happens.\n\n" +
			"The brokers take the ports from --port on, the controllers those 1000 above, and metrics\n" +
			"and console those 2000 above. With --with, the services of the first node take 8081 to 8083,\n" +
			"and those of each further node the ports 10 above. --port moves all ports alike.",
		Example: "  gregor cluster dev --nodes 3 --with all\n  gregor cluster dev --nodes 5 --port 19092 --racks --override num.partitions=3",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if d.nodes < 1 || d.nodes > 100 {
				return command.Usagef("--nodes must be 1 to 100")
			}
			enabled, err := serviceOverrides(with)
			if err != nil {
				return err
			}
			d.sets = append(enabled, d.sets...)
			if d.port < 1 || d.port+devHTTPStep+d.nodes-1 > maxPort || (len(d.services()) > 0 && d.servicePort(0, "registry") < 1) {
				return command.Usagef("--port %d leaves no room for the ports of %s", d.port, diagnose.Count(d.nodes, "node"))
			}
			return d.run(cmd.Context())
		},
	}
	f := cmd.Flags()
	f.IntVarP(&d.nodes, "nodes", "n", 3, "how many nodes")
	f.StringVar(&d.dir, "dir", "./gregor-dev", "directory for data, settings and logs")
	f.IntVar(&d.port, "port", 9092, "port of the first broker; the others take the next ones")
	f.BoolVar(&d.racks, "racks", false, "give every node a rack of its own")
	f.StringArrayVarP(&d.sets, "override", "o", nil, "name=value for every node; may be repeated")
	f.StringSliceVar(&with, "with", nil, "services to run on every node: connect, registry, gateway, or all")
	completeNodeFlags(cmd)
	return cmd
}

func (d *devCluster) run(ctx context.Context) error {
	nodes, err := d.prepare()
	if err != nil {
		return err
	}
	defer d.stop(nodes)
	for _, n := range nodes {
		if err := d.start(n); err != nil {
			return err
		}
	}
	began := time.Now()
	stopNotice := d.env.NoticeIfSlow("waiting for the nodes and their services to start; their logs are in %s", d.dir)
	err = d.waitForBrokers(ctx, nodes)
	stopNotice()
	if err != nil || ctx.Err() != nil {
		return err
	}
	d.printSummary(nodes, time.Since(began))
	return d.reportStoppedNodes(ctx, nodes)
}

// prepare picks ports and writes each node's server.properties.
func (d *devCluster) prepare() ([]*devNode, error) {
	dir, err := filepath.Abs(d.dir)
	if err != nil {
		return nil, err
	}
	var nodes []*devNode
	var voters []string
	for i := range d.nodes {
		n := &devNode{
			id: i + 1, broker: local(d.port + i), voter: local(d.port + devVoterStep + i), http: local(d.port + devHTTPStep + i),
			exited: make(chan struct{}),
		}
		base := filepath.Join(dir, "node-"+strconv.Itoa(n.id))
		n.conf, n.data, n.log = base+".properties", base, base+".log"
		n.listeners = d.serviceAddresses(i)
		for _, addr := range slices.AppendSeq([]string{n.broker, n.voter, n.http}, maps.Values(n.listeners)) {
			l, err := net.Listen("tcp", addr)
			if err != nil {
				return nil, fmt.Errorf("%s is taken (%w). Choose other ports with --port", addr, err)
			}
			l.Close()
		}
		voters = append(voters, strconv.Itoa(n.id)+"@"+n.voter)
		nodes = append(nodes, n)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	for _, n := range nodes {
		if err := os.WriteFile(n.conf, []byte(d.properties(n, strings.Join(voters, ","))), 0o644); err != nil {
			return nil, err
		}
	}
	return nodes, nil
}

func local(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

func (d *devCluster) properties(n *devNode, voters string) string {
	factor := min(d.nodes, 3)
	lines := []string{
		"# Written by gregor cluster dev; --override changes what is here.",
		"process.roles=broker,controller",
		"node.id=" + strconv.Itoa(n.id),
		"controller.quorum.voters=" + voters,
		"listeners=PLAINTEXT://" + n.broker + ",CONTROLLER://" + n.voter,
		"controller.listener.names=CONTROLLER",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"gregor.http.listener=" + n.http,
		"log.dirs=" + filepath.ToSlash(n.data),
		"default.replication.factor=" + strconv.Itoa(factor),
		"offsets.topic.replication.factor=" + strconv.Itoa(factor),
		"transaction.state.log.replication.factor=" + strconv.Itoa(factor),
		"share.coordinator.state.topic.replication.factor=" + strconv.Itoa(factor),
		"share.coordinator.state.topic.min.isr=" + strconv.Itoa(max(1, factor-1)),
		"min.insync.replicas=" + strconv.Itoa(max(1, factor-1)),
		"transaction.state.log.min.isr=" + strconv.Itoa(max(1, factor-1)),
	}
	for _, name := range d.services() {
		lines = append(lines, name+".listeners=http://"+n.listeners[name])
	}
	if d.racks {
		lines = append(lines, "broker.rack=rack-"+strconv.Itoa(n.id))
	}
	return strings.Join(lines, "\n") + "\n"
}

// start starts a node's process in its own process group, so that Ctrl-C on the terminal reaches only
// this process, which then stops the nodes.
func (d *devCluster) start(n *devNode) error {
	out, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	if info, err := out.Stat(); err == nil {
		n.logStart = info.Size()
	}
	args := []string{"server", "--config", n.conf}
	for _, s := range d.sets {
		args = append(args, "--override", s)
	}
	cmd := exec.Command(d.env.Self, args...)
	cmd.Stdout, cmd.Stderr = out, out
	for _, v := range os.Environ() {
		// The nodes would all get the same settings, for example the same port.
		if !strings.HasPrefix(v, "GREGOR_") {
			cmd.Env = append(cmd.Env, v)
		}
	}
	cmd.SysProcAttr = ownGroup()
	if err := cmd.Start(); err != nil {
		out.Close()
		return fmt.Errorf("node %d: %w", n.id, err)
	}
	n.cmd = cmd
	go func() {
		n.err = cmd.Wait()
		out.Close()
		close(n.exited)
	}()
	return nil
}

// waitForBrokers returns when every broker is registered and unfenced, and every node has started its services.
func (d *devCluster) waitForBrokers(ctx context.Context, nodes []*devNode) error {
	ctx, cancel := context.WithTimeout(ctx, devStartTimeout)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(nodes[0].broker), kgo.RetryTimeout(time.Second))
	if err != nil {
		return err
	}
	defer cl.Close()
	seen := 0
	for {
		started := countStarted(nodes)
		for _, n := range nodes {
			select {
			case <-n.exited:
				return fmt.Errorf("node %d ended while it started:\n%s", n.id, tail(n.log))
			default:
			}
		}
		if resp, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, cl); err == nil {
			seen = min(len(resp.Brokers), started)
			if seen == len(nodes) {
				return nil
			}
		}
		err := wait.Sleep(ctx, 50*time.Millisecond)
		if errors.Is(err, context.DeadlineExceeded) {
			logs := filepath.Join(d.dir, "node-*.log")
			return fmt.Errorf("only %d of %d nodes have started after %s; see %s", seen, len(nodes), devStartTimeout, logs)
		}
		if err != nil {
			return nil //nolint:nilerr // The user has interrupted the start.
		}
	}
}

func (d *devCluster) printSummary(nodes []*devNode, took time.Duration) {
	out := d.env.Out
	var seeds []string
	verb := "are"
	if len(nodes) == 1 {
		verb = "is"
	}
	fmt.Fprintf(out, "%s %s up after %.1f s\n\n", diagnose.Count(len(nodes), "node"), verb, took.Seconds())
	var rows [][]any
	for _, n := range nodes {
		seeds = append(seeds, n.broker)
		rows = append(rows, []any{n.id, n.broker, n.voter, "http://" + n.http + "/metrics", n.cmd.Process.Pid, n.log})
	}
	c := &command.Connection{Env: d.env}
	_ = c.PrintTable(nil, []string{"node", "broker", "controller", "metrics", "pid", "log"}, rows)
	fmt.Fprintf(out, "\nbootstrap.servers  %s\n", strings.Join(seeds, ","))
	for _, service := range joinServiceURLs(nodes) {
		fmt.Fprintf(out, "%-18s %s\n", service.name, service.urls)
	}
	fmt.Fprintf(out, "data               %s (remove it to start with an empty cluster)\n", d.dir)
	fmt.Fprintf(out, "\nIn another terminal:\n  export %s\n  gregor cluster status\nCtrl-C stops all nodes\n", nodes[0].variables())
}

// reportStoppedNodes tells of nodes that end, until ctx does or none is left.
func (d *devCluster) reportStoppedNodes(ctx context.Context, nodes []*devNode) error {
	gone := make(chan *devNode, len(nodes))
	for _, n := range nodes {
		go func() {
			select {
			case <-n.exited:
				gone <- n
			case <-ctx.Done():
			}
		}()
	}
	for left := len(nodes); left > 0; left-- {
		select {
		case <-ctx.Done():
			return nil
		case n := <-gone:
			fmt.Fprintf(d.env.Err, "node %d ended: %v (%s)\n", n.id, exitText(n.err), n.log)
		}
	}
	return errors.New("all nodes have ended")
}

func exitText(err error) string {
	if err == nil {
		return "stopped"
	}
	return err.Error()
}

// stop asks all nodes to stop, and kills those that do not.
func (d *devCluster) stop(nodes []*devNode) {
	var wg sync.WaitGroup
	said := false
	for _, n := range nodes {
		if n.cmd == nil {
			continue
		}
		select {
		case <-n.exited:
			continue
		default:
		}
		if !said {
			fmt.Fprintln(d.env.Out, "stopping")
			said = true
		}
		wg.Go(func() {
			if err := interrupt(n.cmd.Process); err != nil {
				_ = n.cmd.Process.Kill() // It fails only if the process has exited.
			}
			select {
			case <-n.exited:
			case <-time.After(devStopTimeout):
				fmt.Fprintf(d.env.Err, "node %d does not stop and is killed\n", n.id)
				_ = n.cmd.Process.Kill() // It fails only if the process has exited.
				<-n.exited
			}
		})
	}
	wg.Wait()
}

// tail is the last lines of a file.
func tail(path string) string {
	raw, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	var lines []string
	s := bufio.NewScanner(bytes.NewReader(raw))
	for s.Scan() {
		lines = append(lines, s.Text())
	}
	return strings.Join(lines[max(0, len(lines)-10):], "\n")
}
