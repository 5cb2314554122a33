// SPDX-License-Identifier: Apache-2.0

package run

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/streams/internal/kafka"
	"gregor/streams/internal/member"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

// This file makes changelogs expire by stream time, as plan/retention.go explains. Nothing in it stops an instance,
// because programs run without the permissions that it needs.

// createHeldChangelogs creates the missing changelogs of windows before anybody else does, so that a new application needs
// no permission to alter them. After a failure they are created as usual, and protectChangelogs reports what is wrong.
func (s *session) createHeldChangelogs(ctx context.Context) {
	topics := member.InternalTopics(s.program.Plan)
	for _, sub := range s.program.Subtopologies {
		if s.cluster.StreamsGroups && !sub.HasCertainTasks(s.counts) {
			continue
		}
		for _, st := range sub.Stores {
			if st.ExpiresByStreamTime() {
				s.createHeld(ctx, st, topics[slices.IndexFunc(topics, func(t kmsg.TopicInfo) bool { return t.Topic == st.Changelog })])
			}
		}
	}
}

func (s *session) createHeld(ctx context.Context, st *plan.Store, t kmsg.TopicInfo) {
	_, err := s.client.Setting(ctx, t.Topic, plan.RetentionSetting)
	if !errors.Is(err, kerr.UnknownTopicOrPartition) || s.client.MayPurge(ctx, t.Topic) != nil {
		return
	}

	t.NumPartitions = s.counts[t.Topic]
	for i, c := range t.Configs {
		if c.Key == plan.RetentionSetting {
			t.Configs[i].Value = strconv.FormatInt(int64(plan.Retention(st.ChangelogRetention()).Held()), 10)
		}
	}
	_ = s.client.Create(ctx, t, false)
}

// protectChangelogs adjusts the settings of changelogs, before the first task runs and then regularly.
func (s *session) protectChangelogs(ctx context.Context) {
	for _, sub := range s.program.Subtopologies {
		for _, st := range sub.Stores {
			err := s.protectChangelog(ctx, sub, st)
			if err != nil && ctx.Err() == nil && !s.isUnprotected(st) {
				s.config.Log.Warn("the brokers clean this changelog by the clock, so a restore can lose state whose records are more than a day old; the application needs the permissions DescribeConfigs, AlterConfigs and Delete on the topic",
					"topic", st.Changelog, "error", err)
			}
			s.mu.Lock()
			s.unprotected[st] = err != nil
			s.mu.Unlock()
		}
	}
}

// isUnprotected reports whether the last attempt to protect the changelog of a store has failed.
func (s *session) isUnprotected(st *plan.Store) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unprotected[st]
}

func (s *session) protectChangelog(ctx context.Context, sub *plan.Subtopology, st *plan.Store) error {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()

	switch {
	case st.ExpiresByStreamTime():
		return s.cluster.Retry(ctx, "adjust retention", func(ctx context.Context) error { return s.holdRetention(ctx, st) })
	case st.CompactsByStreamTime():
		return s.cluster.Retry(ctx, "adjust compaction", func(ctx context.Context) error { return s.delayCompaction(ctx, sub, st) })
	}
	return nil
}

func (s *session) holdRetention(ctx context.Context, st *plan.Store) error {
	millis, err := s.client.Setting(ctx, st.Changelog, plan.RetentionSetting)
	if err != nil || !plan.Retention(millis).ByClock() {
		return err
	}

	err = s.client.MayPurge(ctx, st.Changelog)
	if kafka.NeverDeletes(err) {
		return nil
	}
	if err != nil {
		return err
	}

	held := plan.Retention(millis).Held()
	if err := s.client.Alter(ctx, st.Changelog, plan.RetentionSetting, int64(held)); err != nil {
		return err
	}
	s.config.Log.Info("the application now applies the retention of this changelog itself, by stream time",
		"topic", st.Changelog, "old_retention_ms", millis, "new_retention_ms", int64(held))
	return nil
}

func (s *session) delayCompaction(ctx context.Context, sub *plan.Subtopology, st *plan.Store) error {
	current, err := s.client.Setting(ctx, st.Changelog, plan.CompactionLagSetting)
	if err != nil {
		return err
	}
	survey, err := s.takeSurvey(ctx)
	if err != nil {
		return err
	}

	if lag := st.CompactionLag(current, survey.At, survey.Times(sub)); lag != current {
		return s.client.Alter(ctx, st.Changelog, plan.CompactionLagSetting, lag)
	}
	return nil
}

// expireChangelogs deletes the records of expired windows, for the tasks that have committed since the last call.
func (s *session) expireChangelogs(ctx context.Context) {
	s.mu.Lock()
	commits := s.lastCommits
	s.lastCommits = map[member.Task]map[string]task.Position{}
	s.mu.Unlock()

	times := map[*plan.Store]map[int32]int64{}
	for id, committed := range commits {
		for _, st := range s.program.Subtopologies[id.Subtopology].Stores {
			if !st.ExpiresByStreamTime() || s.isUnprotected(st) {
				continue
			}
			if times[st] == nil {
				times[st] = map[int32]int64{}
			}
			// A record from the future must not make the changelog expire sooner than it would by the clock.
			times[st][id.Partition] = min(task.StoreTime(st, committed), time.Now().UnixMilli())
		}
	}

	for st, byPartition := range times {
		if err := s.expireChangelog(ctx, st, byPartition); err != nil && ctx.Err() == nil {
			s.config.Log.Warn("cannot delete expired windows from a changelog", "topic", st.Changelog, "error", err)
		}
	}
}

func (s *session) expireChangelog(ctx context.Context, st *plan.Store, times map[int32]int64) error {
	setting, err := s.client.Setting(ctx, st.Changelog, plan.RetentionSetting)
	retention, held := plan.Retention(setting).ByStreamTime()
	if err != nil || !held {
		return err
	}

	below := map[kafka.Partition]int64{}
	for index, at := range times {
		p := kafka.Partition{Topic: st.Changelog, Index: index}
		last, err := s.lastExpired(ctx, p, at, max(retention, st.ChangelogRetention())+st.Layout.Slack)
		if err != nil {
			return err
		}
		if last > 0 {
			below[p] = last // One expired record stays, by which findExpired sees that nothing after it is missing.
		}
	}
	if len(below) == 0 {
		return nil
	}
	return s.client.Purge(ctx, below)
}

// lastExpired returns an offset up to which all records of a changelog have expired at a stream time, or a negative number.
// The brokers' search by time also stops at transaction markers, which have the time of the clock. So if stream time is
// far behind the clock, only reading the records keeps the changelog from growing without bound.
func (s *session) lastExpired(ctx context.Context, p kafka.Partition, at, retention int64) (int64, error) {
	oldest := max(0, at-retention)
	first, err := s.client.OffsetAt(ctx, p, oldest)
	if err != nil || first < 0 || time.Now().UnixMilli()-at < retention {
		return first - 1, err
	}

	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	return s.client.LastExpired(ctx, p, first, oldest)
}

// findExpired looks for changelogs from which the brokers have deleted windows that a task still retains. That can happen
// in a changelog that no instance has adjusted, without the permissions, or with a retention that the program has chosen.
func (w *worker) findExpired(ctx context.Context, r *replica) map[*plan.Store]bool {
	emptied := map[*plan.Store]bool{}
	for st, p := range r.parts {
		at := task.StoreTime(st, r.committed)
		if !st.Layout.Segmented() || st.Unlogged || at < 0 {
			continue
		}

		e, oldest := r.extents[p.changelog[0]], max(0, at-st.Layout.Retention)
		emptied[st] = e.Start > 0 && e.Start == e.End
		isRecent := time.Now().UnixMilli()-oldest < st.ChangelogRetention()
		if e.Start == 0 || (isRecent && !emptied[st]) {
			continue
		}
		if first, err := w.producer.OffsetAt(ctx, p.changelog[0], oldest); err != nil || first <= e.Start {
			w.config.Log.Warn("retention may have deleted open windows from a changelog; a store that is restored from it lacks them",
				"task", r.name(), "topic", st.Changelog, "windows_until", time.UnixMilli(at).UTC())
		}
	}
	return emptied
}
