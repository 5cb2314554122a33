// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/connect/sql/internal/cdc/signals"
	"gregor/internal/base/wait"
	"gregor/internal/client/bounded"
	"gregor/internal/service/connect/kafkaclient"
)

// This file has the two channels by which signals arrive: a table and a topic.

const (
	signalChannels = "signal.enabled.channels"
	signalTable    = "signal.data.collection"
	signalBrokers  = "signal.kafka.bootstrap.servers"
	signalConsumer = "signal.consumer."

	signalColumns = 3
)

func hasChannel(c connect.Config, name string) bool {
	return slices.ContainsFunc(c.List(signalChannels), func(item string) bool { return strings.EqualFold(item, name) })
}

// checkSignalTable refuses a table whose signals would never arrive.
func (c *capture) checkSignalTable(state publicationState, tables []table) error {
	found := keep(tables, func(t table) bool { return t.hasSignals })
	switch {
	case c.SignalTable == "":
		return nil
	case len(found) == 0:
		name := event.Quote(strings.SplitN(c.SignalTable, ".", 2)...)
		return unprepared([]string{"CREATE TABLE " + name + " (id text PRIMARY KEY, type text NOT NULL, data text);"})
	case !found[0].Streamed:
		return unprepared([]string{"ALTER PUBLICATION " + event.Quote(c.publication) + " ADD TABLE " + found[0].quoted() + ";"})
	case !state.C:
		return connect.InvalidSetting(signalTable, "signals are inserts, which the publication %s leaves out", c.publication)
	}
	return nil
}

// Signal implements event.Observer.
func (i *incremental) Signal(row event.Row) error {
	if len(row) < signalColumns {
		i.refuse(signals.Signal{}, fmt.Errorf("%s must have the columns id, type and data, in this order", i.SignalTable))
		return nil
	}

	s := signals.Signal{ID: row[0].Text, Type: strings.TrimSpace(row[1].Text), Data: []byte(row[2].Text)}
	if s.Type == signals.Execute && !i.facts.Standby { // The transaction of the signal may have created the table.
		if _, err := i.awaitVisible([]uint32{i.txID}); err != nil {
			return err
		}
	}
	return i.apply(s)
}

func (i *incremental) apply(s signals.Signal) (err error) {
	if s.IsWatermark() {
		return nil
	}
	var tables []string
	if s.Type == signals.Execute {
		if tables, err = i.readableTables(); err != nil {
			return err
		}
	}

	state, refusal := s.Apply(*i.backlog, tables)
	if refusal != nil {
		i.refuse(s, refusal)
	} else {
		i.accept(s, state)
	}
	return nil
}

func (i *incremental) accept(s signals.Signal, state offset.Incremental) {
	if s.Type == signals.Log {
		i.task.Log().Info("a signal has a message", "id", s.ID, "data", fmt.Sprintf("%.2000s", []byte(s.Data)))
		return
	}

	i.task.Log().Info("a signal has arrived", "id", s.ID, "type", s.Type)
	i.backlog = &state
	i.restart()
}

func (c *capture) refuse(s signals.Signal, cause error) {
	c.task.Count("refused_signals", 1)
	c.task.Log().Error("a signal is refused", "id", s.ID, "error", cause)
}

// readableTables first brings a filtered publication up to date, so that a signal can follow CREATE TABLE at once.
func (c *capture) readableTables() (ids []string, _ error) {
	tables, err := c.listTables(c.ctx, c.session)
	if err != nil {
		return nil, err
	}
	if err := c.updatePublication(c.ctx, c.session, tables); err != nil {
		c.warn("checking the publication has failed: "+err.Error(), c.Database)
	}

	tables, err = c.listTables(c.ctx, c.session)
	for _, t := range keep(tables, isSent) {
		ids = append(ids, t.id())
	}
	return ids, err
}

// Clients implements kafkaclient.User.
func (connector) Clients(c connect.Config) []kafkaclient.Spec {
	if !hasChannel(c, "kafka") {
		return nil
	}

	s := kafkaclient.Spec{
		Role: kafkaclient.Consumer, Properties: c.Prefixed(signalConsumer), Settings: map[string]string{}, Destination: true,
	}
	for name := range s.Properties {
		s.Settings[name] = signalConsumer + name
	}
	if c.Has(signalBrokers) {
		s.Properties["bootstrap.servers"] = c.String(signalBrokers)
		s.Settings["bootstrap.servers"] = signalBrokers
	}
	return []kafkaclient.Spec{s}
}

// openSignalTopic returns the records whose key is topic.prefix, from the beginning of the topic.
//
// Differs from Debezium, which keeps its position in a consumer group. Here the offset has it, together with the signal's effect.
func (t *task) openSignalTopic(ctx context.Context, c connect.Config, host connect.Task) (<-chan *kgo.Record, error) {
	specs := connector{}.Clients(c)
	if specs == nil || t.options.dryRun {
		return nil, nil
	}
	runtime, err := kafkaclient.RuntimeFrom(ctx)
	if err != nil {
		return nil, err
	}

	topic := cmp.Or(c.String("signal.kafka.topic"), t.options.Prefix+"-signal")
	client, err := runtime.NewClient(specs[0], kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(maxRetryDelay), kgo.MetadataMaxAge(10*maxRetryDelay))
	if err != nil {
		return nil, err
	}

	inbox := make(chan *kgo.Record, 1)
	host.Go("signals", func(ctx context.Context) error {
		defer client.Close()
		for ctx.Err() == nil {
			fetches := bounded.Poll(ctx, client, 0)
			fetches.EachRecord(func(r *kgo.Record) { t.deliver(ctx, r, inbox, host) })
			if err := fetches.Err(); err != nil && ctx.Err() == nil {
				host.Log().Warn("reading signals has failed", "topic", topic, "error", err)
				_ = wait.Sleep(ctx, 10*maxRetryDelay) // The loop notices the end of ctx.
			}
		}
		return nil
	})
	return inbox, nil
}

func (t *task) deliver(ctx context.Context, r *kgo.Record, inbox chan<- *kgo.Record, host connect.Task) {
	if string(r.Key) != t.options.Prefix {
		host.Log().Info("a signal is not for this connector, because its key is not topic.prefix", "partition", r.Partition, "offset", r.Offset)
		return
	}

	select {
	case inbox <- r:
		t.feedback.send(true) // The reply wakes the stream's goroutine.
	case <-ctx.Done():
	}
}

// takeInbox applies a signal from the topic, if one waits.
func (i *incremental) takeInbox() error {
	if len(i.inbox) == 0 {
		return nil
	}
	r := <-i.inbox

	// A topic that was created again repeats its offsets, but not its timestamps.
	last, isKnown := i.backlog.Signals[r.Partition]
	if isKnown && r.Offset <= last.Offset && r.Timestamp.UnixMilli() <= last.Millis {
		return nil
	}

	if s, refusal := signals.FromRecord(r.Value); refusal != nil {
		i.refuse(s, refusal)
	} else if err := i.apply(s); err != nil {
		return err
	}

	state := *i.backlog
	state.Signals = map[int32]offset.LastSignal{}
	maps.Copy(state.Signals, i.backlog.Signals)
	state.Signals[r.Partition] = offset.LastSignal{Offset: r.Offset, Millis: max(last.Millis, r.Timestamp.UnixMilli())}
	i.backlog = &state
	return i.store(nil, 0)
}
