// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

const itemsTopic = "shop.public.items"

func wholeCopy(d definition) copyFacts {
	d.IsWhole = true
	return copyFacts{definition: d, id: "public.items"}
}

// Each row also has the facts of all later rows, which checks the order of the table.
func TestTheCompletenessOfACopy(t *testing.T) {
	rows := []struct {
		add          func(*copyFacts)
		want, reason string
		needsPerson  bool
	}{
		{func(f *copyFacts) { f.isTopicMissing = true }, "incomplete", "has been deleted", true},
		{func(f *copyFacts) { f.SharedKey = "id" }, "incomplete", "the same key (id)", true},
		{func(f *copyFacts) { f.hasSkipped = true }, "incomplete", "has skipped", true},
		{func(f *copyFacts) { f.Child = "public.old" }, "incomplete", "public.old", true},
		{func(f *copyFacts) { f.Unlogged = []string{"public.fast"} }, "unknown", "unlogged", true},
		{func(f *copyFacts) { f.wasInterrupted = true }, "unknown", "an earlier copy", true},
		{func(f *copyFacts) { f.routingToken = "1f" }, "unknown", "transforms choose", true},
		{func(f *copyFacts) { f.MayHaveSurplus = true }, "unknown", "truncated or removed", true},
		{func(f *copyFacts) { f.hasPassingDoubt = true }, "unknown", "attached partition", true},
		{func(f *copyFacts) { f.MayHaveSkipped = true }, "unknown", "may have skipped", true},
		{func(f *copyFacts) { f.KeyProof = unproved }, "unknown", "message.key.columns", true},
		{func(f *copyFacts) { f.KeyDoubt = "1f" }, "unknown", "could not check", true},
		{func(f *copyFacts) { f.PublicationDoubt = "1f" }, "unknown", "ALTER PUBLICATION", true},
		{func(f *copyFacts) { f.MayBeEmptied = true }, "unknown", "also emptied", true},
		{func(f *copyFacts) { f.keyFailure = "denied" }, "unknown", "denied", true},
		{func(f *copyFacts) { f.omitsReplicated = true }, "unknown", "slot.stream.params", false},
		{func(f *copyFacts) { f.isHidden = true }, "unknown", "not been allowed", false},
		{func(f *copyFacts) { f.Unread = true }, "filling", "again", false},
		{func(f *copyFacts) { f.awaitsSharer = true }, "filling", "a table of the topic", false},
		{func(f *copyFacts) { f.isInSnapshot = true }, "filling", "has not finished", false},
		{func(f *copyFacts) { f.IsWhole = false }, "unknown", "no record of a snapshot", false},
		{func(f *copyFacts) { f.awaitsReview = true }, "unknown", "yet to check", false},
		{func(*copyFacts) {}, "complete", "", false},
	}
	for i, row := range rows {
		f := wholeCopy(definition{})
		for _, later := range rows[i:] {
			later.add(&f)
		}
		got := f.completeness()
		if string(got.State) != row.want || !strings.Contains(got.Reason, row.reason) || (got.remedy != "") != row.needsPerson {
			t.Errorf("row %d gives %+v, want %s with %q, and a remedy: %v", i, got, row.want, row.reason, row.needsPerson)
		}
	}
	assert.Equal(t, "without any evidence", copyFacts{}.completeness().State, tablesink.CopyUnknown)
}

func (r *running) wantVerdict(topic string, want tablesink.Completeness) {
	r.t.Helper()
	await.Until(r.t, fmt.Sprintf("the verdict %q about %s", want, topic), func() (bool, string) {
		report, _ := r.mode.topic.report.Load().(tablesink.SourceReport)
		return report.About(topic).State == want, string(report)
	})
}

// restart takes a task that streams. It waits for the end of that stream, which could otherwise take
// the changes that are meant for the next stream.
func (r *running) restart() *running {
	hasStreams := func(want int) func() bool {
		return func() (has bool) {
			r.change(func() { has = r.streams == want })
			return has
		}
	}
	await.True(r.t, "the stream", hasStreams(1))
	r.stop()
	await.True(r.t, "the end of the stream", hasStreams(0))
	return r.start(recipe...)
}

func (r *running) wantMark(event, want string) {
	r.t.Helper()
	records := r.want(event)
	headers := records[len(records)-1].Headers
	assert.Equal(r.t, "the mark of "+event, headers[len(headers)-1].Data.Value, any(want))
	r.task.Commit(records...)
}

func TestASkippedRecordMakesACopyIncompleteUntilItIsCopiedAnew(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start(recipe...).wantAndCommit("r1")
	r.wantVerdict(itemsTopic, tablesink.CopyComplete)
	r.wantVerdict("shop.public.other", tablesink.CopyUnknown)

	mark := r.source.(kafkaclient.SkipRecorder).Skipped(itemsTopic)
	assert.NoError(t, connector{}.ValidateOffsets(config(), []connect.Position{*mark}))
	r.task.Commit(connect.Record{Position: mark})
	r.wantVerdict(itemsTopic, tablesink.CopyIncomplete)

	r.restart().wantStatus("has skipped a row or a change of public.items")
	r.commit(7, itemsOID, "items", "7")
	r.wantMark("c7", tablesink.TableFilling)

	assert.NoError(t, r.start(append(recipe, "table.include.list=public.none")...).read())
	r.task.Commit(r.unread...)
	assert.Equal(t, "the mark", assert.Must(r.task.Offset(t.Context(), mark.Partition)) == nil, true)
}

func TestHeartbeatsAndTransactionsAreCopiesOfNoTable(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start(recipe...).wantAndCommit("r1")
	r.wantVerdict(itemsTopic, tablesink.CopyComplete)
	r.wantVerdict("__debezium-heartbeat.shop", "")
	r.wantVerdict("shop.transaction", "")
}

func TestAnEarlierReleaseMayHaveSkippedRecords(t *testing.T) {
	for _, setting := range []string{"errors.tolerance=all", "event.processing.failure.handling.mode=warn"} {
		r := newExactCopy(t, 1) // Its definition has no ColumnCount.
		r.start(recipe...).wantAndCommit("r1")
		assert.NoError(t, r.start(append(recipe, setting)...).read())
		r.task.Commit(r.unread...)
		r.start(recipe...).wantStatus("may have skipped")
	}
}

func TestAnExactCopyWarnsOfAStandby(t *testing.T) {
	r := newExactCopy(t, 1)
	r.facts.Standby = true
	r.start(recipe...).wantAndCommit("r1")
	assert.Equal(t, "the warning", strings.Contains(r.mode.topic.log.String(), "an exact copy needs a primary server"), true)
}

func TestChildTablesRefuseOnlyANewCopy(t *testing.T) {
	r := newExactCopy(t, 1)
	r.tables[0].Children = []string{"public.items_2026"}
	r.start(recipe...).wantFailure("public.items_2026", childRemedy)

	r.change(func() { r.tables[0].Children = nil })
	r.start(recipe...).wantAndCommit("r1")
	r.change(func() { r.tables[0].Children = []string{"public.items_2026"} })
	r.restart().wantVerdict(itemsTopic, tablesink.CopyIncomplete)
	r.commit(7, itemsOID, "items", "7")
	r.wantMark("c7", tablesink.TableFilling)
}
