// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/config"
)

// controller is the active controller as a test wants it.
type controller struct {
	mu         sync.Mutex
	register   func(r plan.Registration) (int64, error)
	heartbeat  func(b plan.HeartbeatRequest) (plan.HeartbeatReply, error)
	assigned   []plan.DirAssignment
	heartbeats int
	session    time.Duration
}

func (c *controller) Register(_ context.Context, r plan.Registration, _ bool) (int64, error) {
	return c.register(r)
}

func (c *controller) Heartbeat(_ context.Context, b plan.HeartbeatRequest) (plan.HeartbeatReply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heartbeats++
	return c.heartbeat(b)
}

func (c *controller) CatchUp(context.Context) error { return nil }
func (c *controller) Session() time.Duration        { return c.session }

func (c *controller) ControllerChanged() <-chan struct{} { return nil }

func (c *controller) AssignDirs(_ context.Context, asked []plan.DirAssignment) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assigned = append(c.assigned, asked...)
	return nil
}

// obliging lets brokers in and out as they ask.
func obliging(b plan.HeartbeatRequest) (plan.HeartbeatReply, error) {
	return plan.HeartbeatReply{Fenced: b.Fence, ShutDown: b.ShutDown}, nil
}

// broker is what the Config of a test is made of.
type broker struct {
	Config
	image  atomic.Pointer[meta.Image]
	failed chan struct{}
	err    error
	lost   []plan.ReplicaLoss
}

func newBroker() *broker {
	s := &config.Broker{NodeID: 1, ControlledShutdown: true, RequestTimeout: 30 * time.Second}
	s.Quorum.BrokerSession, s.Quorum.BrokerHeartbeat = 9*time.Second, 2*time.Second
	s.Log.DirFailureTimeout = 30 * time.Second
	b := &broker{failed: make(chan struct{}), lost: []plan.ReplicaLoss{{Partition: 3}}}
	b.image.Store(meta.Empty())
	b.Config = Config{
		Settings: func() *config.Broker { return s }, Incarnation: meta.UUID{1}, Image: b.image.Load,
		Registration: func() plan.Registration { return plan.Registration{ID: 1, Losses: b.lost} },
		Endpoints:    func() []meta.Endpoint { return nil },
		Registered:   func(int64) {}, Offline: func() []meta.UUID { return nil }, Cordoned: func() []meta.UUID { return []meta.UUID{} },
		Misplaced:  func(*meta.Image) []plan.DirAssignment { return nil },
		QuorumLost: func(context.Context) <-chan struct{} { return nil },
		Fail: func(err error) {
			if b.err == nil {
				b.err = err
				close(b.failed)
			}
		},
		Failed: b.failed, Err: func() error { return b.err }, Logger: slog.New(slog.DiscardHandler),
	}
	return b
}

func TestRegisterWaitsForAnIDInUse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		free := time.Now().Add(5 * time.Second)
		c := &controller{register: func(plan.Registration) (int64, error) {
			if time.Now().Before(free) {
				return 0, kerr.DuplicateBrokerRegistration
			}
			return 12, nil
		}}
		m := New(newBroker().Config)
		defer m.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := m.Register(ctx, c, false)
		if !errors.Is(err, kerr.DuplicateBrokerRegistration) || !strings.Contains(err.Error(), "node.id 1 is in use") {
			t.Errorf("while another process holds the id: %v", err)
		}
		if epoch, err := m.Register(t.Context(), c, false); epoch != 12 || err != nil {
			t.Errorf("once it is free: epoch %d, %v", epoch, err)
		}
	})
}

func TestRegisterRetriesAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		decided := time.Now().Add(5 * time.Second)
		c := &controller{register: func(plan.Registration) (int64, error) {
			if time.Now().Before(decided) {
				return 0, kerr.RequestTimedOut
			}
			return 12, nil
		}}
		m := New(newBroker().Config)
		defer m.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := m.Register(ctx, c, false); !errors.Is(err, kerr.RequestTimedOut) || ctx.Err() == nil {
			t.Errorf("within the timeout: %v", err)
		}
		if epoch, err := m.Register(t.Context(), c, false); epoch != 12 || err != nil {
			t.Errorf("epoch %d, %v", epoch, err)
		}
	})
}

func TestUnfenceAndLeave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &controller{heartbeat: obliging}
		m := New(newBroker().Config)
		m.Start(c, false)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if m.servedBefore() {
			t.Error("the broker was unfenced before it asked for that")
		}
		if err := m.Unfence(t.Context()); err != nil {
			t.Error(err)
		}
		began := time.Now()
		m.ControlledShutdown(t.Context())
		if took := time.Since(began); took >= ShutdownTimeout {
			t.Errorf("the controller let it stop, and it waited %v", took)
		}
	})
}

func TestLeaveEndsWithoutControllers(t *testing.T) {
	t.Parallel()
	for name, gone := range map[string]bool{"no answer": false, "controllers gone": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := &controller{heartbeat: obliging}
				b := newBroker()
				b.QuorumLost = func(context.Context) <-chan struct{} {
					closed := make(chan struct{})
					if gone {
						close(closed)
					}
					return closed
				}
				m := New(b.Config)
				m.Start(c, true)
				if err := m.Unfence(t.Context()); err != nil {
					t.Error(err)
				}
				c.mu.Lock()
				c.heartbeat = func(plan.HeartbeatRequest) (plan.HeartbeatReply, error) {
					return plan.HeartbeatReply{}, kerr.RequestTimedOut
				}
				c.mu.Unlock()
				began := time.Now()
				m.ControlledShutdown(t.Context())
				if took := time.Since(began); (gone && took > 0) || (!gone && took != ShutdownTimeout) {
					t.Errorf("it waited %v", took)
				}
			})
		})
	}
}

// TestUnknownEpoch: a broker that the controller does not know registers again
// without the losses of its start; one whose id another process took over stops.
func TestUnknownEpoch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		known, epochs := false, []int64(nil)
		c := &controller{
			heartbeat: func(b plan.HeartbeatRequest) (plan.HeartbeatReply, error) {
				if !known {
					return plan.HeartbeatReply{}, kerr.StaleBrokerEpoch
				}
				return obliging(b)
			},
			register: func(r plan.Registration) (int64, error) {
				known = true
				if r.Losses != nil {
					t.Errorf("it told of losses %v", r.Losses)
				}
				return 20, nil
			},
		}
		b := newBroker()
		b.Registered = func(epoch int64) { epochs = append(epochs, epoch) }
		m := New(b.Config)
		m.Start(c, true)
		if err := m.Unfence(t.Context()); err != nil || fmt.Sprint(epochs) != "[20]" {
			t.Errorf("registered under %v: %v", epochs, err)
		}
		img, _, err := meta.Empty().With([]meta.Record{meta.BrokerRecord{Broker: meta.Broker{ID: 1, Epoch: 30, Incarnation: meta.UUID{2}}}})
		if err != nil {
			t.Fatal(err)
		}
		b.image.Store(img)
		c.mu.Lock()
		known = false
		c.mu.Unlock()
		<-b.failed
		if !strings.Contains(b.err.Error(), "two nodes must not share a node.id") {
			t.Error(b.err)
		}
		m.Close()
	})
}

func TestDirectoryReports(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &controller{heartbeat: obliging}
		b := newBroker()
		b.Misplaced = func(*meta.Image) []plan.DirAssignment { return []plan.DirAssignment{{Partition: 5}} }
		b.Offline = func() []meta.UUID { return []meta.UUID{{9}} }
		m := New(b.Config)
		defer m.Close()
		m.Start(c, true)
		told := func() int {
			synctest.Wait()
			c.mu.Lock()
			defer c.mu.Unlock()
			return len(c.assigned)
		}
		if got := told(); got != 1 || m.ComparedDirs() != b.image.Load() {
			t.Errorf("told of %d replicas", got)
		}
		time.Sleep(10 * time.Second)
		if got := told(); got != 1 {
			t.Errorf("told %d times, and nothing has moved", got)
		}
		m.ReplicaMoved()
		time.Sleep(3 * time.Second)
		if got := told(); got != 2 {
			t.Errorf("told %d times after a move", got)
		}
		// No controller can be told that a directory failed.
		c.mu.Lock()
		c.heartbeat = func(plan.HeartbeatRequest) (plan.HeartbeatReply, error) {
			return plan.HeartbeatReply{}, kerr.RequestTimedOut
		}
		c.mu.Unlock()
		began := time.Now()
		<-b.failed
		if took := time.Since(began); took < 30*time.Second || took > 33*time.Second {
			t.Errorf("the node stopped after %v: %v", took, b.err)
		}
	})
}

func TestHeartbeatsFitTheSessionOfTheController(t *testing.T) {
	t.Parallel()
	// The broker's own interval is 2 s, and its own session 9 s.
	for session, want := range map[time.Duration]int{0: 4, time.Minute: 4, 3 * time.Second: 7, time.Nanosecond: 121} {
		synctest.Test(t, func(t *testing.T) {
			c := &controller{heartbeat: obliging, session: session}
			m := New(newBroker().Config)
			m.Start(c, true)
			time.Sleep(6*time.Second + time.Millisecond)
			m.HeartbeatNow()
			synctest.Wait()
			m.Close()
			if got := c.heartbeats - 1; got != want {
				t.Errorf("with a session of %v there are %d heartbeats in 6 s beside the one on request, want %d", session, got, want)
			}
		})
	}
}
