// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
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
		"a table that was empty":  {insert, insert, "__gregor.whole.table", false},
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
