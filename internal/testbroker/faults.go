// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/plural"
)

// Effect is what a fault does to a request.
type Effect int

const (
	// Fail responds with Fault.Err, and has the effects that this error has on Kafka.
	Fail Effect = iota
	// LoseRequest closes the connection instead of serving the request.
	LoseRequest
	// LoseResponse serves the request, and closes the connection instead of responding.
	LoseResponse
	// Delay waits for Fault.Delay. One of the other effects can follow.
	Delay
	// DelayAndLose waits for Fault.Delay, and then closes the connection instead of serving the request.
	DelayAndLose
	// DelayResponse serves a write or a commit, and waits for Fault.Delay before it responds. It needs a [Watcher].
	DelayResponse
)

func (e Effect) delays() bool { return e >= Delay }

// UntilEnded is the value of Fault.Delay that holds a request until the fault is ended.
const UntilEnded = time.Duration(math.MaxInt64)

// Always is the value of Fault.Times that hits all requests.
const Always = -1

// Target limits a fault to the requests that fit all fields that are set.
type Target struct {
	Topic     string
	Partition *int32
	Group     string
	ClientID  string
}

// describe returns words such as ` for topic "orders"`, and nothing for the zero value.
func (t Target) describe() (text string) {
	switch {
	case t.Partition != nil:
		text = fmt.Sprintf(" for partition %d of topic %q", *t.Partition, t.Topic)
	case t.Topic != "":
		text = fmt.Sprintf(" for topic %q", t.Topic)
	}
	if t.Group != "" {
		text += fmt.Sprintf(" of group %q", t.Group)
	}
	if t.ClientID != "" {
		text += fmt.Sprintf(" of client %q", t.ClientID)
	}
	return text
}

// Fault describes what happens to the next requests of one type.
type Fault struct {
	Effect  Effect
	Request kmsg.Key
	Node    int32 // 0 stands for all nodes.
	Target
	Times int // A negative number hits all requests.
	Err   *kerr.Error
	Delay time.Duration
	// When aims a delay at the requests of any type for which it returns true, in place of Request. It needs a [Watcher], and is
	// called with the lock of the faults.
	When func(Call) bool
}

func (f Fault) isFor(key kmsg.Key) bool { return f.Request == key || f.When != nil }

func (f Fault) String() string {
	requests := f.Request.Name() + f.describe()
	if f.Node != 0 {
		requests += fmt.Sprintf(" at node %d", f.Node)
	}

	switch f.Effect {
	case Fail:
		return fmt.Sprintf("fail %s with %s", requests, f.Err.Message)
	case LoseRequest:
		return "lose the request " + requests
	case LoseResponse:
		return "lose the response to " + requests
	}
	return fmt.Sprintf("delay %s by %s", requests, f.Delay)
}

// Injected is a fault that was added. It is safe for concurrent use.
type Injected struct {
	Fault
	taken   int           // the requests that it has chosen; guarded by Faults.mu
	cleared chan struct{} // End and Clear close it.
	// isUsed is shared with the equal faults that Queue has added for other nodes.
	isUsed *atomic.Bool

	mu   sync.Mutex // a leaf that guards hits
	hits Requests
}

func (f *Injected) isUnused() bool { return !f.isUsed.Load() }

// Hits returns the requests that the fault has hit. Except for a delay, a request counts when it has had all of its effect.
func (f *Injected) Hits() Requests {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.hits
}

func (f *Injected) noteHit(clientID string, parts []Part) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isUsed.Store(true)
	f.hits.Count++
	f.hits.include(clientID, parts)
}

func (f *Injected) String() string {
	hits := f.Hits()
	if f.Times < 0 {
		return fmt.Sprintf("%s: hit %s%s", f.Fault, plural.Count(hits.Count, "request"), hits.details())
	}
	return fmt.Sprintf("%s: hit %d of %s%s", f.Fault, hits.Count, plural.Count(f.Times, "request"), hits.details())
}

// Faults stand between the network and the brokers. They are safe for concurrent use.
type Faults struct {
	history *history

	mu       sync.Mutex  // guards the rest; history.mu is locked after it
	active   []*Injected // in the order of their turns
	replaced []*Injected // the faults that another has replaced before they had chosen a request
	sent     map[kmsg.Key]*Requests
}

// Add adds a fault that has passed [Fault.Check]. It takes its turn after those that the request type has.
func (fs *Faults) Add(f Fault) *Injected {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.addLocked(f)
}

func (fs *Faults) addLocked(f Fault) *Injected {
	if f.Partition != nil {
		f.Partition = new(*f.Partition) // The caller may change its variable.
	}
	added := &Injected{Fault: f, cleared: make(chan struct{}), isUsed: new(atomic.Bool)}
	fs.active = append(fs.active, added)
	fs.history.add(added.String)
	return added
}

// Queue is Add for tests in Go. The fault replaces those with the same request type, node and target that hit all requests, because
// its turn would never come. A fault for 0 requests ends all of them. Delays and the other effects do not replace each other.
//
// A test that does not know which node will get a request adds the same fault to each. For EndUnused, one of those must hit.
func (fs *Faults) Queue(f Fault) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	isReplaced := func(old *Injected) bool {
		isAimedAlike := old.Request == f.Request && old.Node == f.Node && old.describe() == f.describe()
		return isAimedAlike && (old.Effect == Delay) == (f.Effect == Delay) && (old.Times < 0 || f.Times == 0)
	}
	for _, old := range fs.active {
		if f.Times != 0 && isReplaced(old) && old.isUnused() && old.Fault.String() != f.String() {
			fs.replaced = append(fs.replaced, old)
		}
	}
	fs.active = slices.DeleteFunc(fs.active, isReplaced)
	if f.Times == 0 {
		return
	}

	added := fs.addLocked(f)
	for _, other := range fs.active {
		f.Node = other.Node
		if other.Node != added.Node && other.Fault.String() == f.String() && other.isUnused() {
			added.isUsed = other.isUsed
			return
		}
	}
}

// End ends one fault unless it has ended, and releases the requests that it delays.
func (fs *Faults) End(f *Injected) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if i := slices.Index(fs.active, f); i >= 0 {
		fs.active = slices.Delete(fs.active, i, i+1)
		close(f.cleared)
	}
}

// Clear ends all faults, and releases the requests that they delay.
func (fs *Faults) Clear() {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if len(fs.active) > 0 {
		fs.history.note("all faults of requests ended")
	}
	for _, f := range fs.active {
		close(f.cleared)
	}
	fs.active, fs.replaced = nil, nil
}

// EndUnused ends the faults that have hit no request, and returns an [UnusedFaultError] if there are any. It also forgets the
// requests so far, so that the error of the next test lists only that test's requests.
func (fs *Faults) EndUnused() error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	err := &UnusedFaultError{sent: fs.sent}
	for _, f := range slices.Concat(fs.replaced, fs.active) {
		if f.isUnused() {
			err.faults = append(err.faults, f.Fault)
		}
	}
	fs.active = slices.DeleteFunc(fs.active, (*Injected).isUnused)
	fs.replaced, fs.sent = nil, nil

	if len(err.faults) == 0 {
		return nil
	}
	return err
}

// Finish is EndUnused and Clear, for the end of a test.
func (fs *Faults) Finish() error {
	defer fs.Clear()
	return fs.EndUnused()
}

// outstanding describes the faults that have yet to hit.
func (fs *Faults) outstanding() (faults []string) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range fs.active {
		if f.Hits().Count < max(f.Times, 1) {
			faults = append(faults, f.String())
		}
	}
	return faults
}

// WaitForFaults waits until each fault has hit its number of requests, or one request if it hits all.
func (c *Cluster) WaitForFaults(ctx context.Context) error {
	return c.poll(ctx, "the faults to hit", func(context.Context) error {
		if faults := c.faults.outstanding(); len(faults) > 0 {
			return saw("%s", strings.Join(faults, "; "))
		}
		return nil
	})
}
