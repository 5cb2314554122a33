// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"io"
	"slices"
	"strings"
	"testing"
)

func TestConfigWords(t *testing.T) {
	t.Parallel()
	if got := splitConfigs("a=1,b=[x,y],c="); !slices.Equal(got, []string{"a=1", "b=[x,y]", "c="}) {
		t.Errorf("%q", got)
	}
	e := &Env{Out: io.Discard, Err: io.Discard}
	tool := newConfigsTool(e)
	if err := tool.o.Parse([]string{"--add-config", "a=1,b=[x,y], c ="}); err != nil {
		t.Fatal(err)
	}
	m, err := tool.toAdd()
	if err != nil || len(m) != 3 || m["b"] != "x,y" || m["c"] != "" {
		t.Errorf("%v, %v", m, err)
	}
	rule, err := parsePartitionRule("t.*:2-4")
	if err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string][]int32{"tx": {2, 3}, "x": nil} {
		if got, err := rule.of(topic, []int32{0, 1, 2, 3, 4}); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v", topic, got, err)
		}
	}
	if _, err := parseAssignment("1:2,1"); err == nil {
		t.Error("unequal replica lists are taken")
	}
	if _, _, err := parseDeletions([]byte(`{"partitions":[{"topic":"a","partition":0,"offset":1},{"topic":"a","partition":0,"offset":2}]}`)); err == nil || !strings.Contains(err.Error(), "duplicate") {
		t.Error(err)
	}
}
