// SPDX-License-Identifier: Apache-2.0

package signals

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect/sql/internal/cdc/offset"
)

func TestSignals(t *testing.T) {
	before := offset.Incremental{Jobs: []offset.Job{{Table: "s.a", Key: []string{"1"}}, {Table: "s.b"}, {Table: "s.c", Cause: "key"}}}
	condition := func(table string) string {
		return `"data-collections":["s.b"],"additional-conditions":[{"data-collection":"` + table + `","filter":"n>1"}]}`
	}
	for _, c := range []struct{ kind, data, want string }{
		{Execute, `{"data-collections":["S.[ab]"],"type":"INCREMENTAL"}`, "[s.a s.b s.c s.a] false"},
		{Execute, `{"data-collections":["\"s\".\"d(1)\""],"type":"blocking"}`, "[s.a s.b s.c s.d(1)] false"},
		{Execute, "{" + condition("s.b"), "[s.a s.b s.c s.b n>1] false"},
		{Execute, "{" + condition("s.x"), "matches none of data-collections"},
		{Execute, `{"type":"blocking",` + condition("s.b"), "queries of its own"},
		{Execute, `{"data-collections":["s.a","b"]}`, `"b" matches no SCHEMA.TABLE`},
		{Execute, `{"data-collections":["("]}`, "the expression"},
		{Execute, `{"data-collections":["s.a"],"filter":"n>1"}`, `unknown field "filter"`},
		{Execute, `{"data-collections":[".*"],"additional-condition":"` + strings.Repeat("x", maxBytes/2) + `"}`, "fewer tables"},
		{Execute, `"` + strings.Repeat("x", maxBytes) + `"`, "longer than"},
		{Execute, `{"type":"full"}`, "neither incremental nor blocking"},
		{Execute, `null`, "names no table"},
		{Execute, `{`, "must be a JSON object"},
		{Stop, `{"data-collections":["s.a"]}`, "[s.b s.c] false"},
		{Stop, `null`, "[s.c] false"},
		{Pause, `null`, "[s.a s.b s.c] true"},
		{Log, `{"message":"m"}`, "[s.a s.b s.c] false"},
		{"snapshot", `null`, "is none of"},
	} {
		var after offset.Incremental
		s, err := FromRecord([]byte(`{"type":"` + c.kind + `","data":` + c.data + `}`))
		if err == nil {
			after, err = s.Apply(before, []string{"s.a", "s.b", "s.d(1)"})
		}

		var jobs []string
		for _, job := range after.Jobs {
			jobs = append(jobs, strings.TrimSpace(job.Table+" "+job.Filter))
		}
		got := fmt.Sprint(jobs, after.Paused)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s %.100s gives %.200s, want %s", c.kind, c.data, got, c.want)
		}
	}
}
