// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
)

// testNetwork is a bridge with a network namespace for each node: node i has the address base.i,
// the test itself base.254.
type testNetwork struct {
	t     testing.TB
	name  string // of the bridge, and prefix of all other names
	base  string
	nodes int
}

// networkCount numbers the networks of this process.
var networkCount atomic.Int32

// newTestNetwork creates the network, and removes it when the test ends. Processes in it must have
// ended by then.
func newTestNetwork(t testing.TB, nodes int) *testNetwork {
	t.Helper()
	k := int(networkCount.Add(1))
	pid := os.Getpid()
	l := &testNetwork{
		t: t, name: fmt.Sprintf("gr%x%x", pid&0xffff, k), base: fmt.Sprintf("10.%d.%d", 128+pid%100, (pid/100*16+k)%256), nodes: nodes,
	}
	t.Cleanup(l.remove)
	l.ip("link", "add", l.name, "type", "bridge")
	l.ip("addr", "add", l.base+".254/24", "dev", l.name)
	l.ip("link", "set", l.name, "up")
	for i := 1; i <= nodes; i++ {
		l.addHost(i)
	}
	return l
}

// addHost adds a namespace with the address base.i.
func (l *testNetwork) addHost(i int) {
	l.t.Helper()
	ns, out, in := l.namespace(i), l.port(i), "eth0"
	l.ip("netns", "add", ns)
	l.ip("link", "add", out, "type", "veth", "peer", "name", in, "netns", ns)
	l.ip("link", "set", out, "master", l.name)
	l.ip("link", "set", out, "up")
	l.ip("-n", ns, "link", "set", "lo", "up")
	l.ip("-n", ns, "addr", "add", l.addr(i)+"/24", "dev", in)
	l.ip("-n", ns, "link", "set", in, "up")
}

func (l *testNetwork) removeHost(i int) {
	_ = exec.Command("ip", "netns", "del", l.namespace(i)).Run() // takes its interfaces along
	_ = exec.Command("ip", "link", "del", l.port(i)).Run()
}

func (l *testNetwork) namespace(i int) string { return fmt.Sprintf("%sn%d", l.name, i) }
func (l *testNetwork) port(i int) string      { return fmt.Sprintf("%sp%d", l.name, i) }
func (l *testNetwork) addr(i int) string      { return fmt.Sprintf("%s.%d", l.base, i) }

// testAddr is the test's own address, where the clients are.
func (l *testNetwork) testAddr() string { return l.base + ".254" }

func (l *testNetwork) ip(args ...string) {
	l.t.Helper()
	l.run("ip", args...)
}

func (l *testNetwork) run(name string, args ...string) {
	l.t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		l.t.Fatalf("%s %s: %v\n%s\nthis test needs root, network namespaces, iptables and tc", name, strings.Join(args, " "), err, out)
	}
}

// runIn runs a command in a node's namespace.
func (l *testNetwork) runIn(i int, args ...string) {
	l.t.Helper()
	l.run("ip", append([]string{"netns", "exec", l.namespace(i)}, args...)...)
}

// dropFrom makes node i drop all packets from an address.
func (l *testNetwork) dropFrom(i int, from string) {
	l.t.Helper()
	l.runIn(i, "iptables", "-w", "-A", "INPUT", "-s", from, "-j", "DROP")
}

// dropShare makes node i drop a random share of all packets that arrive.
func (l *testNetwork) dropShare(i int, part float64) {
	l.t.Helper()
	l.runIn(i, "iptables", "-w", "-A", "INPUT", "!", "-i", "lo", "-m", "statistic",
		"--mode", "random", "--probability", fmt.Sprint(part), "-j", "DROP")
}

// removeFaults reverts dropFrom and dropShare on every node.
func (l *testNetwork) removeFaults() {
	l.t.Helper()
	for i := 1; i <= l.nodes; i++ {
		l.runIn(i, "iptables", "-w", "-F", "INPUT")
	}
}

// throttle limits what node i sends to rate (in the notation of tc), with a queue of up to latency.
func (l *testNetwork) throttle(i int, rate, latency string) {
	l.t.Helper()
	l.runIn(i, "tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "16kbit", "latency", latency)
}

func (l *testNetwork) unthrottle(i int) {
	l.t.Helper()
	l.runIn(i, "tc", "qdisc", "del", "dev", "eth0", "root")
}

// unplug disables node i's network link; plug enables it again.
func (l *testNetwork) unplug(i int) { l.t.Helper(); l.ip("link", "set", l.port(i), "down") }
func (l *testNetwork) plug(i int)   { l.t.Helper(); l.ip("link", "set", l.port(i), "up") }

// remove removes everything, also after a failure of newTestNetwork.
func (l *testNetwork) remove() {
	for i := 1; i <= l.nodes; i++ {
		l.removeHost(i)
	}
	_ = exec.Command("ip", "link", "del", l.name).Run()
	if _, err := net.InterfaceByName(l.name); err == nil {
		l.t.Errorf("the bridge %s is still there", l.name)
	}
}
