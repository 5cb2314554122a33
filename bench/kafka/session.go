// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"slices"
	"strings"
	"time"

	"gregor/bench/kafka/report"
	"gregor/bench/kafka/volume"
)

// session runs rows on clusters of one layout. A cluster starts when a row first needs it, and runs until the session ends,
// unless it is on a row's own file system. Only one side has load at any time.
type session struct {
	options
	plan
	scratch      string
	clients      clients
	clusters     map[string]*cluster
	volumes      map[string]volumes // It has them by disk, from the start to the end of the session.
	refused      map[string]error   // It says why a disk has no volumes.
	clientIsWarm bool               // A side has warmed the client's JVM, or Kafka will.
	topics       int                // It counts the topics, so that each has its own name.
}

func runPlan(ctx context.Context, o options, p plan, dir string, clients clients, record func(report.Row) error) error {
	if err := writePayloads(dir); err != nil {
		return err
	}

	s := &session{
		options: o, plan: p, scratch: dir, clients: clients,
		clusters: map[string]*cluster{}, volumes: map[string]volumes{}, refused: map[string]error{},
		clientIsWarm: slices.ContainsFunc(o.sides, func(s side) bool { return s.system == kafka }),
	}
	defer func() {
		for _, c := range s.clusters {
			c.stop()
		}
		clients.appends.stop() // It is connected to this session's bookies.
		for _, v := range s.volumes {
			v.detach()
		}
	}()
	for _, disk := range diskNames() {
		if disk != localDisk && slices.ContainsFunc(p.rows, func(r row) bool { return r.disk == disk }) {
			s.refused[disk] = s.attach(disk)
		}
	}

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

// attach gives each node a volume, and a second one if a side keeps its journal apart.
func (s *session) attach(disk string) (err error) {
	s.volumes[disk], err = attachVolumes(disk, s.nodes, s.scratch)
	if err == nil && slices.ContainsFunc(s.sides, func(of side) bool { return of.journalVolume }) {
		s.volumes[journalsOf(disk)], err = attachVolumes(disk, s.nodes, s.scratch)
	}
	return err
}

// disks returns the local disk and those that have volumes.
func (s *session) disks() []string {
	return slices.DeleteFunc(diskNames(), func(disk string) bool { return disk != localDisk && len(s.volumes[disk]) == 0 })
}

// folderOn returns a folder for other programs' files on the first node's disk.
func (s *session) folderOn(disk string) string {
	if disk == localDisk {
		return s.scratch
	}
	return s.volumes[disk][0].Dir
}

func (s *session) newTopicName() string {
	s.topics++
	return fmt.Sprintf("bench%d", s.topics)
}

// runRow returns an error only if the session cannot go on. The failure of a side's load is part of the result.
func (s *session) runRow(ctx context.Context, r row) (report.Row, error) {
	result := report.Row{
		Name: r.name, Title: r.title, Description: r.description, Kind: r.kind,
		Nodes: s.nodes, Zones: s.zones, Volume: s.setup(r.disk).Volume,
	}
	sides := sidesOf(r, s.nodes, s.sidesChosenFor(r))
	if len(sides) == 0 {
		result.Skipped = "none of its sides was chosen"
		return result, nil
	}
	disk, unavailable := mountFor(r.setting, s.scratch)
	if refused := s.refused[r.disk]; refused != nil {
		unavailable = refused
	}
	if unavailable != nil {
		result.Skipped = fmt.Sprintf("the machine does not allow it (%v)", unavailable)
		return result, nil //nolint:nilerr // The result has the error.
	}
	defer s.release(disk)
	if err := s.volumes[r.disk].setReadAhead(cmp.Or(r.readAheadKiB, volume.DefaultReadAheadKiB)); err != nil {
		return result, err
	}

	s.stopUnusedGregors(sides)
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
	for round := range r.rounds(s.rounds) {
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

// stopUnusedGregors leaves the cores to the sides of a row, because each idle node takes about 2 % of one.
// Gregor needs no warm-up, so a later row loses nothing by starting it again.
func (s *session) stopUnusedGregors(sides []side) {
	for name, c := range s.clusters {
		if c.system == gregor && !slices.ContainsFunc(sides, func(of side) bool { return of.cluster == name }) {
			c.stop()
			delete(s.clusters, name)
		}
	}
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
	if side.plain == "" {
		disk = nil
	}
	if err := s.ensureCluster(ctx, side, disk); err != nil {
		return nil, err
	}
	if err := s.warmJVMs(ctx, r, side); err != nil {
		return nil, fmt.Errorf("warm-up: %w", err)
	}
	return s.newTrial(r, side), nil
}

func (s *session) ensureCluster(ctx context.Context, side side, disk *mount) error {
	if c := s.clusters[side.cluster]; c != nil {
		return c.alive()
	}
	log.Printf("starting %s@%v", side.cluster, s.layout)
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
	return c.await(ctx)
}

// warmJVMs has the code of the client and of a cluster compiled, before the first row in which they meet.
func (s *session) warmJVMs(ctx context.Context, r row, side side) error {
	names, total := warmUpFor(r, side, s.nodes, s.warm)
	warmed, key := s.clusters[side.cluster].warmed, fmt.Sprint(names)
	if total <= 0 || warmed[key] {
		return nil
	}
	warmed[key] = true
	if side.system == gregor && r.setting == usual {
		if s.clientIsWarm {
			total = min(total, 2*time.Second) // That is enough to create its internal topics.
		}
		s.clientIsWarm = true
	}

	log.Printf("warming %s@%v for %v", side.cluster, s.layout, total)
	side.flush = false
	for _, name := range names {
		warming := rowNamed(name)
		warming.disk = localDisk
		if len(side.disks) > 0 {
			warming.disk = side.disks[0]
		}
		t := s.newTrial(warming, side)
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
	case r.kind == report.Day && side.system == kafka:
		return []string{"highest", "day", "day"}, warm
	case r.kind == report.Day || r.setting != usual || side.system == floor:
		return nil, 0
	case side.system == kafka:
		return []string{"highest", "round-trip", "tls", "tail"}, warm
	default:
		return []string{"tls", "tail"}, warm / 6
	}
}

// deleteTopics takes trials of one row. It asks all clusters before it waits for any.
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
	if len(deleted) == 0 {
		return nil
	}
	return trials[0].session.volumes[trials[0].row.disk].trim()
}
