// SPDX-License-Identifier: Apache-2.0

// Package clocks asks the controllers for their times, and gives the answers to the node's steady.Clock.
//
// Each node asks each voter itself, so the active controller's clock has no more weight than any other. The question is a tag
// of ApiVersions. A voter whose answer lacks the tag counts as agreeing with the node that asks.
package clocks

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/steady"
	"gregor/internal/base/wait"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
)

const (
	interval = 10 * time.Second
	// askTimeout includes the time to connect. It is also how outdated an answer can be.
	askTimeout = steady.Agreement
	// patience is how long after its start a node waits for a majority's answers before it reports that.
	patience = 30 * time.Second
)

// retryBackoff shortens the first pauses after a voter has not answered.
var retryBackoff = wait.Backoff{First: 100 * time.Millisecond, Longest: interval}

var errMalformed = errors.New("the time of a controller is malformed")

// Config is what a Poller needs of its node.
type Config struct {
	NodeID int32
	Clock  *steady.Clock
	// Now reads the machine's clock.
	Now func() time.Time
	// Voters returns the node ids of the voters.
	Voters func() []int32
	// Started is closed when the node has caught up with the metadata. Until then, Voters may lack voters that were added.
	Started <-chan struct{}
	// Ask sends a request to a voter.
	Ask func(ctx context.Context, voter int32, req *kmsg.ApiVersionsRequest) (*kmsg.ApiVersionsResponse, error)
	Log *slog.Logger
}

// Poller asks the voters in rounds, on one goroutine, until Close.
type Poller struct {
	cfg     Config
	cancel  context.CancelFunc
	running sync.WaitGroup
	// last has the answers of the last round.
	last atomic.Pointer[[]answer]
	// awaited has the result of Awaited, or is nil.
	awaited atomic.Pointer[[]int32]
}

// answer has the times that a voter had reached when this machine's clock showed received.
type answer struct {
	voter    int32
	received time.Time
	// machine is what the voter's clock shows, and held is the result of its steady.Clock.Own.
	machine, held time.Time
	// isOwn is set if these are the times of this node, because it is the voter or the voter tells no time.
	isOwn bool
	err   error
}

// Tag returns the content of extension.TagClock in a response.
func Tag(clock *steady.Clock, now time.Time) []byte {
	return fields.AppendInt64(fields.AppendInt64(nil, now.UnixMilli()), clock.Own(now).UnixMilli())
}

// Start makes a Poller and starts its goroutine.
func Start(cfg Config) *Poller {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Poller{cfg: cfg, cancel: cancel}
	p.last.Store(new([]answer))
	p.running.Go(func() { p.run(ctx) })
	return p
}

// Close ends the goroutine and waits for it.
func (p *Poller) Close() {
	p.cancel()
	p.running.Wait()
}

// SecondsAhead returns by how much the clock of each voter is ahead of this machine's clock. It leaves out the voters that agree.
func (p *Poller) SecondsAhead() map[int32]int64 {
	now, ahead := p.cfg.Now(), map[int32]int64{}
	for _, a := range *p.last.Load() {
		difference := a.machine.Add(now.Sub(a.received)).Sub(now)
		if !a.isOwn && difference.Abs() > steady.Agreement {
			ahead[a.voter] = int64(difference.Round(time.Second) / time.Second)
		}
	}
	return ahead
}

// Awaited returns the voters that do not answer, if nothing expires on this node for that reason. A broker needs only the active
// controller for everything else, so it has no other symptom than disks that fill.
func (p *Poller) Awaited() []int32 {
	if voters := p.awaited.Load(); voters != nil {
		return *voters
	}
	return nil
}

// reportWait updates Awaited after a round, and logs when the wait begins and ends.
func (p *Poller) reportWait(silent map[int32]error) {
	if p.cfg.Clock.Read(p.cfg.Now()).IsKnown() {
		if p.awaited.Swap(nil) != nil {
			p.cfg.Log.Info("a majority of the controllers has told its time; data expires again")
		}
		return
	}

	voters := slices.Sorted(maps.Keys(silent))
	if p.awaited.Swap(&voters) == nil {
		for _, id := range voters {
			p.cfg.Log.Warn("nothing expires until a majority of the controllers tells its time", "controller", id, "error", silent[id])
		}
	}
}

func (p *Poller) run(ctx context.Context) {
	starting, failures := p.cfg.Started, 0
	var started time.Time
	for {
		p.cfg.Clock.Own(p.cfg.Now()) // The hold of a step begins with the first reading after it.
		voters, isComplete := p.cfg.Voters(), false
		if len(voters) >= steady.MinVoters || starting == nil {
			silent := p.round(ctx, voters)
			isComplete = len(silent) == 0
			if starting == nil && time.Since(started) >= patience {
				p.reportWait(silent)
			}
		}

		pause := interval
		if isComplete {
			failures = 0
		} else {
			failures++
			pause = retryBackoff.Delay(failures)
		}
		select {
		case <-ctx.Done():
			return
		case <-starting:
			starting, failures = nil, 0
			started = time.Now()
		case <-time.After(pause):
		}
	}
}

// round asks all voters, and returns the errors of those that have not answered. The clock gets each answer at once, so that it
// does not wait for a silent voter.
func (p *Poller) round(ctx context.Context, voters []int32) (silent map[int32]error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	results := make(chan answer, len(voters))
	for _, id := range voters {
		p.running.Go(func() { results <- p.ask(ctx, id) })
	}

	var answers []answer
	silent = map[int32]error{}
	for range voters {
		if a := <-results; a.err == nil {
			answers = append(answers, a)
		} else {
			silent[a.voter] = a.err
		}
		now := p.cfg.Now()
		times := make([]time.Time, len(answers))
		for i, a := range answers {
			times[i] = a.held.Add(now.Sub(a.received))
		}
		p.cfg.Clock.Observe(now, len(voters), times)
	}

	p.last.Store(&answers)
	return silent
}

func (p *Poller) ask(ctx context.Context, voter int32) answer {
	if voter == p.cfg.NodeID {
		return p.ownAnswer()
	}

	req := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "gregor", ClientSoftwareVersion: "1"}
	req.UnknownTags.Set(extension.TagClock, nil)
	resp, err := p.cfg.Ask(ctx, voter, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return answer{voter: voter, err: err}
	}

	content, found := extension.Find(&resp.UnknownTags, extension.TagClock)
	if !found {
		return p.ownAnswer()
	}
	r := fields.Reader{B: content}
	a := answer{voter: voter, received: p.cfg.Now(), machine: time.UnixMilli(r.Int64()), held: time.UnixMilli(r.Int64())}
	a.err = ctx.Err() // The answer is outdated if this process was suspended meanwhile.
	if r.Bad {
		a.err = errMalformed
	}
	return a
}

func (p *Poller) ownAnswer() answer {
	now := p.cfg.Now()
	return answer{received: now, held: p.cfg.Clock.Own(now), isOwn: true}
}
