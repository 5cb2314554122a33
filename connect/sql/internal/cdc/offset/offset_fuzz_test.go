// SPDX-License-Identifier: Apache-2.0

package offset

import (
	"reflect"
	"testing"

	"gregor/internal/service/connect/position"
)

// FuzzParse checks that an accepted offset is stored and read again without a change.
func FuzzParse(f *testing.F) {
	f.Add(`{"lsn_proc":9,"messageType":"INSERT","lsn_commit":5,"txId":7,"ts_usec":1,"lsn_events_processed":3,"` + eventsPrefix + `a.b":2}`)
	f.Add(`{"lsn":9,"snapshot":"INITIAL","gregor.snapshot.table":2,"gregor.snapshot.key":"[\"a\"]","gregor.snapshot.check":"c"}`)
	f.Add(`{"lsn":9,"gregor.incremental":"{\"jobs\":[{\"table\":\"a.b\",\"key\":[\"1\"]}],\"signals\":{\"0\":{\"offset\":1,\"ms\":2}}}"}`)
	f.Add(`{"lsn":9,"snapshot":[true],"` + debeziumJobs + `":"[{\"incremental_snapshot_collections_id\":\"a.b\"}]"}`)

	f.Fuzz(func(t *testing.T, text string) {
		members, err := position.Decode([]byte(text))
		if err != nil {
			return
		}
		want, err := Parse(members)
		if err != nil {
			return
		}

		stored, err := position.Encode(want.Members())
		if err != nil {
			t.Fatalf("%s cannot be stored: %v", text, err)
		}
		got, err := parse(t, string(stored))
		if err != nil || !reflect.DeepEqual(got.Members(), want.Members()) {
			t.Fatalf("%s comes back as %v, %v; want %v", text, got.Members(), err, want.Members())
		}

		// The members have compared this state, in which empty and absent lists are the same.
		got.Incremental, want.Incremental = nil, nil
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%s comes back as %+v, want %+v", text, got, want)
		}
	})
}
