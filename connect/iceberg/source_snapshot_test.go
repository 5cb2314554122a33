// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/internal/testing/assert"
)

func (w *fakeWorker) namesTable() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Contains(fmt.Sprint(w.backlog), "default.t")
}

func TestChangesWithoutASnapshotAreNotCalledComplete(t *testing.T) {
	event := func(op, mark string) string {
		return fmt.Sprintf(`1={"op":%q,"source":{"snapshot":%q},"after":{"v":"a"}}`, op, mark)
	}
	insert := event("c", "false")
	for name, c := range map[string]struct {
		first, second, header string
		isUnknown             bool
	}{
		"only changes":            {insert, event("u", "false"), "", true},
		"the rest of a snapshot":  {event("r", "true"), event("r", "last"), "", true},
		"an incremental snapshot": {event("r", "incremental"), insert, "", true},
		"unwrapped changes":       {`1={"v":"a"}`, `1=`, "__debezium.context.connectorName", true},
		"a snapshot":              {event("r", "first_in_data_collection"), insert, "", false},
		"a snapshot of one row":   {event("r", "last"), insert, "", false},
		"a later snapshot":        {insert, event("r", "first"), "", false},
		"a TRUNCATE":              {insert, event("t", "false"), "", false},
		"a snapshot under way":    {event("r", "first"), event("r", "true"), "", true},
		"other records":           {`1={"v":"a"}`, `1=`, "", false},
	} {
		r := newRig(t, 1, "mode=upsert schemaless.events.handling=accept")
		assert.Must(r.start())
		first := r.records(0, c.first)
		first[0].Headers = []connect.Header{{Key: c.header}}
		assert.NoError(t, r.task.Write(t.Context(), first))
		assert.NoError(t, r.commit(0))

		assert.Must(r.start())
		assert.NoError(t, r.commit(0, c.second))
		assert.Equal(t, name+": unknown", r.namesTable(), c.isUnknown)
		assert.Must(r.start())
		assert.Equal(t, name+": unknown after a restart", r.namesTable(), c.isUnknown)
		assert.Equal(t, name+": a gap", r.showsGap(), false)
	}
}

func TestATableIsCompleteOnlyWhileItsSourceSaysSo(t *testing.T) {
	type step struct {
		op, mark, header string
		isUnknown        bool
	}
	for name, steps := range map[string][]step{
		"a table that was empty": {{"c", "false", "complete:id", false}},
		"an interrupted snapshot": {
			{"r", "first", "filling", true}, {"u", "false", "unchanged", true}, {"r", "last", "complete:id", false},
			{"u", "false", "unchanged", false},
		},
		"a topic that was created again": {
			{"u", "false", "complete:old", true}, {"r", "incremental", "filling", true}, {"r", "incremental", "complete:id", false},
		},
		"a topic that was lost during a refill":   {{"r", "incremental", "filling", true}, {"r", "incremental", "complete:old", true}},
		"a topic with the last row of a snapshot": {{"r", "last", "complete:old", true}},
		"a truncated partition": {
			{"c", "false", "complete:id", false}, {"t", "incremental", "filling", true}, {"r", "incremental", "complete:id", false},
		},
		"a mirror": {{"r", "first", "filling", true}, {"r", "last", "complete:other", false}},
	} {
		r := newRig(t, 1, "mode=upsert schemaless.events.handling=accept")
		assert.Must(r.start())
		assert.Equal(t, name+": unknown while the topic is empty", r.namesTable(), true)
		for _, s := range steps {
			records := r.records(0, fmt.Sprintf(`1={"op":%q,"source":{"snapshot":%q},"after":{"v":"a"}}`, s.op, s.mark))
			records[0].Headers = []connect.Header{{Key: "__gregor.whole.table", Data: connect.Data{Value: s.header}}}
			assert.NoError(t, r.task.Write(t.Context(), records))
			assert.NoError(t, r.commit(0))
			assert.Equal(t, fmt.Sprint(name, s), r.namesTable(), s.isUnknown)
			assert.Must(r.start())
			assert.Equal(t, fmt.Sprint(name, s, " after a restart"), r.namesTable(), s.isUnknown)
		}
	}
}

func TestATableOfTheFirstLayoutIsCompleteOnlyWithEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		settings, removed string
		isUnknown         bool
	}{
		"begun at offset 0":     {"table.layout=1", "", false},
		"with an unknown start": {"table.layout=1", "gregor.log-starts", true},
		"with accepted gaps":    {"table.layout=1 gap.handling=accept", "", true},
		"that records its gaps": {"gap.handling=accept", "", false},
	} {
		r := newRig(t, 1, "mode=upsert "+c.settings)
		assert.Must(r.start())
		assert.NoError(t, r.commit(0, `1={"v":"a"}`))
		setProperty := func(name, value string) {
			tables, table := r.task.lake.catalog, tableName(r.task.config, "t")
			base := assert.Must(tables.Load(t.Context(), table)).Metadata
			assert.Must(tables.Commit(t.Context(), table, metadata.Change{Base: base, Properties: map[string]string{name: value}}))
		}
		if c.removed != "" {
			setProperty(c.removed, "null")
		}

		assert.Must(r.start())
		assert.Equal(t, name+": unknown", r.namesTable(), c.isUnknown)
		assert.Must(r.task.Flush(t.Context(), true))
		delete(r.config, gapSetting)
		assert.Must(r.start())
		assert.Equal(t, name+": unknown without the setting", r.namesTable(), c.isUnknown)
		assert.Equal(t, name+": a gap", r.showsGap(), false)

		setProperty("gregor.source-snapshot", "seen")
		assert.Must(r.start())
		assert.Equal(t, name+": unknown after a person has vouched for it", r.namesTable(), false)
	}
}

// The source's header describes the topic. It says nothing about the records that the table may have skipped.
func TestOnlyATruncateEndsTheDoubtAboutAnUnrecordedGap(t *testing.T) {
	r := newRig(t, 1, "mode=upsert schemaless.events.handling=accept table.layout=1 gap.handling=accept")
	send := func(op, snapshot string) {
		records := r.records(0, fmt.Sprintf(`1={"op":%q,"source":{"snapshot":%q},"after":{"v":"a"}}`, op, snapshot))
		records[0].Headers = []connect.Header{{Key: "__gregor.whole.table", Data: connect.Data{Value: "complete:id"}}}
		assert.NoError(t, r.task.Write(t.Context(), records))
		assert.NoError(t, r.commit(0))
	}
	assert.Must(r.start())
	assert.NoError(t, r.commit(0, `1={"v":"a"}`))

	assert.Must(r.start())
	send("u", "false")
	assert.Equal(t, "unknown after a change", r.namesTable(), true)
	send("r", "first")
	assert.Equal(t, "unknown after a snapshot, which repeats no delete", r.namesTable(), true)
	send("t", "false")
	assert.Equal(t, "unknown after a TRUNCATE", r.namesTable(), false)
}
