// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/connect/mirror/internal/offsets"
	"gregor/internal/base/span"
	"gregor/internal/client/bounded"
	"gregor/internal/service/connect/kafkaclient"
)

// This file checks a task's positions against the source's logs: at its start, after an error, and while no records
// arrive, since a consumer does not report a cluster that it cannot reach.

const (
	idleCheck    = 10 * time.Second
	problemCheck = time.Second
)

// reset is auto.offset.reset: where a partition without a position is read from.
type reset struct {
	policy string
	age    time.Duration // It is used by the policy by_duration.
}

func parseReset(text string) (r reset, err error) {
	policy, age, hasAge := strings.Cut(cmp.Or(text, "earliest"), ":")
	r.policy = policy
	if hasAge && policy == "by_duration" {
		r.age, err = span.ParseISO(age)
	} else if hasAge || !slices.Contains([]string{"earliest", "latest", "none"}, policy) {
		err = errors.New("it must be earliest, latest, none or by_duration:<ISO 8601>")
	}
	return r, err
}

// topicID returns Kafka's text for an id, or "" if the brokers have none.
func topicID(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// survey is what the source says about the partitions of a task. Some may be missing.
type survey struct {
	reset                 reset
	topics                kadm.TopicDetails
	starts, ends, initial kadm.ListedOffsets
	epochs                kadm.OffsetsForLeaderEpochs
	copies                kadm.TopicDetails       // It is nil if the target was not asked.
	failure               error                   // This is why partitions are missing.
	copyConfigs           map[string]topicConfigs // It has the copies of the cursors that are not placed, if limits are checked.
	epochsDenied          bool                    // Before Kafka 2.3 only brokers may ask for leader epochs.
}

func (t *sourceTask) survey(ctx context.Context) (s *survey, err error) {
	ctx, end := beginRound(ctx, t.config)
	defer end()
	var names, copies []string
	for _, c := range t.cursors {
		names = append(names, c.Topic)
		if !c.placed && !t.runtime.IsDryRun() {
			copies = append(copies, c.remoteTopic)
		}
	}
	names, copies = distinct(names), distinct(copies)

	s = &survey{}
	s.reset, _ = parseReset(consumerSpec(t.config).Properties[autoOffsetReset]) // Validation has checked it.
	admin := t.source.admin
	if s.topics, err = t.source.lookUp(ctx, names); err != nil {
		return nil, t.source.explain(err, "find the topics to copy", "Describe and Read on them")
	}
	if len(copies) > 0 {
		if s.copies, err = t.target.lookUp(ctx, copies); err != nil {
			return nil, t.target.explain(err, "find the copies of the topics", "Write on them")
		}
		if checksLimits(t.config) {
			s.copyConfigs = t.target.describeConfigs(ctx, copies)
		}
	}

	s.failure = kerr.UnknownTopicOrPartition
	names = namesWithoutError(s.topics)
	if len(names) == 0 {
		return s, nil
	}

	var startErr, endErr, initialErr, epochErr error
	s.starts, startErr = admin.ListStartOffsets(ctx, names...)
	s.ends, endErr = admin.ListEndOffsets(ctx, names...)
	switch s.reset.policy {
	case "latest":
		s.initial, initialErr = admin.ListCommittedOffsets(ctx, names...)
	case "by_duration":
		s.initial, initialErr = admin.ListOffsetsAfterMilli(ctx, max(time.Now().Add(-s.reset.age).UnixMilli(), 0), names...)
	default:
		s.initial = s.starts
	}

	epochs := kadm.OffsetForLeaderEpochRequest{}
	for _, c := range t.cursors {
		if c.position.Epoch != offsets.NoEpoch && s.hasEpochs(c) {
			epochs.Add(c.Topic, c.Partition, c.position.Epoch)
		}
	}
	if len(epochs) > 0 {
		s.epochs, epochErr = admin.OffsetForLeaderEpoch(ctx, epochs)
		s.epochsDenied = errors.Is(epochErr, kerr.ClusterAuthorizationFailed)
	}
	// Style exception: a broker that is down must not keep the partitions of the others from being copied.
	s.failure = cmp.Or(startErr, endErr, initialErr, epochErr, s.failure)
	return s, nil
}

// hasEpochs is false before Kafka 2.1. Records have leader epochs since 0.11, but those brokers do not name them in answers.
func (s *survey) hasEpochs(c *cursor) bool {
	partition, exists := s.topics[c.Topic].Partitions[c.Partition]
	isDenied := s.epochsDenied || errors.Is(s.epochs[c.Topic][c.Partition].Err, kerr.ClusterAuthorizationFailed)
	hasID := s.topics[c.Topic].ID != kadm.TopicID{}
	return exists && (hasID || (partition.LeaderEpoch >= 0 && !isDenied))
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// hasCopy reports whether records can be written for a cursor. A task may start before the connector has created its
// topics, and writing would then create one with the broker's defaults.
func (s *survey) hasCopy(c *cursor) bool {
	return s.copies == nil || int(c.Partition) < len(s.copies[c.remoteTopic].Partitions)
}

// log returns a cursor's log, and the offset for a cursor without a position.
func (s *survey) log(c *cursor) (l offsets.Log, initial int64, err error) {
	topic := s.topics[c.Topic]
	if topic.Err != nil {
		return l, 0, topic.Err
	}
	var found [3]int64
	for i, list := range []kadm.ListedOffsets{s.starts, s.ends, s.initial} {
		listed, ok := list.Lookup(c.Topic, c.Partition)
		if !ok || listed.Err != nil {
			return l, 0, cmp.Or(listed.Err, s.failure)
		}
		found[i] = listed.Offset
	}
	l = offsets.Log{TopicID: topicID(topic.ID), Start: found[0], End: found[1]}
	l.WithoutEpochs = !s.hasEpochs(c)
	l.HasOtherRecord = c.hasOtherRecord
	l.LacksRecord = c.lacksRecord
	if c.position.Epoch != offsets.NoEpoch && !l.WithoutEpochs {
		epoch, ok := s.epochs[c.Topic][c.Partition]
		if !ok || epoch.Err != nil {
			return l, 0, cmp.Or(epoch.Err, s.failure)
		}
		l.Epoch, l.EpochEnd = epoch.LeaderEpoch, epoch.EndOffset
	}
	return l, found[2], nil
}

func (t *sourceTask) checkInterval() time.Duration {
	refresh, _ := interval(t.config, "refresh.topics")
	return min(refresh, idleCheck)
}

// checkCursors leaves the task with a consumer for all partitions that can be read. It adds the positions that it
// changes to the result of Read, also if it fails.
func (t *sourceTask) checkCursors(ctx context.Context) error {
	began := time.Now()
	s, err := t.survey(ctx)
	if err != nil {
		return connect.Retriable(err)
	}
	var problems, failures []error
	moved := t.consumer == nil
	for _, c := range t.cursors {
		log, initial, err := s.log(c)
		if err != nil {
			problems = append(problems, t.source.explain(err, "find partition "+c.String(), "Describe and Read on the topic"))
			if c.lacksTopicID() {
				t.stop(c)
			}
			continue
		}
		if err := t.checkReady(s, c, log); err != nil {
			problems = append(problems, err)
			t.stop(c)
			continue
		}

		before := c.position
		err = t.place(c, log, initial, s.reset)
		if c.mustStore(before, s.reset) {
			t.records = append(t.records, connect.Record{Position: c.storedPosition()})
		}
		if err != nil {
			failures = append(failures, err)
			t.stop(c)
			continue
		}
		moved = moved || !c.placed || c.position != before
		c.placed, c.isNew = true, false
		c.hasEpochs, c.logStart = !log.WithoutEpochs, log.Start
	}
	if len(failures) > 0 && (len(failures) == len(t.cursors) || !isolatesPartitions(t.config)) {
		return connect.Permanent(firstOf(failures))
	}

	problems = slices.Concat(failures, problems)
	t.reportProblems(problems)
	t.nextCheck = time.Now().Add(t.checkInterval())
	if len(problems) > 0 {
		// The partitions that can be read get most of the time, even if each check waits for a broker.
		t.nextCheck = time.Now().Add(max(min(t.checkInterval(), problemCheck), 5*time.Since(began)))
	}
	if !moved {
		return nil
	}
	return t.openConsumer()
}

// checkReady returns why a cursor must wait. It gives one that is not placed the current limits of its copy.
func (t *sourceTask) checkReady(s *survey, c *cursor, log offsets.Log) error {
	if c.placed {
		return c.obstacle(log, time.Now())
	}

	if err := s.copies[c.remoteTopic].Err; kafkaclient.IsDenial(err) {
		return t.target.explain(err, "find the copies of the topics", "Write on "+c.remoteTopic)
	}
	if !s.hasCopy(c) {
		return fmt.Errorf("cluster %s lacks partition %d of topic %s; the connector creates it, so see its status",
			t.target.alias, c.Partition, c.remoteTopic)
	}

	// A user who may not read the settings copies all the same, within the producer's limit.
	configs, asked := s.copyConfigs[c.remoteTopic]
	if kerr.IsRetriable(configs.err) {
		return configs.err
	}
	if asked && (configs.err == nil || c.limits == nil) {
		c.limits = newLimits(configs.settings, t.requestBytes, t.compresses)
	}
	return c.obstacle(log, time.Now())
}

// mustStore reports whether the position that place has left is to be stored. A new cursor at the log's start would
// be placed there again, but one that starts later would skip further records after a restart, even from offset 0.
func (c *cursor) mustStore(before offsets.Position, r reset) bool {
	if c.isNew {
		return r.policy == "latest" || r.policy == "by_duration"
	}
	return c.position != before
}

// place checks a cursor against its log, and moves it if it has no position or that is no longer in the log.
//
// Differs from Kafka, which continues at the stored offset of a topic that was created again or has lost records.
func (t *sourceTask) place(c *cursor, log offsets.Log, initial int64, r reset) error {
	position, change := c.position.Check(log)
	c.position = position
	switch {
	case change != nil:
		return t.acceptChange(c, log, change)
	case r.policy == "none" && (c.isNew || position.Next < log.Start):
		return fmt.Errorf("partition %s in cluster %s has no position within its log, and auto.offset.reset is none; set it to earliest", c, t.source.alias)
	case c.isNew:
		c.position.Next = initial
	case position.Next < log.Start:
		t.task.Log().Warn("the source has deleted offsets before they were copied; continuing after them",
			"partition", c.String(), "first", position.Next, "last", log.Start-1)
		t.task.Count("expired_offsets", log.Start-position.Next)
		c.position = offsets.Position{Next: log.Start, TopicID: log.TopicID, Epoch: offsets.NoEpoch}
	}
	return nil
}

func (t *sourceTask) acceptChange(c *cursor, log offsets.Log, change *offsets.Change) error {
	accepted, err := patternsOf(t.config, changedTopics).Match(c.Topic)
	if err != nil {
		return err
	}
	if !accepted {
		return fmt.Errorf("partition %s in cluster %s %s. The copy %s is untouched. To append the source's records from offset %d on, "+
			"add the topic to %s; to copy the other topics without it, add it to topics.exclude",
			c, t.source.alias, change.Reason, c.remoteTopic, change.Resume, changedTopics)
	}
	t.task.Log().Warn("continuing with a changed partition, as "+changedTopics+" allows",
		"partition", c.String(), "change", change.Reason, "offset", change.Resume)
	c.position = offsets.Position{Next: change.Resume, TopicID: log.TopicID, Epoch: offsets.NoEpoch}
	c.unsynced = -1
	c.lacksRecord = false
	c.hasOtherRecord, c.shortSince = false, time.Time{}
	return nil
}

// openConsumer replaces the consumer with one for the placed cursors.
func (t *sourceTask) openConsumer() (err error) {
	if t.consumer != nil {
		t.consumer.Close()
	}
	from := map[string]map[int32]kgo.Offset{}
	for _, c := range t.cursors {
		if !c.placed {
			continue
		}
		if from[c.Topic] == nil {
			from[c.Topic] = map[int32]kgo.Offset{}
		}
		c.rereads = c.position.Checksum != 0 && c.position.Next > c.logStart
		if !c.rereads {
			c.shortSince = time.Time{}
		}

		offset := kgo.NewOffset().At(c.firstToFetch())
		if c.hasEpochs {
			offset = offset.WithEpoch(c.position.Epoch)
		}
		from[c.Topic][c.Partition] = offset
	}

	options := []kgo.Opt{kgo.ConsumePartitions(from), kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.KeepControlRecords()}
	if slices.ContainsFunc(t.cursors, (*cursor).lacksTopicID) {
		// Such an error may be the only sign that a topic was deleted, or that another replica leads.
		options = append(options, kgo.KeepRetryableFetchErrors())
	}
	t.consumer, err = t.runtime.NewClient(consumerSpec(t.config), options...)
	if err != nil {
		return err
	}
	t.reader = bounded.NewReader(t.consumer)
	return nil
}
