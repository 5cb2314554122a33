// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

const stopTable = "gregor.exact.copy.on.failure=stop_table"

// tableCopy is a copy of items that gives up tables, under a worker that stores all that it reads.
type tableCopy struct {
	*running
	// events has the operation and the header of each record since the last call of wantEvents.
	events []string
}

func newTableCopy(t *testing.T) *tableCopy {
	c := &tableCopy{running: newExactCopy(t, 1)}
	c.startWith(stopTable)
	c.wantEvents("r complete:1")
	c.awaitVerdict(tablesink.CopyComplete)
	return c
}

// startWith waits for the end of the earlier stream, which could take the changes for the next one.
func (c *tableCopy) startWith(settings ...string) {
	c.stop()
	await.True(c.t, "the end of the stream", func() (hasEnded bool) {
		c.change(func() { hasEnded = c.streams == 0 })
		return hasEnded
	})
	c.start(slices.Concat(recipe, settings)...)
}

func (c *tableCopy) report() tablesink.SourceReport {
	return c.mode.topic.report.Load().(tablesink.SourceReport)
}

func (c *tableCopy) runUntil(what string, isDone func() bool) {
	c.t.Helper()
	await.Until(c.t, what, func() (bool, string) {
		ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Millisecond)
		defer cancel()
		records, err := c.source.Read(ctx)
		if err != nil {
			c.t.Fatalf("the task has failed: %v", err)
		}
		for _, r := range records {
			if envelope, ok := r.Value.Value.(connect.Struct); ok {
				mark := "unmarked"
				if len(r.Headers) > 0 {
					mark = fmt.Sprint(r.Headers[len(r.Headers)-1].Data.Value)
				}
				c.events = append(c.events, fmt.Sprint(envelope.Get("op"), " ", mark))
			}
		}

		c.task.Commit(records...)
		assert.NoError(c.t, c.source.(connect.Acknowledger).Acked(ctx, records))
		return isDone(), fmt.Sprint(c.events, c.report())
	})
}

func (c *tableCopy) wantEvents(want ...string) {
	c.t.Helper()
	c.runUntil(fmt.Sprint(want), func() bool { return len(c.events) >= len(want) })
	assert.Equal(c.t, "the events", c.events, want)
	c.events = nil
}

func (c *tableCopy) awaitVerdict(want tablesink.Completeness) {
	c.t.Helper()
	c.runUntil("the verdict "+string(want), func() bool { return c.report().About(itemsTopic).State == want })
}

// advisedSetting returns the last word of the command in the report.
func (c *tableCopy) advisedSetting() (setting string) {
	c.t.Helper()
	c.awaitVerdict(tablesink.CopyIncomplete)
	c.runUntil("a command", func() (isFound bool) {
		if tables, count := c.report().GivenUp(); count == 1 {
			_, setting, isFound = strings.Cut(tables[0].Remedy, "run: gregor connect set "+c.task.Name+" ")
		}
		return isFound
	})
	return setting
}

// wantPassedOver wants the slot to move past a change of items that does not become a record.
func (c *tableCopy) wantPassedOver() {
	c.t.Helper()
	c.commit(7, itemsOID, "items", "7")
	c.awaitEndOfLog()
	c.wantEvents()
	c.awaitVerdict(tablesink.CopyIncomplete)
}

func (c *tableCopy) wantRefill() {
	c.t.Helper()
	c.wantEvents("t filling", "r complete:1")
	c.awaitVerdict(tablesink.CopyComplete)
}

func (c *tableCopy) retype(name string) {
	c.change(func() { c.definitions[0].Columns["mood"] = columnDefinition{Type: name} })
}

func TestATableStaysGivenUpUntilItIsCopiedAgain(t *testing.T) {
	for cause, migrate := range map[string]func(*server){
		"from mood to jsonb":          func(s *server) { s.definitions[0].Columns["mood"] = columnDefinition{Type: "jsonb"} },
		"dropped, renamed":            func(s *server) { s.definitions = nil },
		"its key has changed":         func(s *server) { s.definitions[0].Key = []string{"mood"} },
		"needs a primary key":         func(s *server) { s.definitions[0].Key = nil },
		"joined the publication anew": func(s *server) { s.definitions[0].Membership = "2" },
		"dropped or detached":         func(s *server) { delete(s.definitions[0].Files, 5) },
		"generated column":            func(s *server) { s.definitions[0].Columns["twice"] = columnDefinition{Generated: "s"} },
		"lacks some operations":       func(s *server) { s.definitions[0].LacksOperations = true },
		"REPLICA IDENTITY FULL":       func(s *server) { s.tables[0].Identity = "d" },
		"columns are NOT NULL":        func(s *server) { s.keyless = true },
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			c := newTableCopy(t)
			c.change(func() { migrate(c.server) })
			if c.keyless { // Only a snapshot finds this cause here.
				c.startWith(stopTable, "snapshot.mode=always")
			}
			again := c.advisedSetting()
			c.wantStatus(cause)
			c.wantPassedOver()

			// Neither undoing the migration nor removing the setting brings back the lost change.
			c.change(func() {
				c.definitions = []definition{itemsDefinition()}
				c.tables[0].Identity, c.keyless = "f", false
			})
			c.startWith()
			c.wantPassedOver()

			c.startWith(stopTable, again)
			c.wantRefill()
		})
	}
}

func TestATokenCopiesATableOnlyOnce(t *testing.T) {
	c := newTableCopy(t)
	c.retype("jsonb")
	again := c.advisedSetting()
	c.startWith(stopTable, again)
	c.wantRefill()

	c.retype("xml")
	c.awaitVerdict(tablesink.CopyIncomplete)
	c.startWith(stopTable, again)
	c.wantPassedOver()
	assert.Equal(t, "the new token is the used one", c.advisedSetting() == again, false)
}

func TestARefillFollowsTheBacklogAndSurvivesRestarts(t *testing.T) {
	c := newTableCopy(t)
	c.retype("jsonb")
	again := c.advisedSetting()
	c.change(func() { c.view.LogEnd = 900 })
	c.startWith(stopTable, again)
	c.wantPassedOver()
	c.wantPassedOver()

	c.change(func() { c.facts.LogEnd, c.writers = 900, []map[string]string{{"id": "1"}} })
	c.startWith(stopTable)
	c.awaitVerdict(tablesink.CopyFilling)
	c.stop()
	c.change(func() { c.writers = nil })
	c.startWith(stopTable)
	c.wantRefill()
}

func TestATableThatIsGoneNeedsNobodyOnceThatIsAccepted(t *testing.T) {
	for _, isUnlisted := range []bool{false, true} {
		c := newTableCopy(t)
		c.change(func() { c.definitions = nil })
		setting := c.advisedSetting()
		if isUnlisted {
			setting = "table.include.list=public.none"
		}
		c.startWith(stopTable, setting)
		c.wantPassedOver()
		_, count := c.report().GivenUp()
		assert.Equal(t, "the tables that need a person", count, 0)

		c.stop()
		c.change(func() { c.definitions = []definition{itemsDefinition()} })
		c.startWith(stopTable)
		c.wantRefill()
	}
}

// Release 0.7 calls a topic incomplete if this source partition has any offset.
func TestAReportedMarkIsStoredAsThatOfASkippedRecord(t *testing.T) {
	c := newTableCopy(t)
	c.retype("jsonb")
	c.awaitVerdict(tablesink.CopyIncomplete)
	mark := assert.Must(c.task.Offset(t.Context(), map[string]any{"server": "shop", "gregor.skipped": itemsTopic}))
	assert.Equal(t, "the member skipped", mark["skipped"], any(true))
	assert.NoError(t, connector{}.ValidateOffsets(config(), assert.Must(c.task.Offsets(t.Context()))))
}

func TestWhatStillStopsTheWholeCopy(t *testing.T) {
	c := newTableCopy(t)
	c.startWith()
	c.retype("jsonb")
	c.wantFailure("a copy of public.items cannot follow")

	first := newExactCopy(t, 1)
	first.definitions[0].Key = nil
	first.start(append(recipe, stopTable)...).wantFailure("needs a primary key")

	for setting, want := range map[string]string{stopTable: "truncate=follow", againProperty + "=public.items": "list of the tokens"} {
		if _, err := Plugin().Configure(config("gregor.exact.copy=true", setting)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want an error with %q", setting, err, want)
		}
	}
}

func TestATableThatGoesWhileItIsReadAgainIsNotComplete(t *testing.T) {
	t.Parallel()
	c := newTableCopy(t)
	c.stop()
	c.mode.topic.id.Store(2)
	c.change(func() { c.view.Table++ })              // The job begins again and again.
	c.startWith("status.update.interval.ms=3600000") // No second review finds that the table is gone.
	c.awaitVerdict(tablesink.CopyFilling)

	c.change(func() { c.tables[0].Streamed = false })
	c.wantFailure(causeGone)
	assert.Equal(t, "the verdict", c.report().About(itemsTopic).State, tablesink.CopyFilling)
}

func TestATopicIsNotCompleteWhileATableThatMayBeRoutedToItIsGivenUp(t *testing.T) {
	c := newTableCopy(t)
	c.stop()
	c.task.Commit(connect.Record{Position: &connect.Position{
		Partition: map[string]any{"server": "shop", skippedMember: "shop.public.old_items"},
		Offset:    map[string]any{"skipped": true, givenUpMember: "public.old_items", tokenMember: "38b06d76"},
	}})
	c.startWith(stopTable)
	c.awaitVerdict(tablesink.CopyComplete)

	c.startWith(stopTable, "transforms=t", "transforms.t.type=RegexRouter")
	c.awaitVerdict(tablesink.CopyIncomplete)
}

func TestAPublicationThatWasAlteredAndRestoredNeedsAPerson(t *testing.T) {
	t.Parallel()
	c := newTableCopy(t)
	alter := func(version uint32, settings string) {
		c.change(func() { c.definitions[0].PublicationVersion, c.definitions[0].PublicationSettings = version, settings })
		c.runUntil("a review", func() bool { return c.stored("public.items").PublicationVersion == version })
	}
	alter(1, "the first owner")
	alter(2, "another owner")
	assert.Equal(t, "the doubt after a change of the owner", c.stored("public.items").PublicationDoubt, "")

	alter(3, "another owner")
	c.awaitVerdict(tablesink.CopyUnknown)
	c.startWith(stopTable, confirmProperty+"=00000001,00000003")
	c.wantEvents("r complete:1")

	alter(4, "another owner")
	c.awaitVerdict(tablesink.CopyUnknown)
	c.startWith(stopTable, c.running.advisedSetting())
	c.wantRefill()
}
