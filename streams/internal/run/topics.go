// SPDX-License-Identifier: Apache-2.0

package run

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/streams/internal/kafka"
	"gregor/streams/internal/member"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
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
		for _, s := range sub.Logged() {
			names = append(names, s.Changelog)
		}
	}
	return names
}

// checkTopics returns the program with its patterns resolved, and the partition counts of its inputs.
func (in *Instance) checkTopics(ctx context.Context) (*task.Program, map[string]int32, error) {
	for again := false; ; again = true {
		program, counts, misfit, err := in.lookAtTopics(ctx)
		if err != nil {
			return nil, nil, err
		}
		if misfit == nil || again || kafka.Sleep(ctx, metadataDelay) != nil {
			return program, counts, misfit
		}
	}
}

// lookAtTopics returns misfit if the topics do not suit the program, and err if the brokers fail.
func (in *Instance) lookAtTopics(ctx context.Context) (program *task.Program, counts map[string]int32, misfit, err error) {
	program = in.program
	if program.HasPatterns() {
		names, err := in.client.Names(ctx)
		if err != nil {
			return nil, nil, nil, err
		}
		program, misfit = program.Resolve(names)
		if misfit != nil {
			return nil, nil, misfit, nil
		}
	}
	existing, err := in.client.Counts(ctx, false, inputs(program.Plan)...)
	if err != nil {
		return nil, nil, nil, err
	}
	counts, misfit = program.Partitions(existing)
	return program, counts, misfit, nil
}

// checkSettings examines what the program has chosen for its internal topics. The coordinator of a
// streams group would only keep trying to create a topic, and nobody changes one that exists.
func (s *session) checkSettings(ctx context.Context) error {
	p := s.program.Plan
	chosen := map[string]map[string]string{}
	for _, sub := range p.Subtopologies {
		for _, st := range sub.Logged() {
			chosen[st.Changelog] = st.Settings
		}
	}
	for _, t := range member.InternalTopics(p) {
		if len(chosen[t.Topic])+len(p.Defaults.Settings) == 0 && p.Defaults.Replicas == 0 {
			continue
		}
		actual := s.client.Settings(ctx, t.Topic)
		for _, want := range t.Configs {
			isChosen := chosen[t.Topic][want.Key] != "" || p.Defaults.Settings[want.Key] != ""
			if value, known := actual[want.Key]; known && isChosen && value != want.Value {
				s.config.Log.Warn("an internal topic exists with another setting than the program's; to apply that, alter the topic",
					"topic", t.Topic, "setting", want.Key, "value", value, "wanted", want.Value)
			}
		}
		if len(actual) > 0 {
			continue
		}
		t.NumPartitions = s.counts[t.Topic]
		if err := s.client.Create(ctx, t, true); err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
			return err
		}
	}
	return nil
}

// confirmCounts is called before the first task runs. A coordinator may have created repartition topics
// with other counts than were expected, because it takes the subtopologies in another order.
func (s *session) confirmCounts(ctx context.Context) error {
	var existing map[string]int32
	names := inputs(s.program.Plan)
	err := s.cluster.Retry(ctx, "find the internal topics", func(ctx context.Context) (err error) {
		existing, err = s.client.Counts(ctx, false, names...)
		if i := slices.IndexFunc(names, func(name string) bool { return existing[name] == 0 }); err == nil && i >= 0 {
			return fmt.Errorf("topic %q: %w", names[i], kerr.UnknownTopicOrPartition)
		}
		return err
	})
	if err != nil {
		return err
	}
	if !maps.Equal(existing, s.counts) {
		return errRepartitioned
	}
	return nil
}

func (in *Instance) checkSinks(ctx context.Context) error {
	sinks := []*plan.Topic{{Name: in.config.DeadLetter, Site: "Config.DeadLetter"}, {Name: in.config.LateTopic, Site: "Config.LateTopic"}}
	for _, sub := range in.program.Subtopologies {
		if late := in.config.LateTopic; late != "" && sub.Reads(late) {
			return fmt.Errorf("invalid Config: the application reads its LateTopic %q, so late records could circle for ever", late)
		}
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
			err = s.client.Create(ctx, t, false)
		}
	}
	return err
}

var (
	errRepartitioned = kafka.RollbackError{Err: errors.New("the topics or their numbers of partitions have changed")}
	errMoreInput     = errors.New("there are new topics or partitions to read")
)

// maintain saves and cleans up state.
func (s *session) maintain(ctx context.Context) error {
	for kafka.Sleep(ctx, maintainEvery) == nil {
		if err := errors.Join(s.db.Sweep(time.Now().Add(-keepUnused)), s.db.Flush()); err != nil {
			return err
		}
		s.purge(ctx)
		s.expireChangelogs(ctx)
		if len(s.currentView().Tasks) > 0 {
			s.protectChangelogs(ctx)
		}
	}
	return nil
}

// watchTopics ends the session when its topics change: after a commit, unless one of them is gone.
func (s *session) watchTopics(ctx context.Context) error {
	for kafka.Sleep(ctx, min(maintainEvery, s.client.MetadataMaxAge())) == nil {
		_, counts, err := s.checkTopics(ctx)
		if err != nil {
			return err
		}
		for topic, n := range s.counts {
			if counts[topic] < n {
				return errRepartitioned
			}
		}
		if !maps.Equal(counts, s.counts) {
			s.stop(errMoreInput)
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
