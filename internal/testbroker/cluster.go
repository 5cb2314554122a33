// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/broker/access/custom"
	"gregor/internal/broker/node/attached"
	"gregor/internal/testing/freeport"
)

// Config says which brokers to run.
type Config struct {
	// Members is the size of a cluster, whose nodes have a listener for controllers and can be paused. 0 stands for a single node.
	Members int
	// Port is the clients' port at node 1, and further nodes take the following ports. With 0, each node gets a free port.
	Port int
	// RegistryPort is the port of the schema registry at node 1. With 0, it gets a free port, as it does at the other nodes.
	RegistryPort int
	// Dir holds the data on a real disk. If it is empty, the data is in memory.
	Dir string
	// DiskBytes is the size of each node's disk in memory. 0 is no limit.
	DiskBytes int64
	// Overrides are broker settings as key=value. They win over those of this package.
	Overrides []string
	Seed      uint64
	Secure    bool
	Rules     custom.Rules
	Services  attached.Services
	// Fast shortens the brokers' own waits and a cluster's first election, and has the coordinators ready when Start returns.
	// It also keeps a filled disk full, and replicates the topics that a cluster creates automatically.
	Fast bool
	// ApplicationOnly keeps the faults of requests away from the nodes, their services and the helpers.
	ApplicationOnly bool
	// Log gets each line of a node's log. It must not keep the line.
	Log func(node int32, line []byte)
	// Crashed is called when a running node or one of its services fails by itself. It may be nil.
	Crashed func(error)
}

// Cluster is a single node, or the members of a cluster. It is safe for concurrent use.
type Cluster struct {
	cfg      Config
	nodes    []*Node
	network  *network
	security *security // It is nil unless Config.Secure is set.
	emptied  emptiedLogs
	faults   *Faults
	history  *history
	idle     idleProducer
	watching watching
}

// InvalidError is the error of a call that cannot succeed, whatever the brokers do.
type InvalidError struct{ text string }

func (e *InvalidError) Error() string { return e.text }

// Invalidf returns an [InvalidError].
func Invalidf(format string, args ...any) error { return &InvalidError{fmt.Sprintf(format, args...)} }

// New chooses the addresses, and starts nothing.
func New(cfg Config) (*Cluster, error) {
	if cfg.Secure && cfg.Members > 0 {
		return nil, Invalidf("only a single node can be secured")
	}
	if cfg.DiskBytes > 0 && cfg.Dir != "" {
		return nil, Invalidf("only a disk in memory can have a size")
	}

	c := &Cluster{cfg: cfg, network: newNetwork(), history: newHistory()}
	c.faults = &Faults{history: c.history}
	c.emptied.ends = map[partitionID]int64{}
	for i := range max(cfg.Members, 1) {
		addr, err := c.clientAddr(i)
		if err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, newNode(c, int32(i+1), addr))
	}

	if cfg.RegistryPort != 0 {
		addr := loopback(cfg.RegistryPort)
		if slices.Contains(c.Addrs(), addr) {
			return nil, Invalidf("the registry and a broker cannot both have the port %d", cfg.RegistryPort)
		}
		c.nodes[0].serviceAddrs["registry"] = addr
	}

	var err error
	switch {
	case cfg.Secure:
		c.security, err = newSecurity(c.nodes[0].addr)
	case cfg.Members > 0:
		err = c.configureMembers()
	}
	return c, err
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

func (c *Cluster) clientAddr(index int) (string, error) {
	if c.cfg.Port == 0 {
		return c.freeAddr()
	}
	return loopback(c.cfg.Port + index), nil
}

// freeAddr returns a free address that is none of the fixed ones, which may not yet be in use.
func (c *Cluster) freeAddr() (string, error) {
	for {
		addr, err := freeport.Addr()
		isFixed := slices.Contains(c.Addrs(), addr) || addr == loopback(c.cfg.RegistryPort)
		if err != nil || !isFixed {
			return addr, err
		}
	}
}

func (c *Cluster) configureMembers() error {
	var voters []string
	for _, n := range c.nodes {
		addr, err := c.freeAddr()
		if err != nil {
			return err
		}
		if c.cfg.Fast {
			c.network.expect(addr)
		}
		voters = append(voters, fmt.Sprintf("%d@%s", n.id, addr))
		n.gate = newGate()
		n.member = []string{fmt.Sprintf("node.id=%d", n.id), fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://%s", n.addr, addr)}
	}

	for _, n := range c.nodes {
		n.member = append(n.member, "controller.listener.names=CONTROLLER", "controller.quorum.voters="+strings.Join(voters, ","))
		for _, topic := range internalTopicPrefixes {
			n.member = append(n.member, fmt.Sprintf("%s.replication.factor=%d", topic, c.replicas()), topic+".num.partitions=3")
		}
		if c.cfg.Fast {
			n.member = append(n.member, fmt.Sprintf("default.replication.factor=%d", c.replicas()))
		}
	}
	return nil
}

// replicas is the replication factor of the topics that this package creates.
func (c *Cluster) replicas() int { return min(len(c.nodes), 3) }

// Start starts all nodes for the first time, and returns when clients can use them. Call Close after an error too.
func (c *Cluster) Start(ctx context.Context) error {
	if err := c.StartNodes(ctx, c.nodes); err != nil {
		return err
	}
	if c.cfg.Members > 0 {
		if err := c.Await(ctx); err != nil {
			return err
		}
	}
	if c.cfg.Fast {
		if err := c.prepareCoordinators(ctx); err != nil {
			return err
		}
	}
	c.history.forgetWarningsOfStart()
	return nil
}

// StartNodes starts those of the nodes that are down. They start at the same time, because one may have to wait for a majority.
func (c *Cluster) StartNodes(ctx context.Context, nodes []*Node) error {
	began := time.Now()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var first error
	var once sync.Once
	_ = Each(nodes, func(n *Node) error { // The errors after the first are only its consequences.
		if err := n.Start(ctx); err != nil {
			once.Do(func() { first = err })
			cancel()
		}
		return nil
	})
	if first != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return c.timeout("the start, which needs a majority of the nodes", began, first)
	}
	return first
}

// Restart starts those of the nodes that are down, or stops and starts all of them if none is down. It returns when their replicas
// are in sync.
func (c *Cluster) Restart(ctx context.Context, nodes []*Node) error {
	if down := slices.DeleteFunc(slices.Clone(nodes), (*Node).Running); len(down) > 0 {
		nodes = down
	}

	err := Each(nodes, func(n *Node) error {
		n.Resume()
		return n.Stop()
	})
	if err != nil {
		return err
	}
	if err := c.StartNodes(ctx, nodes); err != nil {
		return err
	}
	return c.AwaitReachable(ctx)
}

// Each calls do for all nodes at the same time.
func Each(nodes []*Node, do func(*Node) error) error {
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { errs[i] = do(n) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Close kills all nodes, because a cluster without a majority cannot stop in order, and frees their disks.
func (c *Cluster) Close() {
	c.idle.close()
	for _, n := range c.nodes {
		n.Resume()
	}
	// The services end first, because they would wait for seconds to leave their groups at a dead coordinator.
	for _, step := range []func(*Node){(*Node).endServices, (*Node).close} {
		var wg sync.WaitGroup
		for _, n := range c.nodes {
			wg.Go(func() { step(n) })
		}
		wg.Wait()
	}
}

// Nodes returns all nodes in the order of their ids, which begin at 1.
func (c *Cluster) Nodes() []*Node { return c.nodes }

// Node returns the node with the given id.
func (c *Cluster) Node(id int32) (*Node, error) {
	if id < 1 || int(id) > len(c.nodes) {
		return nil, Invalidf("there is no node %d: the ids go from 1 to %d", id, len(c.nodes))
	}
	return c.nodes[id-1], nil
}

// NodeOrAll returns the node with the given id, or all nodes for nil.
func (c *Cluster) NodeOrAll(id *int32) ([]*Node, error) {
	if id == nil {
		return c.nodes, nil
	}
	n, err := c.Node(*id)
	return []*Node{n}, err
}

// Addrs returns the clients' addresses at all nodes, also at those that are down.
func (c *Cluster) Addrs() (addrs []string) {
	for _, n := range c.nodes {
		addrs = append(addrs, n.addr)
	}
	return addrs
}

// Seed returns the seed of power cuts.
func (c *Cluster) Seed() uint64 { return c.cfg.Seed }

// Faults returns the faults of requests.
func (c *Cluster) Faults() *Faults { return c.faults }

// reachable returns the nodes that respond to requests.
func (c *Cluster) reachable() []*Node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *Node) bool { return !n.Reachable() })
}
