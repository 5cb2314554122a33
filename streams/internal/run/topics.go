// SPDX-License-Identifier: Apache-2.0

package run

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"gregor/streams/internal/kafka"
	"gregor/streams/internal/member"
	"gregor/streams/internal/plan"
)

const (
	metadataDelay = 500 * time.Millisecond // until all brokers know a new topic
	maintainEvery = 30 * time.Second       // Java's repartition.purge.interval.ms
	keepUnused    = 10 * time.Minute       // Java's state.cleanup.delay.ms
)

// inputs returns the topics that a plan reads.
func inputs(p *plan.Plan) (names []string) {
	for _, s := range p.Globals {
		names = append(names, s.Changelog)
	}
	for _, sub := range p.Subtopologies {
		for _, t := range sub.Sources {
			names = append(names, t.Name)
		}
		for _, s := range sub.Stores {
			names = append(names, s.Changelog)
		}
	}
	return names
}

// checkTopics returns the partition counts of the inputs.
func (in *Instance) checkTopics(ctx context.Context) (map[string]int32, error) {
	for again := false; ; again = true {
		existing, err := in.client.Counts(ctx, false, inputs(in.program.Plan)...)
		if err != nil {
			return nil, err
		}
		if counts, err := in.program.Partitions(existing); err == nil || again || kafka.Sleep(ctx, metadataDelay) != nil {
			return counts, err
		}
	}
}

func (in *Instance) checkSinks(ctx context.Context) error {
	sinks := []*plan.Topic{{Name: in.config.DeadLetter, Site: "Config.DeadLetter"}}
	for _, sub := range in.program.Subtopologies {
		sinks = append(sinks, sub.Sinks...)
	}
	for _, t := range sinks {
		if t.Name == "" || t.Repartition {
			continue
		}
		if _, err := in.client.Sink(ctx, t.Name); err != nil {
			return fmt.Errorf("%s: %w", t.Site, err)
		}
	}
	return nil
}

// createTopics does for a classic group what the coordinator does for a streams group.
func (s *session) createTopics(ctx context.Context) error {
	existing, err := s.client.Counts(ctx, false, inputs(s.program.Plan)...)
	for _, t := range member.InternalTopics(s.program.Plan) {
		t.NumPartitions = s.counts[t.Topic]
		if err == nil && existing[t.Topic] == 0 {
			err = s.client.Create(ctx, t)
		}
	}
	return err
}

var errRepartitioned = kafka.RollbackError{Err: errors.New("the number of partitions of a source has changed")}

// maintain saves and cleans up state, and watches the partition counts.
func (s *session) maintain(ctx context.Context) error {
	for kafka.Sleep(ctx, maintainEvery) == nil {
		if err := errors.Join(s.db.Sweep(time.Now().Add(-keepUnused)), s.db.Flush()); err != nil {
			return err
		}
		s.purge(ctx)
		if counts, err := s.checkTopics(ctx); err != nil {
			return err
		} else if !maps.Equal(counts, s.counts) {
			return errRepartitioned
		}
	}
	return nil
}

// purge deletes the records of repartition topics that are processed and committed.
func (s *session) purge(ctx context.Context) {
	s.mu.Lock()
	consumed := s.consumed
	s.consumed = map[kafka.Partition]int64{}
	s.mu.Unlock()
	if len(consumed) == 0 {
		return
	}
	if err := s.client.Purge(ctx, consumed); err != nil && ctx.Err() == nil {
		s.config.Log.Warn("cannot delete processed records from repartition topics", "error", err)
	}
}
