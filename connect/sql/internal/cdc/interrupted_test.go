// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"slices"
	"testing"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/service/connect/kafkaclient"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

// wantDoubtUntilTheTopicIsDeleted also checks that the doubt survives a restart.
func (r *running) wantDoubtUntilTheTopicIsDeleted() {
	r.t.Helper()
	r.start(recipe...).wantStatus("the topic of public.items has records of an earlier copy")
	r.wantVerdict(itemsTopic, tablesink.CopyUnknown)
	r.mode.topic.id.Add(1)
	r.wantMark("r1", "complete:2")
	r.wantVerdict(itemsTopic, tablesink.CopyComplete)
}

func TestANewSlotDoesNotCompleteATopicWithEarlierRecords(t *testing.T) {
	r := newExactCopy(t, 1)
	r.mode.topic.id.Store(1)
	r.mode.topic.isUsed.Store(true)
	r.start(recipe...).wantAndCommit("r1")
	r.wantDoubtUntilTheTopicIsDeleted()
	assert.NoError(t, connector{}.ValidateOffsets(config(), assert.Must(r.task.Offsets(t.Context()))))
}

func TestATableThatWasOffTheListsMayLackDeletes(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start(recipe...).wantAndCommit("r1")
	assert.NoError(t, r.start(append(recipe, "table.include.list=public.none")...).read())
	r.task.Commit(r.unread...)
	r.start(recipe...).wantAndCommit("r1")
	r.wantDoubtUntilTheTopicIsDeleted()
}

// The first run is killed before it has stored the offset of a row.
func TestTheRecordsOfAnUnfinishedFirstRunCauseNoDoubt(t *testing.T) {
	r := newExactCopy(t, 1)
	r.mode.topic.id.Store(1)
	r.start(recipe...).want("r1")
	r.mode.topic.isUsed.Store(true)
	r.start(recipe...).wantAndCommit("r1")
	r.wantVerdict(itemsTopic, tablesink.CopyComplete)
}

func TestOnlyTheMarksOfThisConnectorApply(t *testing.T) {
	mark := func(prefix, topic string) connect.Position {
		return connect.Position{
			Partition: map[string]any{"server": prefix, interruptedMember: topic}, Offset: map[string]any{topicIDMember: "7"},
		}
	}
	got := interruptedTopics("shop", []connect.Position{mark("shop", "a"), mark("other", "b")})
	assert.Equal(t, "the marked topics", got, map[string]string{"a": "7"})
}

// removeOffsets removes the stored positions that match, as a request of the REST API does.
func (r *running) removeOffsets(matches func(connect.Position) bool) {
	r.task.Stop()
	for _, p := range assert.Must(r.task.Offsets(r.t.Context())) {
		if matches(p) {
			r.task.Commit(connect.Record{Position: &connect.Position{Partition: p.Partition}})
		}
	}
}

func isOfLog(p connect.Position) bool { return len(p.Partition) == 1 }
func isAny(connect.Position) bool     { return true }

// A connector under a new name has no offsets either, so the first case covers it.
func TestLostOffsetsDoNotCompleteACopyThatHasSkippedRecords(t *testing.T) {
	for name, matches := range map[string]func(connect.Position) bool{
		"all offsets":              isAny,
		"the position in the log":  isOfLog,
		"all except for the log's": func(p connect.Position) bool { return !isOfLog(p) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newExactCopy(t, 1)
			r.start(recipe...).wantAndCommit("r1")
			r.task.Commit(connect.Record{Position: r.source.(kafkaclient.SkipRecorder).Skipped(itemsTopic)})
			r.mode.topic.isUsed.Store(true)

			r.removeOffsets(matches)
			r.start(recipe...).wantMark("r1", tablesink.TableFilling)
			r.task.Commit(r.unread...)
			r.wantDoubtUntilTheTopicIsDeleted()
		})
	}
}

func TestAResetDoesNotForgetATableThatIsOffTheLists(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start(recipe...).wantAndCommit("r1")
	r.mode.topic.isUsed.Store(true)
	r.removeOffsets(isAny)
	r.change(func() { r.definitions = nil })
	assert.NoError(t, r.start(append(recipe, "table.include.list=public.none")...).read())

	r.task.Stop()
	r.change(func() { r.definitions = []definition{itemsDefinition()} })
	r.start(recipe...).wantAndCommit("r1")
	r.wantStatus("has records of an earlier copy")
}

func TestACopyThatWasNotExactForAWhileMayLackDeletes(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start(recipe...).wantAndCommit("r1")
	r.mode.topic.isUsed.Store(true)
	assert.NoError(t, r.start("errors.tolerance=all").read())
	r.task.Commit(r.unread...)
	r.start(recipe...).wantMark("r1", tablesink.TableFilling)
}

func TestRemovingTheOffsetOfTheOnlyTableCausesNoDoubt(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start(recipe...).wantAndCommit("r1")
	r.mode.topic.isUsed.Store(true)
	r.removeOffsets(func(p connect.Position) bool { return p.Partition[tableMember] != nil })
	r.start(recipe...).wantMark("r1", "complete:1")
}

// Release 0.6 has stored definitions, but not that the copy is exact.
func TestAnUpgradeAndARestartCauseNoDoubt(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start(recipe...).wantAndCommit("r1")
	r.mode.topic.isUsed.Store(true)
	r.removeOffsets(func(p connect.Position) bool { return p.Partition[exactMember] != nil })
	for range 2 {
		assert.NoError(t, r.start(recipe...).read())
		r.wantVerdict(itemsTopic, tablesink.CopyComplete)
	}
}

func TestAFirstStartOnASlotThatWasMadeBeforehand(t *testing.T) {
	for transform, want := range map[string]tablesink.Completeness{
		"": tablesink.CopyComplete, "org.apache.kafka.connect.transforms.MaskField$Value": tablesink.CopyComplete,
		"RegexRouter": tablesink.CopyUnknown, // The task cannot find the topic, which may have earlier records.
	} {
		r := newExactCopy(t, 1)
		r.slot = &slotState{Plugin: "pgoutput", Local: true, Confirmed: 100}
		r.publication = &publicationState{Everything: true, C: true, U: true, D: true, T: true}
		r.tables[0].Streamed = true
		settings := slices.Clone(recipe)
		if transform != "" {
			settings = append(settings, "transforms=t", "transforms.t.type="+transform)
		}

		r.start(settings...).wantAndCommit("r1")
		if want == tablesink.CopyUnknown {
			r.wantStatus("may have records of an earlier copy")
		}
		r.wantVerdict(itemsTopic, want)
	}
}

func TestATrustedSlotThatIsAheadMayHaveSkippedChanges(t *testing.T) {
	trusting := append(slices.Clone(recipe), "offset.mismatch.strategy=trust_slot")
	r := newExactCopy(t, 1)
	r.start(trusting...).wantAndCommit("r1")
	r.start(trusting...).wantVerdict(itemsTopic, tablesink.CopyComplete)

	r.task.Stop()
	r.change(func() { r.slot.Confirmed, r.facts.LogEnd = 200, 200 })
	assert.NoError(t, r.start(trusting...).read())
	r.start(recipe...).wantStatus("may have skipped")
}

func TestAnExactCopySendsNoRowBeforeItsFirstOffsetIsStored(t *testing.T) {
	r := newExactCopy(t, 1).start(recipe...)
	r.hasAcked = true
	assert.NoError(t, r.read())
	assert.Equal(t, "the snapshot has begun", r.ran(`SELECT "id"`) >= 0, false)
	assert.NoError(t, r.source.(connect.Acknowledger).Acked(t.Context(), r.unread))
	r.want("r1")
}

func TestAnAlteredPositionMayHaveSkippedChanges(t *testing.T) {
	r := newExactCopy(t, 1)
	r.start(recipe...).wantAndCommit("r1")
	r.task.Stop()
	stored := assert.Must(r.task.Offsets(t.Context()))
	amend := func(requested ...connect.Position) []connect.Position {
		return connector{}.AmendOffsets(config(), stored, requested)
	}
	assert.Equal(t, "notes for the same offsets", len(amend(stored...)), 0)
	assert.Equal(t, "notes for a removal", len(amend(connect.Position{Partition: offset.Partition("shop")})), 0)

	moved := connect.Position{Partition: offset.Partition("shop"), Offset: map[string]any{"lsn": 200}}
	r.change(func() { r.facts.LogEnd = 200 })
	for _, p := range append(amend(append(slices.Clone(stored), moved)...), moved) {
		r.task.Commit(connect.Record{Position: &p})
	}
	r.start(recipe...).wantStatus("may have skipped")
	r.wantVerdict(itemsTopic, tablesink.CopyUnknown)
}
