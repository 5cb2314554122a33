// SPDX-License-Identifier: Apache-2.0

package subjects

import (
	"slices"
	"testing"
)

// FuzzApply checks that after any record the indexes agree, a snapshot is unchanged, and a new schema gets an unused id.
func FuzzApply(f *testing.F) {
	f.Add(`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}`, ``)
	f.Add(`{"subject":":.c:t","version":2,"keytype":"SCHEMA"}`, `{"id":7,"schema":"\"long\"","md5":"AAAAAAAAAAAAAAAAAAAAAA==","deleted":true}`)
	f.Add(`{"subject":"s","version":2,"keytype":"SCHEMA"}`, `{"id":9,"schema":"R","references":[{"name":"R","subject":"s","version":2}]}`)
	f.Add(`{"keytype":"CONFIG","subject":null}`, `{"compatibilityLevel":"FULL"}`)
	f.Add(`{"keytype":"MODE","subject":"s"}`, `{"mode":"READONLY"}`)
	f.Add(`{"keytype":"DELETE_SUBJECT","subject":"s"}`, `{"version":1}`)
	f.Add(`{"keytype":"CLEAR_SUBJECT"}`, `{}`)
	f.Add(`{"keytype":"NOOP"}`, `{"id":40}`)

	f.Fuzz(func(t *testing.T, key, value string) {
		l, name := &topic{State: NewState(""), t: t}, Name{Subject: "s"}
		l.apply(l.Register(name, request(`"int"`)))
		before := l.Snapshot()
		versions := slices.Collect(before.All)

		if err := l.Apply(Record{[]byte(key), []byte(value)}); err != nil && !slices.Equal(slices.Collect(l.All), versions) {
			t.Fatalf("%s %s changes the versions, although it is refused: %v", key, value, err)
		}
		if !slices.Equal(slices.Collect(before.All), versions) || !before.Exists(name) {
			t.Fatalf("%s %s changes a snapshot", key, value)
		}
		for v := range l.All {
			for i, index := range l.indexes() {
				if found, _ := index.tree.Get(v); found != v || index.tree.Len() != l.byName.tree.Len() {
					t.Fatalf("after %s %s, index %d has %+v, want %+v", key, value, i, found, v)
				}
			}
			if v.ID > l.MaxID(v.Name.Context) {
				t.Fatalf("after %s %s, the id %d is not reserved", key, value, v.ID)
			}
		}

		fresh, highest := Name{Subject: "fresh"}, l.MaxID("")
		_, records, err := l.Register(fresh, request(`{"type":"fixed","name":"Fresh","size":1}`))
		if err != nil {
			return
		}
		l.apply(nil, records, nil)
		if v, err := l.Version(fresh, Latest, false); err != nil || v.ID <= highest {
			t.Fatalf("after %s %s, a new schema is %+v, %v; want an id above %d", key, value, v, err, highest)
		}
	})
}
