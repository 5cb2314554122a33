// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
)

// sourceTimeout bounds one request to a source.
const sourceTimeout = 15 * time.Second

// fetcher copies the partitions of one link that this broker leads. Its goroutine finds the source's leaders for idle
// copiers, and hands them to a worker for each leader, so that a leader that hangs delays no other.
type fetcher struct {
	s       *Service
	link    string
	cluster string
	source  Source
	copied  atomic.Int64 // bytes
	wake    chan struct{}
	workers map[int32]*worker // It belongs to the fetcher's goroutine.
	working sync.WaitGroup

	mu      sync.Mutex // guards the rest; a copier's lock may be taken under it
	copiers map[*replica.Partition]*copier
	idle    map[*copier]bool
}

func newFetcher(s *Service, link *meta.Link, source Source) *fetcher {
	return &fetcher{
		s: s, link: link.Name, cluster: link.Cluster, source: source, wake: make(chan struct{}, 1), workers: map[int32]*worker{},
		copiers: map[*replica.Partition]*copier{}, idle: map[*copier]bool{},
	}
}

func (f *fetcher) run(ctx context.Context) {
	repeat(ctx, f.wake, func() time.Duration { return f.locate(ctx) })
	f.working.Wait()
}

// reconcile makes a copier for each partition that this broker leads, and ends the others.
func (f *fetcher) reconcile(img *meta.Image, link *meta.Link) {
	f.mu.Lock()
	defer f.mu.Unlock()
	old := f.copiers
	f.copiers = make(map[*replica.Partition]*copier, len(old))
	for x := range img.Imports() {
		if x.Link != link.Name || !x.Copies() {
			continue
		}
		for index, state := range img.TopicByID(x.Topic).Partitions() {
			p := f.s.cfg.Table.ByID(x.Topic, index)
			if p == nil || state.Leader != f.s.cfg.NodeID {
				continue
			}
			if epoch, leads := p.LeaderEpoch(); !leads || epoch != state.LeaderEpoch {
				continue
			}
			c := old[p]
			if c == nil || c.epoch != state.LeaderEpoch {
				c = &copier{partition: p, epoch: state.LeaderEpoch, source: plan.SourceTopicID(img, x)}
				f.idle[c] = true
			}
			c.halted.Store(link.Paused || x.Paused || x.Stopped != "")
			f.copiers[p] = c
		}
	}
	for p, c := range old {
		if f.copiers[p] != c {
			c.ended.Store(true)
		}
	}
	if len(f.idle) > 0 {
		wait.Wake(f.wake)
	}
}

func (f *fetcher) copierOf(p *replica.Partition) *copier {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.copiers[p]
}

// release takes a copier back; problem is "" if nothing is wrong.
func (f *fetcher) release(c *copier, problem string) {
	c.fail(problem)
	f.mu.Lock()
	f.idle[c] = true
	f.mu.Unlock()
	wait.Wake(f.wake)
}

// takeDue returns the idle copiers whose next attempt is due, and the time until that of another.
func (f *fetcher) takeDue() (due []*copier, pause time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	pause = untilWoken
	for c := range f.idle {
		// Attempts that are nearly due are made with the others, so that many partitions share few requests.
		switch in := c.retryIn(); {
		case c.ended.Load():
			delete(f.idle, c)
		case c.halted.Load():
		case in <= retryBackoff.First/2:
			delete(f.idle, c)
			due = append(due, c)
		case pause == untilWoken || in < pause:
			pause = in
		}
	}
	return due, pause
}

func (f *fetcher) locate(ctx context.Context) time.Duration {
	due, pause := f.takeDue()
	if len(due) == 0 {
		return pause
	}
	var names []string
	seen := map[string]bool{}
	for _, c := range due {
		if name := c.partition.Topic(); !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	cluster, err := describe(ctx, f.source, f.cluster, names)
	img := f.s.cfg.Image()
	byLeader := map[int32][]*copier{}
	for _, c := range due {
		if err != nil {
			f.release(c, fmt.Sprintf("Broker %d cannot use the source. %v", f.s.cfg.NodeID, err))
			continue
		}
		if problem := findLeader(img, c, cluster.Topics[c.partition.Topic()]); problem != "" {
			f.release(c, problem)
			continue
		}
		byLeader[c.leader.Broker] = append(byLeader[c.leader.Broker], c)
	}
	for broker, copiers := range byLeader {
		f.worker(ctx, broker).add(copiers)
	}
	return 0
}

// describe asks the source, and checks that it is still the same cluster.
func describe(ctx context.Context, source Source, id string, topics []string) (*plan.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	id = plan.SourceID(id)
	cluster, err := source.Describe(ctx, topics)
	if err == nil && cluster.ID != id {
		return nil, fmt.Errorf("the source's address now leads to cluster %s, and the link was made for %s. Correct bootstrap.servers, or make a new link",
			cluster.ID, id)
	}
	return cluster, err
}

// findLeader sets the copier's leader, or returns why it has none.
func findLeader(img *meta.Image, c *copier, t *plan.SourceTopic) (problem string) {
	switch {
	case t != nil && t.Err != nil:
		return t.Err.Error()
	case t == nil || t.ID != c.source:
		return plan.Gone(t) // The rounds stop the mirror.
	case int(c.partition.Index()) >= len(t.Leaders):
		return "The source does not have this partition."
	}
	c.leader = t.Leaders[c.partition.Index()]
	own := c.own(img)
	c.with(func(cursor *plan.Cursor) { problem = cursor.Accepts(&own, c.leader) })
	return problem
}

func (f *fetcher) worker(ctx context.Context, broker int32) *worker {
	w := f.workers[broker]
	if w == nil {
		w = &worker{
			f: f, broker: broker, session: f.source.Session(broker), wake: make(chan struct{}, 1),
			active: map[sourceKey]*copier{}, starting: map[*copier]bool{},
		}
		f.workers[broker] = w
		f.working.Go(func() { repeat(ctx, w.wake, func() time.Duration { return w.step(ctx) }) })
	}
	return w
}
