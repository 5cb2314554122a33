// SPDX-License-Identifier: Apache-2.0

package localgregor

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

// Cluster is a number of nodes.
type Cluster []*Node

// NewCluster prepares brokers with the ids 1 to n on free ports. Those in the quorum are also controllers.
// Node 1 has its data in the folder node1 below dir, and its log in node1.log.
func NewCluster(program, dir string, n int, quorum Quorum, settings ...string) (Cluster, error) {
	var c Cluster
	for id := 1; id <= n; id++ {
		addr, err := freeport.Addr()
		if err != nil {
			return nil, err
		}
		data := filepath.Join(dir, fmt.Sprint("node", id))
		c = append(c, &Node{
			Program: program, Addr: addr, DataDir: data, LogFile: data + ".log",
			Settings: slices.Concat(quorum.Settings(id, addr), settings),
		})
	}
	return c, nil
}

// Addrs returns the addresses for clients.
func (c Cluster) Addrs() []string {
	var addrs []string
	for _, n := range c {
		addrs = append(addrs, n.Addr)
	}
	return addrs
}

// Start starts all nodes, and returns when each has reported the end of its start. Otherwise it kills all.
func (c Cluster) Start(ctx context.Context) error {
	err := c.start(ctx)
	if err != nil {
		c.Kill()
	}
	return err
}

func (c Cluster) start(ctx context.Context) error {
	for _, n := range c {
		if err := n.Launch(); err != nil {
			return err
		}
	}
	return c.awaitStart(ctx)
}

func (c Cluster) awaitStart(ctx context.Context) error {
	return c.Await(ctx, await.Limit, func() error {
		for _, n := range c {
			if !strings.Contains(n.Output(), " started in ") {
				return fmt.Errorf("the node at %s has not started:\n%s", n.Addr, n.LogTail(errorTailBytes))
			}
		}
		return nil
	})
}

// Kill kills all nodes.
func (c Cluster) Kill() {
	for _, n := range c {
		n.Kill()
	}
}

// Stop stops all nodes at once, while the controllers still have a majority.
func (c Cluster) Stop(limit time.Duration) error {
	errs := make([]error, len(c))
	var stopping sync.WaitGroup
	for i, n := range c {
		stopping.Go(func() { errs[i] = n.Stop(limit) })
	}
	stopping.Wait()
	return errors.Join(errs...)
}

// CheckAlive fails if a node has ended without Stop or Kill. The error has the end of that node's log.
func (c Cluster) CheckAlive() error {
	for _, n := range c {
		if n.Process != nil && n.Ended() {
			return fmt.Errorf("the node at %s has ended by itself with exit status %d:\n%s", n.Addr, n.Status(), n.LogTail(errorTailBytes))
		}
	}
	return nil
}

// Await repeats an attempt until it succeeds. It gives up after the limit, when ctx ends, and when a node ends by itself.
func (c Cluster) Await(ctx context.Context, limit time.Duration, attempt func() error) error {
	began := time.Now()
	for {
		if err := c.CheckAlive(); err != nil {
			return err
		}
		err := attempt()
		if err == nil {
			return nil
		}

		waited := time.Since(began)
		if waited > limit {
			return fmt.Errorf("not within %v: %w", limit, err)
		}
		// A quick start is noticed soon, and a slow one does not have to share the processor with many attempts.
		pause := min(max(waited/10, 5*time.Millisecond), 50*time.Millisecond)
		if interrupted := wait.Sleep(ctx, pause); interrupted != nil {
			return errors.Join(interrupted, err)
		}
	}
}

// AwaitInSync returns when every node that runs passes CheckInSync. Asking one node is not enough, because that node may have been
// disconnected without noticing.
func (c Cluster) AwaitInSync(ctx context.Context, limit time.Duration, brokers int, opts ...kgo.Opt) error {
	return c.Await(ctx, limit, func() error {
		for _, n := range c {
			if n.Process == nil {
				continue
			}
			if err := CheckInSync(ctx, n.Addr, brokers, opts...); err != nil {
				return fmt.Errorf("the cluster is incomplete according to %s: %w", n.Addr, err)
			}
		}
		return nil
	})
}

// CheckInSync requires that the broker at addr passes CheckMetadata. The options are those of the client that asks.
func CheckInSync(ctx context.Context, addr string, brokers int, opts ...kgo.Opt) error {
	defaults := []kgo.Opt{kgo.AlwaysRetryEOF(), kgo.RetryTimeout(time.Second)}
	client, err := kgo.NewClient(append(slices.Concat(defaults, opts), kgo.SeedBrokers(addr))...) // A new client asks its seed.
	if err != nil {
		return err
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	m, err := kadm.NewClient(client).Metadata(ctx)
	if err != nil {
		return err
	}
	return CheckMetadata(m, brokers)
}

// CheckMetadata requires at least a number of brokers, and for every partition a leader and all replicas in sync.
func CheckMetadata(m kadm.Metadata, brokers int) error {
	if len(m.Brokers) < brokers {
		return fmt.Errorf("%d of %d brokers", len(m.Brokers), brokers)
	}
	for _, topic := range m.Topics.Sorted() {
		for _, p := range topic.Partitions.Sorted() {
			if p.Err != nil {
				return fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, p.Err)
			}
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				return fmt.Errorf("%s-%d: leader %d, replicas %v, in sync %v", p.Topic, p.Partition, p.Leader, p.Replicas, p.ISR)
			}
		}
	}
	return nil
}
