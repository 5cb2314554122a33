// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
	"gregor/internal/broker/node"
)

// helperID is the client id of the helpers, also of those in the package for Spring.
const helperID = "gregor-test-broker"

const (
	// attemptTimeout ends an attempt whose node was paused while it waited for a response.
	attemptTimeout = 5 * time.Second
	// lastLookTimeout is the extra time for a wait that has ended before its first attempt could.
	lastLookTimeout = time.Second
)

var (
	pollBackoff  = wait.Backoff{First: time.Millisecond, Longest: 25 * time.Millisecond}
	retryBackoff = wait.Backoff{First: time.Millisecond, Longest: 100 * time.Millisecond}
)

// helperClient is a client with all permissions. Its seed brokers are the nodes that were reachable when it was made.
type helperClient struct {
	*kgo.Client
	admin *kadm.Client
	seeds []seed
}

// seed is a reachable node from one start to the next end.
type seed struct {
	*Node
	services *node.Services
}

func (c *Cluster) seeds() (seeds []seed) {
	for _, n := range c.nodes {
		if p := n.running.Load(); p != nil && !n.paused() {
			seeds = append(seeds, seed{n, p.handle})
		}
	}
	return seeds
}

func (c *Cluster) newClient(more ...kgo.Opt) (*helperClient, error) {
	seeds := c.seeds()
	if len(seeds) == 0 {
		return nil, saw("no node responds")
	}
	var addrs []string
	for _, n := range seeds {
		addrs = append(addrs, n.addr)
	}

	opts := []kgo.Opt{
		kgo.SeedBrokers(addrs...), kgo.ClientID(helperID), kgo.Dialer(c.dialAsHelper), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.RetryBackoffFn(retryBackoff.Delay),
	}
	if c.security != nil {
		opts = append(opts, c.security.admin.sasl())
	}
	cl, err := kgo.NewClient(append(opts, more...)...)
	if err != nil {
		return nil, err
	}
	return &helperClient{cl, kadm.NewClient(cl), seeds}, nil
}

// dialAsHelper refuses to connect to a paused node, so that the client turns to another instead of waiting.
func (c *Cluster) dialAsHelper(ctx context.Context, network, addr string) (net.Conn, error) {
	if slices.ContainsFunc(c.nodes, func(n *Node) bool { return n.addr == addr && n.paused() }) {
		return nil, &net.OpError{Op: "dial", Net: network, Err: fmt.Errorf("the node at %s is paused", addr)}
	}
	if c.security != nil {
		return (&tls.Dialer{Config: c.security.admin.tlsConfig()}).DialContext(ctx, network, addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// TimeoutError is the error of a wait whose context has ended.
type TimeoutError struct {
	awaited, seen string
	waited        time.Duration
}

func (e *TimeoutError) Error() string {
	return fmt.Sprintf("timed out after %s waiting for %s: %s", e.waited.Round(10*time.Millisecond), e.awaited, e.seen)
}

func (c *Cluster) timeout(awaited string, began time.Time, seen error) error {
	return &TimeoutError{awaited, strings.Join(append([]string{seen.Error()}, c.obstacles()...), "; "), time.Since(began)}
}

// obstacles describes the nodes that cannot do their work.
func (c *Cluster) obstacles() (all []string) {
	for _, n := range c.nodes {
		obstacle := n.disk.shortage()
		switch runner := n.Runner(); {
		case runner == nil:
			obstacle = "is down"
		case runner.Err() != nil:
			obstacle = "has failed: " + runner.Err().Error()
		case n.paused():
			obstacle = "is paused"
		}
		if obstacle != "" {
			all = append(all, fmt.Sprintf("node %d %s", n.id, obstacle))
		}
	}
	return all
}

// observation is the result of an attempt that has worked, and has seen something else than the awaited state.
type observation struct{ text string }

func (o *observation) Error() string { return o.text }

func saw(format string, args ...any) error { return &observation{fmt.Sprintf(format, args...)} }

// finalError is the result of an attempt after which waiting is of no use.
type finalError struct{ error }

// finalUnlessRetriable ends a wait if a broker has refused a request for good.
func finalUnlessRetriable(err error) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok && !code.Retriable {
		return finalError{err}
	}
	return err
}

// refused says what has failed, and returns nil for nil.
func refused(action string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", action, err)
}

// poll repeats an attempt until it returns nil or a finalError, or ctx ends.
func (c *Cluster) poll(ctx context.Context, awaited string, attempt func(context.Context) error) error {
	began := time.Now()
	try := func(ctx context.Context, limit time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return attempt(ctx)
	}

	var seen error
	for failures := 1; ; failures++ {
		err := try(ctx, attemptTimeout)
		if err != nil && seen == nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			err = try(context.WithoutCancel(ctx), lastLookTimeout)
		}
		if err == nil {
			return nil
		}
		if final, ok := errors.AsType[finalError](err); ok {
			return final.error
		}

		// An attempt that the deadline has cut short says less than the one before.
		if deadline, has := ctx.Deadline(); seen == nil || !has || time.Now().Before(deadline) {
			seen = err
		}
		if wait.Sleep(ctx, pollBackoff.Delay(failures)) != nil {
			return c.timeout(awaited, began, seen)
		}
	}
}

// until is poll for attempts that need a client. The client is replaced after an error, and when other nodes are reachable.
func (c *Cluster) until(ctx context.Context, awaited string, attempt func(context.Context, *helperClient) error) error {
	var cl *helperClient
	discard := func() {
		if cl != nil {
			cl.Close()
			cl = nil
		}
	}
	defer discard()

	return c.poll(ctx, awaited, func(ctx context.Context) (err error) {
		if cl == nil || !slices.Equal(cl.seeds, c.seeds()) {
			discard()
			if cl, err = c.newClient(); err != nil {
				return err
			}
		}

		err = attempt(ctx, cl)
		if _, hasWorked := errors.AsType[*observation](err); !hasWorked {
			discard()
		}
		return err
	})
}

// listed names what exists instead of something that is missing, so that a misspelling shows.
func listed(plural string, names []string) string {
	const most = 20
	slices.Sort(names)
	switch {
	case len(names) == 0:
		return "there are no " + plural
	case len(names) > most:
		return fmt.Sprintf("the %s are %q and %d more", plural, names[:most], len(names)-most)
	}
	return fmt.Sprintf("the %s are %q", plural, names)
}
