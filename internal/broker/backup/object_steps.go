// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"

	"gregor/internal/base/wait"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/tier"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/wire/peer"
)

// tendObjects carries out the steps Supply, CopyAnew and Prune at a leader.
func (s *Service) tendObjects(ctx context.Context, call *plan.Call, t plan.Task, _ *replica.Partition) (_ plan.Result, err error) {
	id := meta.PartitionID(t.Key)
	switch call.Step {
	case plan.Supply:
		if t.OwnStore != (s.cfg.OwnStore != nil) { // The driver copies by itself while the setting is rolled out.
			return plan.Result{}, errors.New("gregor.backup.url is not set on all brokers")
		}
		err = s.supply(ctx, t.Key, t.Object, func() error { return s.cfg.Tier.Rebuild(ctx, id, t.Epoch, t.Object) })
	case plan.CopyAnew:
		err = s.cfg.Tier.CopyAnew(ctx, id, t.Epoch, t.Point, t.Object)
	default:
		err = s.cfg.Tier.Prune(ctx, id, t.Epoch, t.Unneeded)
	}
	return plan.Result{Stuck: tier.IsDamage(err)}, err
}

// supply writes an object to the backup store. rebuild writes it to the store of the uploads. If there is no sound source, the
// error is one of tier.IsDamage.
func (s *Service) supply(ctx context.Context, k plan.Key, o tierplan.Object, rebuild func() error) error {
	release, err := s.writing.acquire(ctx, o.Name)
	if err != nil {
		return err
	}
	defer release()

	if s.cfg.OwnStore == nil {
		return rebuild()
	}
	if err := s.cfg.Tier.CopyTo(ctx, s.cfg.OwnStore, s.dirOf(k), o); !tier.IsDamage(err) {
		return err
	}

	if err := rebuild(); err != nil {
		return err
	}
	return s.cfg.Tier.CopyTo(ctx, s.cfg.OwnStore, s.dirOf(k), o)
}

func (s *Service) dirOf(k plan.Key) tierplan.Dir {
	return tierplan.Dir{Cluster: s.cfg.Image().ClusterID(), Topic: k.Topic, Partition: k.Index}
}

// objectLocks keeps a point and a scrub from writing the same object at once, which fails in a directory.
type objectLocks struct {
	mu   sync.Mutex
	held map[meta.ObjectName]chan struct{} // closed on release
}

func (l *objectLocks) acquire(ctx context.Context, name meta.ObjectName) (release func(), _ error) {
	for {
		l.mu.Lock()
		released, taken := l.held[name]
		if !taken {
			l.held[name] = make(chan struct{})
		}
		l.mu.Unlock()
		if !taken {
			return func() { l.release(name) }, nil
		}

		select {
		case <-released:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (l *objectLocks) release(name meta.ObjectName) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.held[name])
	delete(l.held, name)
}

// leaderCaller sends one task at a time. It has connections of its own, on which no other call waits behind its long ones.
type leaderCaller struct {
	*Service
	peers *peer.Pool // nil until it is needed
}

func (c *leaderCaller) close() {
	if c.peers != nil {
		c.peers.Close()
	}
}

var errNoLeader = errors.New("the partition is deleted, or has no leader")

// ask sends a task to the present leader of its partition until it has a result.
func (c *leaderCaller) ask(ctx context.Context, step plan.Step, t plan.Task) error {
	id := rand.Int64()
	for {
		topic := c.cfg.Image().TopicByID(t.Topic)
		if topic == nil || topic.Partition(t.Index) == nil || topic.Partition(t.Index).Leader == meta.NoLeader {
			return errNoLeader
		}
		if c.peers == nil {
			c.peers = c.cfg.NewPeers()
		}

		state := topic.Partition(t.Index)
		t.Epoch = state.LeaderEpoch
		var result plan.Result
		calls := plan.Calls{state.Leader: {Step: step, ID: id, Tasks: []plan.Task{t}}}
		c.send(ctx, c.peers, calls, func(_ plan.Task, r plan.Result) { result = r })
		switch {
		case result.Done():
			return nil
		case result.Stuck:
			return tierplan.ErrNotRebuilt
		case !result.Again:
			return errors.New(result.Err)
		}

		if err := wait.Sleep(ctx, retryDelay); err != nil {
			return err
		}
	}
}

// withCallers calls do for 0 to n-1, width at a time, until one returns false. It returns the number of calls.
func (s *Service) withCallers(n, width int, do func(c *leaderCaller, i int) bool) (begun int) {
	var mu sync.Mutex
	next := func(goOn bool) (int, bool) {
		mu.Lock()
		defer mu.Unlock()
		if !goOn || begun == n {
			n = begun
			return 0, false
		}
		begun++
		return begun - 1, true
	}

	var workers sync.WaitGroup
	for range min(n, width) {
		workers.Go(func() {
			c := &leaderCaller{Service: s}
			defer c.close()
			for i, ok := next(true); ok; {
				i, ok = next(do(c, i))
			}
		})
	}
	workers.Wait()
	return begun
}
