// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// progressInterval is the time between two log lines about a start that takes long.
const progressInterval = 5 * time.Second

// runPhase runs a phase of the start, and logs its progress if it takes long.
func (n *Node) runPhase(ctx context.Context, p phase) error {
	began, dirs := time.Now(), n.dirs.All()
	ended := make(chan struct{})
	var reporting sync.WaitGroup
	reporting.Go(func() {
		tick := time.NewTicker(progressInterval)
		defer tick.Stop()
		for {
			select {
			case <-ended:
				return
			case <-tick.C:
			}
			open, all := 0, 0
			for _, d := range dirs {
				openHere, allHere := d.LogCount()
				open += openHere
				all += allHere
			}
			n.log.Info("the node is starting", "phase", p.name, "for", time.Since(began).Round(time.Second),
				"logs_open", open, "logs", all, "metadata_version", n.Image().Version())
		}
	})
	defer reporting.Wait()
	defer close(ended)
	return p.run(ctx)
}

// errNoProgress ends a step of the start that has only waited for the controller.
var errNoProgress = errors.New("no progress within initial.broker.registration.timeout.ms")

// idleTimeout bounds the time in which a step of the start waits and the node has nothing to do.
type idleTimeout struct {
	timeout time.Duration
	// busy tells whether the node works, which does not count.
	busy func() bool
	// position is how far the step has come. The timeout begins again when it changes. It may be nil.
	position func() int64
}

// idleSamples is how often within the timeout the node is checked. A pause of the process counts as one sample.
const idleSamples = 100

// longestStep is longer than any start. In milliseconds it fits the 32 bits of a request's timeout.
const longestStep = 7 * 24 * time.Hour

// run calls step with a context that ends at the timeout.
func (t idleTimeout) run(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		if t.expires(ctx) {
			cancel(errNoProgress)
		}
	})
	// Without a deadline a request to the controller would get the shorter one of request.timeout.ms.
	stepCtx, release := context.WithTimeout(ctx, max(t.timeout, longestStep))
	defer release()
	err := step(stepCtx)
	cancel(nil)
	watching.Wait()
	if err != nil && errors.Is(context.Cause(ctx), errNoProgress) {
		return fmt.Errorf("%w: %w", errNoProgress, err)
	}
	return err
}

// expires waits for the timeout, and returns false if ctx ends before.
func (t idleTimeout) expires(ctx context.Context) bool {
	tick := time.NewTicker(max(t.timeout/idleSamples, time.Millisecond))
	defer tick.Stop()
	var last int64
	for idle := 0; idle < idleSamples; {
		select {
		case <-ctx.Done():
			return false
		case <-tick.C:
		}
		if !t.busy() {
			idle++
		}
		if t.position == nil {
			continue
		}
		if position := t.position(); position != last {
			last, idle = position, 0
		}
	}
	return true
}

// registrationTimeout is initial.broker.registration.timeout.ms, without the time in which metadata
// is applied. That includes the recovery of logs. A node that waits because of another founding goes on waiting, so that its
// probes and metrics can tell why.
//
// Differs from Kafka, whose timeout is one of the clock; it registers before it recovers its logs.
func (n *Node) registrationTimeout() idleTimeout {
	busy := func() bool { return n.publisher.busy() || n.quorum.foundingProblem(n.cfg.Now()) != nil }
	return idleTimeout{timeout: n.live.Broker().Quorum.RegistrationTimeout, busy: busy}
}
