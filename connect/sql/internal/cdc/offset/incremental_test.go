// SPDX-License-Identifier: Apache-2.0

package offset

import "testing"

func TestIncrementalSnapshotsInOffsets(t *testing.T) {
	const own = `{"jobs":[{"table":"public.a","key":["7"],"check":"c"}],"paused":true,"signals":{"0":{"offset":3,"ms":4}}}`
	const refused = "an error"
	for _, c := range []struct{ member, text, want string }{
		{incrementalMember, own, own},
		{incrementalMember, "{}", ""},
		{incrementalMember, "[", refused},
		{debeziumJobs, `[{"incremental_snapshot_collections_id":"public.a","incremental_snapshot_collections_additional_condition":"n = 1"}]`, `{"jobs":[{"table":"public.a","filter":"n = 1"}]}`},
	} {
		o, err := Parse(map[string]any{"lsn": 1, c.member: c.text})
		got, _ := o.Members()[incrementalMember].(string)
		if err != nil {
			got = refused
		}
		if got != c.want {
			t.Errorf("%s is stored again as %q, want %q", c.text, got, c.want)
		}
	}
}
