// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"log"
	"strings"
	"time"

	"gregor/bench/kafka/report"
)

// session runs rows on clusters of one size. A cluster starts when a row first needs it, and runs until the session ends,
// unless it is on a row's own file system. Only one side has load at any time.
type session struct {
	options
	nodes    int
	scratch  string
	clients  clients
	clusters map[string]*cluster
	warmed   map[string]bool
	topics   int // It counts the topics, so that each has its own name.
}

func runPlan(ctx context.Context, o options, p plan, dir string, clients clients, record func(report.Row) error) error {
	s := &session{options: o, nodes: p.nodes, scratch: dir, clients: clients, clusters: map[string]*cluster{}, warmed: map[string]bool{}}
	defer func() {
		for _, c := range s.clusters {
			c.stop()
		}
		clients.appends.stop() // It is connected to this session's bookies.
	}()
	for _, r := range p.rows {
		result, err := s.runRow(ctx, r)
		if ctx.Err() != nil {
			return fmt.Errorf("interrupted in row %s: %w", r.name, context.Cause(ctx))
		}
		if err != nil {
			return fmt.Errorf("row %s: %w", r.name, err)
		}
		if err := record(result); err != nil {
			return err
		}
	}
	return nil
}

// runRow returns an error only if the session cannot go on. The failure of a side's load is part of the result.
func (s *session) runRow(ctx context.Context, r row) (report.Row, error) {
	result := report.Row{Name: r.name, Title: r.title, Description: r.description, Kind: r.kind, Nodes: s.nodes}
	sides := sidesOf(r, s.nodes, s.sides)
	if len(sides) == 0 {
		result.Skipped = "none of its sides was chosen"
		return result, nil
	}
	disk, unavailable := mountFor(r.setting, s.scratch)
	if unavailable != nil {
		result.Skipped = fmt.Sprintf("the machine does not allow it (%v)", unavailable)
		return result, nil //nolint:nilerr // The result has the error.
	}
	defer s.release(disk)

	var trials []*trial
	for _, side := range sides {
		t, err := s.prepare(ctx, r, side, disk)
		if err != nil {
			return result, fmt.Errorf("%s: %w", side.name, err)
		}
		trials = append(trials, t)
	}
	for _, t := range trials {
		t.attempt(ctx, t.warmUp)
	}
	for round := range s.rounds {
		for _, i := range turns(len(trials), round) {
			trials[i].attempt(ctx, trials[i].round)
		}
	}
	for _, t := range trials {
		if t.side.system == gregor && r.setting != newNode && (s.pprof || s.perf) {
			t.attempt(ctx, t.profile)
		}
		result.Sides = append(result.Sides, t.result)
	}
	result.Comparisons = comparisons(sides)
	return result, deleteTopics(ctx, trials...)
}

// release stops the clusters on a row's own file system, and unmounts it.
func (s *session) release(disk *mount) {
	if disk == nil {
		return
	}
	for name, c := range s.clusters {
		if strings.HasPrefix(c.dir, disk.dir) {
			c.stop()
			delete(s.clusters, name)
		}
	}
	disk.remove()
}

// prepare returns the trial of a side whose servers are running and warm.
func (s *session) prepare(ctx context.Context, r row, side side, disk *mount) (*trial, error) {
	if r.setting == newNode {
		return s.newTrial(r, side), nil
	}
	if r.setting != onLimitedDisk && side.plain == "" {
		disk = nil
	}
	if err := s.ensureCluster(ctx, side, disk); err != nil {
		return nil, err
	}
	if err := s.warmJVMs(ctx, r, side); err != nil {
		return nil, fmt.Errorf("warm-up: %w", err)
	}
	t := s.newTrial(r, side)
	t.disk = disk
	return t, nil
}

func (s *session) ensureCluster(ctx context.Context, side side, disk *mount) error {
	if c := s.clusters[side.cluster]; c != nil {
		return c.alive()
	}
	log.Printf("starting %s@%d", side.cluster, s.nodes)
	parent := s.scratch
	if disk != nil {
		parent = disk.dir
	}
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	c, err := s.newCluster(ctx, side, parent)
	if err != nil {
		return err
	}
	s.clusters[side.cluster] = c
	if err := c.start(ctx); err != nil {
		return err
	}
	if disk != nil {
		if err := disk.admit(c.pids()); err != nil {
			return err
		}
	}
	return c.await(ctx)
}

// warmJVMs has the code of the client and of a cluster compiled, before the first row in which they meet.
func (s *session) warmJVMs(ctx context.Context, r row, side side) error {
	names, total := warmUpFor(r, side, s.nodes, s.warm)
	key := fmt.Sprint(side.cluster, names)
	if total <= 0 || s.warmed[key] {
		return nil
	}
	s.warmed[key] = true
	log.Printf("warming %s@%d for %v", side.cluster, s.nodes, total)
	side.flush = false
	for _, name := range names {
		t := s.newTrial(rowNamed(name), side)
		if err := t.keepBusy(ctx, total/time.Duration(len(names))); err != nil {
			return err
		}
		if err := deleteTopics(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// warmUpFor returns the rows that warm the JVMs, and their total time. Load on Gregor serves only the client's JVM.
func warmUpFor(r row, side side, nodes int, warm time.Duration) ([]string, time.Duration) {
	if nodes > 1 {
		warm *= 2
	}
	switch {
	case r.setting == besideBookKeeper && side.system == bookKeeper:
		return []string{"appends-8", "appends-64"}, warm / 2
	case r.setting == besideBookKeeper:
		return []string{"appends-8"}, warm / 6
	case r.setting != usual || side.system == floor:
		return nil, 0
	case side.system == kafka:
		return []string{"highest", "round-trip", "tls", "tail"}, warm
	default:
		return []string{"tls", "tail"}, warm / 6
	}
}

// deleteTopics asks all clusters before it waits for any.
func deleteTopics(ctx context.Context, trials ...*trial) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	var deleted []topic
	for _, t := range trials {
		if t.topic.name == "" || t.cluster.alive() != nil {
			continue
		}
		if err := t.topic.requestDeletion(ctx); err != nil {
			return err
		}
		deleted = append(deleted, t.topic)
		t.topic = topic{}
	}
	for _, t := range deleted {
		if err := t.awaitRemoval(ctx); err != nil {
			return err
		}
	}
	return nil
}
