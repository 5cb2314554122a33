// SPDX-License-Identifier: Apache-2.0

package run

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/streams/internal/member"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/query"
	"gregor/streams/internal/store"
)

// queryTimeout is how long a query waits for a task that moves or restores.
const queryTimeout = 10 * time.Second

// Partitions returns the number of partitions that the keys of a store follow, and that of its tasks.
func (in *Instance) Partitions(spec *plan.Store) (keys, tasks int32) {
	if spec.Global {
		return 1, 1
	}
	s := in.current.Load()
	topic, sub := s.program.SourceOf(spec)
	tasks = sub.Tasks(s.counts)
	if topic.Pattern != nil {
		return tasks, tasks
	}
	return s.counts[topic.Name], tasks
}

// Read answers a query from whichever instance can. It does not try again once it has visited an entry.
func (in *Instance) Read(ctx context.Context, spec *plan.Store, q query.Request, yield func(store.Entry) bool) error {
	q.Store = spec.Name
	begun := false
	visit := func(e store.Entry) bool {
		begun = true
		return yield(e)
	}
	final := func(err error) bool { return begun || !errors.Is(err, query.ErrUnavailable) }
	for start := time.Now(); ; {
		err := in.local.Read(q, visit)
		if final(err) {
			return err
		}
		err = fmt.Errorf("%w: its task is restoring or moving, or runs in an instance without Config.Listen", err)
		s := in.current.Load()
		for _, endpoint := range s.endpoints(spec, q) {
			if err = in.remote.Read(ctx, endpoint, q, visit); final(err) {
				return err
			}
		}
		s.heartbeat.send() // The heartbeat brings new routes.
		if cause := in.pause(ctx); cause != nil || time.Since(start) > queryTimeout {
			return errors.Join(cause, fmt.Errorf("store %q, partition %d: %w", q.Store, q.Partition, err))
		}
	}
}

// endpoints returns the other instances that may answer q, the active one first.
func (s *session) endpoints(spec *plan.Store, q query.Request) (all []string) {
	_, sub := s.program.SourceOf(spec)
	if sub == nil || s.stopping.Err() != nil {
		return nil
	}
	for _, route := range s.currentView().Routes {
		switch role := route.Tasks[member.Task{Subtopology: sub.ID, Partition: q.Partition}]; {
		case route.Endpoint == s.config.Advertise:
		case role == member.Active:
			all = append([]string{route.Endpoint}, all...)
		case role != "" && q.Stale > 0:
			all = append(all, route.Endpoint)
		}
	}
	return all
}
