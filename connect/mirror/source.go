// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/service/connect/kafkaclient"
)

// These are Kafka's names, so that a task of either maker runs with the other's plan.
const (
	assignedPartitions = "task.assigned.partitions"
	assignedGroups     = "task.assigned.groups"
	taskIndex          = "task.index"
)

// topicCheck returns why a selected topic must be left out, or nil.
type topicCheck func(topic string, sourceHas func(topic string) bool) error

// sourceConnector creates the copies of topics, keeps their settings current, and divides the partitions among tasks.
// The runtime calls Plan and then Watch, in turns and from one goroutine.
type sourceConnector struct {
	checkTopic topicCheck // It may be nil.

	planned            map[string]int // These are the partition counts of the source's topics. It is nil before the first plan.
	refreshes, configs schedule
	// omission is why the last plan lacks some partitions. Watch fails with it, after the tasks for the others have started.
	omission error
}

func (*sourceConnector) Clients(c connect.Config) []kafkaclient.Spec {
	if !c.Bool("enabled") {
		return nil
	}
	return []kafkaclient.Spec{
		clientSpec(c, sourceSide, adminRole), clientSpec(c, targetSide, adminRole),
		consumerSpec(c), clientSpec(c, syncsSide(c), producerRole),
	}
}

func (*sourceConnector) ExactlyOnce(c connect.Config) bool { return readsCommitted(c) }

func (*sourceConnector) ValidateOffsets(_ connect.Config, positions []connect.Position) error {
	return validateSourceOffsets(positions)
}

func (s *sourceConnector) Plan(ctx context.Context, c connect.Config, maxTasks int) ([]connect.Config, error) {
	if !c.Bool("enabled") {
		return nil, nil
	}
	ctx, end := beginRound(ctx, c)
	defer end()
	m, err := findTopics(ctx, c)
	if err != nil {
		return nil, err
	}
	circles := m.leaveOut(s.checkTopic)
	if err := s.check(ctx, m); err != nil {
		return nil, err
	}
	if err := ensureSyncsTopic(ctx, c); err != nil {
		return nil, err
	}

	partitions := partitionNames(m.partitionCounts())
	s.omission = m.createMissing(ctx)
	if s.omission != nil {
		partitions = partitionNames(m.copyableCounts())
		if len(partitions) == 0 && circles == nil { // Only a new plan takes a circle from the tasks.
			return nil, s.omission
		}
	}
	s.omission = errors.Join(circles, s.omission)

	if s.planned == nil {
		s.refreshes, s.configs = scheduleOf(c, "refresh.topics"), scheduleOf(c, "sync.topic.configs")
		m.warnOfOmissions(kafkaclient.LogFrom(ctx))
	}
	s.planned = m.partitionCounts()
	s.refreshes.done()
	return divide(c, assignedPartitions, partitions, maxTasks), nil
}

func (s *sourceConnector) check(ctx context.Context, m *mirroredTopics) error {
	for _, topic := range m.selected.Names() {
		// A transform may send the records to another topic.
		if id := m.selected[topic].ID; id != (kadm.TopicID{}) && id == m.copyOf(topic).ID && !m.config.Has("transforms") {
			return connect.InvalidSetting(sourceBrokers, "topic %s would be copied onto itself, because the source and the target are one cluster", topic)
		}
	}
	return m.target.checkGetsRecords(ctx, m.config)
}

func (s *sourceConnector) Watch(ctx context.Context, c connect.Config) error {
	if s.omission != nil {
		return s.reportOmission(ctx, c)
	}

	for {
		if err := awaitDue(ctx, &s.refreshes, &s.configs); err != nil {
			return err
		}
		outdated, err := s.watchOnce(ctx, c)
		if outdated || err != nil {
			return err
		}
	}
}

// reportOmission first copies the settings of the other topics, since each restart of the connector may end here.
func (s *sourceConnector) reportOmission(ctx context.Context, c connect.Config) error {
	s.refreshes.enabled = false
	if _, err := s.watchOnce(ctx, c); err != nil && ctx.Err() == nil {
		kafkaclient.LogFrom(ctx).Warn("the settings of some topics are not copied for now", "error", err)
	}
	s.planned = nil // The next plan sets the schedules again.
	return fmt.Errorf("%w. The other topics are being copied", s.omission)
}

func (s *sourceConnector) watchOnce(ctx context.Context, c connect.Config) (outdated bool, _ error) {
	ctx, end := beginRound(ctx, c)
	defer end()
	m, err := findTopics(ctx, c)
	if err != nil {
		return false, s.refreshes.retry(err)
	}
	circles := m.leaveOut(s.checkTopic)
	if s.refreshes.isDue() {
		if circles != nil || !maps.Equal(m.partitionCounts(), s.planned) || (len(m.incomplete()) > 0 && !isDryRun(ctx)) {
			return true, nil //nolint:nilerr // The next plan reports a circle.
		}
		s.refreshes.done()
	}
	if s.configs.isDue() {
		if err := m.syncConfigs(ctx); err != nil {
			return false, s.configs.retry(err)
		}
		s.configs.done()
	}
	return false, nil
}

// warnOfOmissions names what an operator may expect to be copied, and is not.
func (m *mirroredTopics) warnOfOmissions(log *slog.Logger) {
	if m.config.Bool("sync.topic.acls.enabled") {
		// Differs from Kafka, where the source's administrators can thus grant permissions in the target.
		log.Warn("ACLs are not copied; create them in the target, and set sync.topic.acls.enabled=false")
	}
	for _, name := range converterNames() {
		if !strings.HasSuffix(m.config.String(name), "ByteArrayConverter") {
			log.Warn("the copies differ from the source's records; remove this setting to copy their bytes", "setting", name)
		}
	}
	for _, expression := range m.config.List("topics") {
		if !m.selectsAny(expression) {
			log.Warn("no topic to copy matches this item of topics; the source lists only those on which the user has Describe",
				"item", expression, "cluster", m.source.alias)
		}
	}
}

func partitionNames(counts map[string]int) (names []string) {
	for _, topic := range slices.Sorted(maps.Keys(counts)) {
		for p := range int32(counts[topic]) {
			names = append(names, client.TopicPartition{Topic: topic, Partition: p}.String())
		}
	}
	return names
}

func parsePartition(name string) (client.TopicPartition, error) {
	dash := strings.LastIndexByte(name, '-')
	partition, err := strconv.ParseInt(name[dash+1:], 10, 32)
	if dash < 1 || err != nil {
		return client.TopicPartition{}, connect.InvalidSetting(assignedPartitions, "%q is not TOPIC-PARTITION", name)
	}
	return client.TopicPartition{Topic: name[:dash], Partition: int32(partition)}, nil
}

// divide deals items to tasks in turn, so that each gets a share of each busy topic.
func divide(c connect.Config, setting string, items []string, maxTasks int) (tasks []connect.Config) {
	shares := make([][]string, min(maxTasks, len(items)))
	for i, item := range items {
		shares[i%len(shares)] = append(shares[i%len(shares)], item)
	}
	for i, share := range shares {
		tasks = append(tasks, c.With(setting, strings.Join(share, ",")).With(taskIndex, strconv.Itoa(i)))
	}
	return tasks
}

// firstOf keeps a message short when many topics or groups have the same problem.
func firstOf(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) < 2 {
		return errors.Join(errs...)
	}
	return fmt.Errorf("%w (and %d more such errors)", errs[0], len(errs)-1)
}
