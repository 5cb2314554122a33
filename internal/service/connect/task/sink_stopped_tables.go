// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/service/connect/tablesink"
)

// This file keeps the failure of one table from stopping the other tables of its task.
//
//  1. A bad record, a permanent error, or a retriable error that has lasted for tablePatience stops
//     its table. The sink loses the topic's partitions, and the consumer pauses them.
//  2. The task goes on with its other tables. It reports FAILED with the causes, so that alerts and
//     restarts of failed tasks treat it like any other failure.
//  3. The failure of the last table is that of the task.
//  4. To try a table again, the task commits and starts over with a new consumer. A seek of the old
//     consumer could be undone by a pending check of its position, which would skip records.
//
// For example, of the tables a and b, b finds a gap at 12:00. Table a keeps committing. At 12:05 the
// task starts over, finds the gap again, and goes on with a.

const (
	// tablePatience is for how long the retries of one table may hold up the others.
	tablePatience = 30 * time.Second
	// outageRetryDelay is the longest pause of a table whose error may pass by itself.
	outageRetryDelay = time.Minute
)

// stoppedTables is guarded by the writer's turn.
type stoppedTables struct {
	causes map[string]error
	// retryDelay counts from the last stop. It is 0 if no table is to be tried again.
	retryDelay time.Duration
	lastStop   time.Time
	// failingSince is the start of the current run of retriable errors, or zero.
	failingSince time.Time
}

func (s *stoppedTables) trace() string {
	var lines []string
	for _, topic := range slices.Sorted(maps.Keys(s.causes)) {
		lines = append(lines, fmt.Sprintf("the table of %s has stopped: %v", topic, s.causes[topic]))
	}
	return strings.Join(lines, "\n")
}

// tableOutage hides a retriable error, so that its call is no longer repeated.
type tableOutage struct{ error }

// limitRetries gets the result of each call of the sink. arriving has the partitions that are being assigned.
func (w *writer) limitRetries(err error, arriving map[connect.TopicPartition]int64) error {
	failure, ok := errors.AsType[*tablesink.TableError](err)
	if !ok || isPermanent(err) {
		w.stopped.failingSince = time.Time{}
		return err
	}

	if w.stopped.failingSince.IsZero() {
		w.stopped.failingSince = time.Now()
	}
	patience := min(tablePatience, w.config.Millis("gregor.restart.backoff.max.ms"))
	if _, hasOthers := w.partitionsOf(failure.Topic, arriving); !hasOthers || time.Since(w.stopped.failingSince) < patience {
		return err
	}
	return &tablesink.TableError{Topic: failure.Topic, Err: tableOutage{failure.Err}}
}

func (w *writer) partitionsOf(topic string, arriving map[connect.TopicPartition]int64) (own []connect.TopicPartition, hasOthers bool) {
	all := slices.AppendSeq(slices.Collect(maps.Keys(w.partitions)), maps.Keys(arriving))
	own = slices.DeleteFunc(all, func(tp connect.TopicPartition) bool { return tp.Topic != topic })
	return own, len(own) < len(all)
}

// callForTables is callWithRetries, repeated without each table that fails. Such a table's partitions are deleted from arriving.
func (w *writer) callForTables(method string, arriving map[connect.TopicPartition]int64, f func() error) error {
	for {
		err := w.callWithRetries(method, func() error { return w.limitRetries(f(), arriving) })
		if err == nil {
			return nil
		}
		if err := w.stopTable(err, arriving); err != nil {
			return err
		}
	}
}

// stopTable returns nil if err is that of one table, and the task goes on without that table.
func (w *writer) stopTable(err error, arriving map[connect.TopicPartition]int64) error {
	failure, ok := errors.AsType[*tablesink.TableError](err)
	if !ok || w.ctx.Err() != nil {
		return err
	}
	own, hasOthers := w.partitionsOf(failure.Topic, arriving)
	if !hasOthers && len(w.stopped.causes) > 0 {
		return fmt.Errorf("%w\n%s", err, w.stopped.trace())
	}
	if !hasOthers {
		return err
	}

	w.noteStopped(failure)
	for _, tp := range own {
		w.pausePartition(tp)
		delete(w.partitions, tp)
		delete(arriving, tp)
	}
	w.updateGauges()
	return w.call("Revoked", func() error {
		w.sink.Revoked(own)
		return nil
	})
}

// pausePartition does not pause the topic, because the bounded reader pauses and resumes topics itself.
func (w *writer) pausePartition(tp connect.TopicPartition) {
	w.consumer.PauseFetchPartitions(map[string][]int32{tp.Topic: {tp.Partition}})
}

// leaveStoppedOut deletes the partitions of stopped tables from an assignment.
func (w *writer) leaveStoppedOut(arriving map[connect.TopicPartition]int64) {
	for tp := range arriving {
		if w.stopped.causes[tp.Topic] != nil {
			w.pausePartition(tp)
			delete(arriving, tp)
		}
	}
}

func (w *writer) noteStopped(failure *tablesink.TableError) {
	s := &w.stopped
	if s.causes == nil {
		s.causes = map[string]error{}
	}
	s.causes[failure.Topic], s.lastStop = w.adviseOnRefusal(failure), time.Now()
	if delay := tableRetryDelay(w.config, failure); delay > 0 && (s.retryDelay == 0 || delay < s.retryDelay) {
		s.retryDelay = delay
	}

	if w.config.String("gregor.restart") == "never" && !errors.As(failure, new(tableOutage)) {
		w.tablesAreFinal.Store(true)
	}

	next := "Remove the cause, then restart the task."
	if s.retryDelay > 0 {
		next = "The next attempt is at " + s.lastStop.Add(s.retryDelay).Format("15:04:05 MST") + "."
	}
	w.log.Error("a table has stopped, and the task goes on with its other tables", "topic", failure.Topic, "error", failure)
	w.tablesTrace.Store(new(w.secrets.Hide(s.trace() + "\nThe task goes on with its other tables. " + next)))
	w.stats.endBacklog()
	if paused, _ := w.handle.pauseState(); !paused {
		w.setState(Running)
	}
}

// tableRetryDelay follows the settings for restarts. It returns 0 if the table waits for a person.
func tableRetryDelay(c connect.Config, err error) time.Duration {
	longest := c.Millis("gregor.restart.backoff.max.ms")
	switch {
	case errors.As(err, new(tableOutage)):
		return min(longest, outageRetryDelay)
	case c.String("gregor.restart") == "never", errors.As(err, new(*badRecordError)) && !c.Bool(restartAtBadRecord):
		return 0
	case errors.Is(err, kerr.OffsetOutOfRange):
		return c.Millis("gregor.restart.backoff.ms") // The next assignment explains the gap, or accepts it.
	}
	return longest
}

// tableRetry ends an attempt so that its stopped tables are tried again. It has their causes.
type tableRetry struct{ error }

func (w *writer) retryStoppedTables() error {
	if s := &w.stopped; s.retryDelay == 0 || time.Since(s.lastStop) < s.retryDelay {
		return nil
	}
	if err := w.flush(true); err != nil {
		return err
	}
	return tableRetry{errors.New(w.stopped.trace())}
}

// deliverByTable is deliver. A sink with tables gets each topic separately, so that an error has one table.
func (w *writer) deliverByTable(fetches kgo.Fetches) error {
	if _, hasTables := w.sink.(tablesink.Task); !hasTables {
		return w.deliver(fetches)
	}

	byTopic := map[string][]kgo.FetchTopic{}
	for _, f := range fetches {
		for _, t := range f.Topics {
			byTopic[t.Topic] = append(byTopic[t.Topic], t)
		}
	}

	for topic, fetched := range byTopic {
		if w.stopped.causes[topic] != nil {
			continue
		}

		err := w.deliver(kgo.Fetches{{Topics: fetched}})
		isUnreadable := errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.TopicAuthorizationFailed)
		if topic != "" && (isUnreadable || errors.As(err, new(*badRecordError))) {
			err = &tablesink.TableError{Topic: topic, Err: err}
		}
		if err := w.stopTable(err, nil); err != nil {
			return err
		}
	}
	return nil
}
