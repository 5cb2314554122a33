// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"gregor/connect"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// captureOf returns a capture that has stored the definition of public.items, unless that is zero.
func captureOf(o *options, items definition) *capture {
	c := &capture{options: o, states: assert.Must(o.newTableStates(nil, "token"))}
	c.states.remember("public.items", items)
	return c
}

func positionTexts(records []connect.Record) (texts []string) {
	for _, r := range records {
		texts = append(texts, string(assert.Must(json.Marshal([]map[string]any{r.Position.Partition, r.Position.Offset}))))
	}
	return texts
}

func TestTheStoredFormOfATable(t *testing.T) {
	const (
		id              = "public.items"
		tablePartition  = `[{"gregor.table":"public.items","server":"shop"},`
		markedPartition = `[{"gregor.skipped":"topic","server":"shop"},`
	)
	x := captureOf(optionsOf(recipe...), definition{}).states
	want := func(step string, next tableState, texts ...string) {
		t.Helper()
		assert.Equal(t, "the positions after "+step, positionTexts(x.update(id, next)), texts)
	}

	d := definition{OID: 7, Schema: "public"}
	want("a definition", x.of(id).withDefinition(d), tablePartition+`{"definition":"{\"oid\":7,\"schema\":\"public\"}"}]`)
	want("a lock", x.of(id).withLock("topic"))
	want("a review", x.of(id).beforeReview())
	assert.Equal(t, "new marks before a failure", x.hasNewMarks, false)

	want("a failure", x.of(id).afterFailure(givenUpTable{topic: "topic", cause: "why", token: "a"}),
		markedPartition+`{"cause":"why","given_up":"public.items","skipped":true,"token":"a"}]`)
	assert.Equal(t, "new marks after a failure", x.hasNewMarks, true)
	want("the token", x.of(id).withoutToken(), markedPartition+`{"cause":"why","given_up":"public.items","skipped":true,"token":""}]`)
	want("the end of the log", x.of(id).resumingAt(100))
	want("the refill", x.of(id).resumed(d),
		tablePartition+`{"definition":"{\"oid\":7,\"schema\":\"public\",\"revision\":1,\"unread\":true,\"lost_rows\":true}"}]`,
		markedPartition+`null]`)

	want("the table's end", x.of(id).withDefinition(definition{}), tablePartition+`null]`)
	assert.Equal(t, "the tables in memory", len(x.byID), 0)
}

// storedText describes what must survive a restart.
func storedText(s tableState) string {
	text := s.definition().encode() + s.ignoredToken
	if s.isGivenUp() {
		text += s.givenUp.topic + "/" + s.givenUp.cause + "/" + s.givenUp.token
	}
	return text
}

// A transition that changed its argument would also hide that change from update.
func TestARestartFindsTheStateAfterAnyTransitions(t *testing.T) {
	const id = "public.items"
	random, o := seeds.Random(t), optionsOf(recipe...)
	small := func() uint32 { return 1 + random.Uint32N(3) }
	token := func() string { return oidText(small()) }
	transitions := []func(tableState) tableState{
		tableState.outdated, tableState.withSkipDoubt, tableState.afterUnsentChange, tableState.withoutSentKeys, tableState.afterChunk,
		tableState.withoutKeyDoubt, tableState.withoutNewPartitions, tableState.withoutToken, tableState.withoutMark,
		tableState.beforeReview,
		func(s tableState) tableState { return s.withDefinition(itemsDefinition()) },
		func(s tableState) tableState { return s.withDefinition(definition{}) },
		func(s tableState) tableState { return s.resumed(itemsDefinition()) },
		func(s tableState) tableState { return s.afterJob(s.definition().cause()) },
		func(s tableState) tableState { return s.withSentColumns([]string{"id", token()}) },
		func(s tableState) tableState { return s.afterFirstChange(small(), small()) },
		func(s tableState) tableState { return s.afterReadingPartitions([]leaf{{small(), token()}}) },
		func(s tableState) tableState { return s.afterKeySearch(token()) },
		func(s tableState) tableState { return s.withSharedKey([]string{"id"}, token()) },
		func(s tableState) tableState { return s.afterLosingKeys(small() == 1, token()) },
		func(s tableState) tableState {
			return s.afterFailure(givenUpTable{topic: "topic", cause: "why", token: token()})
		},
		func(s tableState) tableState { return s.afterTokens([]string{token()}, "topic") },
		func(s tableState) tableState { return s.withIgnoredChanges(token()[:random.IntN(2)]) },
		func(s tableState) tableState { return s.afterWait(token(), time.Time{}) },
	}

	x := captureOf(o, definition{}).states
	var stored []connect.Position
	for range 2000 {
		n, old := random.IntN(len(transitions)), x.of(id)
		before := storedText(old)
		for _, r := range x.update(id, transitions[n](old)) {
			isReplaced := func(p connect.Position) bool { return positionKey(p) == positionKey(*r.Position) }
			stored = append(slices.DeleteFunc(stored, isReplaced), *r.Position)
		}

		if after := storedText(old); after != before {
			t.Fatalf("transition %d has changed its argument from %s to %s", n, before, after)
		}
		restarted := assert.Must(o.newTableStates(stored, "token"))
		if got, want := storedText(restarted.of(id)), storedText(x.of(id)); got != want {
			t.Fatalf("after transition %d, a restart finds %s, want %s", n, got, want)
		}
	}
}

func positionKey(p connect.Position) string { return string(assert.Must(json.Marshal(p.Partition))) }
