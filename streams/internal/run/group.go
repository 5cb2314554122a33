// SPDX-License-Identifier: Apache-2.0

package run

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
	"uuid"

	"gregor/streams/internal/kafka"
	"gregor/streams/internal/member"
)

const (
	// The names under which these are saved in the state directory.
	memberID  = "member"
	processID = "process"
	outlineID = "topology"

	// Heartbeats are more frequent for a while after a change, because a rebalance takes several.
	minInterval   = 50 * time.Millisecond
	quickInterval = 250 * time.Millisecond
	quickFor      = 10 * time.Second
)

func (s *session) group() kafka.Group {
	p := s.program.Plan
	if s.cluster.StreamsGroups {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.view.ID = uuid.New().String()
		m := member.Streams{View: s.view, Plan: p, Process: s.process, Instance: s.config.InstanceID, Endpoint: s.config.Advertise}
		return s.client.StreamsGroup(m, s.holdings)
	}
	return &kafka.ClassicGroup{
		Client: s.client, Protocol: member.Protocol(s.Instance.program.Plan), Endpoint: s.config.Advertise, Report: s.holdings,
		Process: s.process, Instance: s.config.InstanceID, Tasks: len(s.tasks()),
		OnMemberID: func(id string) { _ = s.db.SetID(memberID, id) }, // A failure ends the instance through Health.
		Assign: func(members []member.Subscription) []member.Assignment {
			return member.Assign(p, s.counts, members, s.config.Standbys)
		},
	}
}

// participate joins the group once the global tables are loaded, and passes assignments to the workers.
func (s *session) participate(ctx context.Context, g kafka.Group, loaded signal) error {
	select {
	case <-loaded:
	case <-ctx.Done():
		return nil
	}
	if len(s.workers) == 0 { // The topology has only global tables.
		return s.assign(member.View{})
	}
	earlier, err := s.prepareToJoin(ctx, g)
	if err != nil {
		return err
	}
	var changed, waiting time.Time
	for begun := false; ; {
		sent := time.Now()
		view, interval, err := g.Heartbeat(ctx)
		if err != nil {
			return s.explainConflict(err, earlier)
		}
		if view.Copied {
			return s.renewIdentity()
		}
		s.renewLease(sent.Add(g.Lease()))
		s.setMerging(!view.Mixed)
		if !begun && len(view.Tasks) > 0 {
			begun = true
			if err := s.begin(ctx, earlier); err != nil {
				return err
			}
		}
		if old := s.currentView(); view.Epoch != old.Epoch || view.Waiting != old.Waiting || !maps.Equal(view.Tasks, old.Tasks) {
			changed = time.Now()
			waiting = time.Now()
		} else if view.Waiting != "" && time.Since(waiting) > quickFor {
			waiting = time.Now()
			s.config.Log.Warn("the group assigns no tasks yet", "reason", view.Waiting)
		}
		if err := s.assign(view); err != nil {
			return err
		}
		if time.Since(changed) < quickFor {
			interval = min(interval, quickInterval)
		}
		if err := kafka.Sleep(ctx, minInterval); err != nil {
			return err
		}
		select {
		case <-time.After(interval - minInterval):
		case <-s.heartbeat:
		case <-ctx.Done():
		}
	}
}

// prepareToJoin removes the member that used the state directory last, whose tasks would otherwise be
// idle until its session times out. It returns the outline of the topology that ran before, or nil.
func (s *session) prepareToJoin(ctx context.Context, g kafka.Group) (*member.Outline, error) {
	s.config.Log.Info("joining the group", "classic", !s.cluster.StreamsGroups, "exactly_once", s.config.ExactlyOnce, "dir", s.config.Dir)
	if old := s.db.ID(memberID); old != "" {
		remove := func(ctx context.Context) error { return g.Remove(ctx, old) }
		if err := s.cluster.Retry(ctx, "reach the group coordinator", remove); err != nil {
			return nil, err
		}
	}
	roster := g.Roster(ctx)
	if slices.Contains(roster.Processes, s.process) {
		return nil, s.renewIdentity()
	}
	earlier := s.earlierOutline(roster)
	if earlier != nil && len(roster.Processes) == 0 {
		if err := s.checkRemovedRepartitions(ctx, *earlier); err != nil {
			return nil, err
		}
	}
	if len(roster.Processes) == 0 {
		s.createHeldChangelogs(ctx)
	}
	if s.cluster.StreamsGroups {
		return earlier, s.db.SetID(memberID, s.currentView().ID)
	}
	return earlier, s.createTopics(ctx)
}

// renewIdentity ends the session, so that the next one has transactional ids that no other instance fences.
func (s *session) renewIdentity() error {
	if err := s.db.SetID(processID, uuid.New().String()); err != nil {
		return err
	}
	return kafka.RollbackError{Err: errors.New("another instance has the same process id, because its state directory is a copy of " +
		"this one or the other way round; this instance takes a new id")}
}

// begin is called before the first tasks of the session are passed to the workers.
func (s *session) begin(ctx context.Context, earlier *member.Outline) error {
	if err := s.confirmCounts(ctx); err != nil {
		return err
	}
	s.protectChangelogs(ctx)
	return s.recordOutline(earlier)
}

func (s *session) assign(view member.View) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.view
	s.view, s.joined = view, view.Waiting == ""
	if maps.Equal(view.Tasks, old.Tasks) {
		return nil
	}
	known := s.tasks()
	for id := range view.Tasks {
		if known[id] == nil {
			return errRepartitioned
		}
	}
	s.config.Log.Info("tasks assigned", "epoch", view.Epoch, "tasks", view.Tasks)
	s.ledger.Assign(view.Tasks)
	for _, w := range s.workers {
		w.reassigned.Store(true)
		w.wake.send()
	}
	return nil
}

func (s *session) currentView() member.View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.view
}

// holdings implements kafka.Report. It includes state on disk that no task uses now.
func (s *session) holdings() (member.Tasks, map[member.Task]member.Progress) {
	progress := map[member.Task]member.Progress{}
	for id, sub := range s.tasks() {
		for _, spec := range sub.Stores {
			if c, err := s.db.Checkpoint(spec, id.Partition); err == nil && c.Offsets != nil {
				progress[id] = member.Progress{Offset: progress[id].Offset + c.Offsets[id.Partition], End: -1}
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, r := range s.reports {
		if id != globalTask && r.progress != nil {
			progress[id] = *r.progress
		}
	}
	return s.ledger.Owned(), progress
}

func (s *session) leave(ctx context.Context, g kafka.Group) {
	s.mu.Lock()
	s.joined = false
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), kafka.LeaveTimeout)
	defer cancel()
	if id := s.db.ID(memberID); id != "" {
		if err := g.Remove(ctx, id); err != nil {
			s.config.Log.Warn("cannot leave the group; the tasks move after the session timeout", "error", err)
			return
		}
	}
	s.purge(ctx)
	s.expireChangelogs(ctx)
}
