// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/process"
)

// fakeTopic does not exist while its id is 0.
type fakeTopic struct {
	id     atomic.Int32
	report atomic.Value
	log    process.Output
	isUsed atomic.Bool
	// isHidden is set while the connector may not describe the topic.
	isHidden atomic.Bool
	// nextID is that of a topic that the connector creates, or 0 for the id 1.
	nextID       atomic.Int32
	cannotCreate atomic.Bool
}

func (f *fakeTopic) PrepareTopic(context.Context, string) error {
	if f.cannotCreate.Load() {
		return errors.New("the topic does not exist")
	}
	f.id.CompareAndSwap(0, max(1, f.nextID.Load()))
	return nil
}

func (f *fakeTopic) DestinationIDs(_ context.Context, topics []string) (map[string]string, error) {
	ids := map[string]string{}
	for _, topic := range topics {
		if f.isHidden.Load() {
			ids[topic] = kafkaclient.HiddenTopicID
		} else if id := f.id.Load(); id != 0 {
			ids[topic] = fmt.Sprint(id)
		}
	}
	return ids, nil
}

func (f *fakeTopic) UsedDestinationIDs(ctx context.Context, topics []string) (map[string]string, error) {
	if !f.isUsed.Load() && !f.isHidden.Load() {
		return nil, nil
	}
	return f.DestinationIDs(ctx, topics)
}

type taskWithTopic struct {
	connect.Task
	*fakeTopic
}

func (t taskWithTopic) Log() *slog.Logger { return slog.New(slog.NewTextHandler(&t.log, nil)) }

func (t taskWithTopic) NeedsAdministrator(problem string) {
	connect.NeedsAdministrator(t.Task, problem)
}

func (f *fakeTopic) SetSourceReport(r tablesink.SourceReport) { f.report.Store(r) }

var recipe = []string{"gregor.exact.copy=true", "gregor.exact.copy.truncate=follow", "incremental.snapshot.chunk.size=2"}

func newExactCopy(t *testing.T, ids ...int) *running {
	r := newRunning(t)
	r.mode.topic = &fakeTopic{}
	r.ids = ids
	r.tables[0].Identity = "f"
	r.definitions = []definition{itemsDefinition()}
	return r
}

func (r *running) wantAndCommit(events ...string) {
	r.t.Helper()
	r.task.Commit(r.want(events...)...)
	r.task.Commit(r.unread...)
}

func TestAnExactCopyFillsATopicThatWasCreatedAgain(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start(recipe...).wantAndCommit("r1")
	r.mode.topic.id.Store(2)
	r.wantAndCommit("r1")

	r.stop()
	r.mode.topic.id.Store(3)
	r.start(recipe...).wantAndCommit("r1")
	assert.Equal(t, "revision", r.stored("public.items").Revision, 2)
}

func TestOnlyWholeTablesAreMarked(t *testing.T) {
	for setting, want := range map[string]bool{
		"snapshot.mode=initial": true, "snapshot.mode=no_data": false, "snapshot.include.collection.list=public.other": false,
		"gregor.exact.copy.truncate=stop": false,
	} {
		r := newExactCopy(t).start(append(recipe, setting)...)
		assert.NoError(t, r.read())
		r.commit(7, itemsOID, "items", "7")
		records := r.want("c7")
		assert.Equal(t, setting, strings.Contains(fmt.Sprint(records[len(records)-1].Headers), "__gregor.whole.table"), want)
	}
}

func TestOnlyTheLastRowOfASnapshotCompletesItsTopic(t *testing.T) {
	r := newExactCopy(t, 1, 2, 3, 4).start(recipe...)
	for _, last := range []string{"complete:1", "complete:2"} {
		var marks []any
		for _, record := range r.want("r1", "r2", "r3", "r4") {
			if n := len(record.Headers); n > 0 {
				marks = append(marks, record.Headers[n-1].Data.Value)
			}
		}
		assert.Equal(t, "marks", marks, []any{"filling", "filling", "filling", last})
		r.mode.topic.id.Store(2)
	}
}

func TestWhatAChangeSaysAboutItsTopic(t *testing.T) {
	r := newExactCopy(t).start(recipe...)
	assert.NoError(t, r.read())
	r.commit(7, itemsOID, "items", "7")
	records := r.want("c7")
	changes := []connect.Record{records[len(records)-1], records[len(records)-1]}

	assert.Equal(t, "in the stream", wholeCopy(definition{TopicID: "1"}).mark(changes, nil), "complete:1")
	assert.Equal(t, "during a refill", wholeCopy(definition{Unread: true}).mark(changes, nil), "filling")
	assert.Equal(t, "during an interrupted snapshot", wholeCopy(definition{}).mark(changes, &offset.Progress{Table: 1}), "unchanged")
}

func TestAnExactCopyCreatesAndFillsADeletedTopic(t *testing.T) {
	t.Parallel()
	c := newTableCopy(t)
	c.mode.topic.nextID.Store(2)
	c.mode.topic.id.Store(0)
	c.wantEvents("r complete:2")

	c.mode.topic.cannotCreate.Store(true)
	c.mode.topic.id.Store(0)
	c.awaitVerdict(tablesink.CopyIncomplete)
	c.wantStatus("run: gregor topic create")
	c.mode.topic.id.Store(3)
	c.wantEvents("r complete:3")
}

func TestATopicThatTheConnectorMayNotDescribeIsNotFilledAgain(t *testing.T) {
	t.Parallel()
	c := newTableCopy(t)
	c.stop()
	c.mode.topic.isHidden.Store(true)
	c.startWith(stopTable)
	c.awaitVerdict(tablesink.CopyComplete)
	c.commit(7, itemsOID, "items", "7")
	c.wantEvents("c complete:1")
}

func TestATableIsReadAgainForAnotherDestination(t *testing.T) {
	for stored, want := range map[string]bool{itemsTopic: true, "new": false, "": false} { // Release 0.8 has stored no topic.
		d := itemsDefinition()
		d.Schema, d.Topic, d.TopicID = "public", stored, "1"
		c := captureOf(optionsOf(append(routeTo("new"), recipe...)...), d)
		c.states.followDestination("public.items")
		assert.Equal(t, "a snapshot after the topic "+stored, c.states.definition("public.items").Unread, want)
		assert.Equal(t, "the id is kept after the topic "+stored, c.states.definition("public.items").TopicID != "", stored == "new")
	}
}
