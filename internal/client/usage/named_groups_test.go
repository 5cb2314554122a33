// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"errors"
	"strings"
	"testing"

	"gregor/internal/client/admin"
	"gregor/internal/client/retention"
)

func TestNamedGroup(t *testing.T) {
	partitions := []retention.Extent{{Start: 10, End: 30, Size: 200}, {Start: 0, End: 5, Size: 50}}
	for name, c := range map[string]struct {
		group          NamedGroup
		holds, warning string
	}{
		"no such group":     {NamedGroup{}, "does not exist, and so holds up to about 25 records", "--to start --topic jobs --execute"},
		"hidden":            {NamedGroup{Err: errors.New("denied")}, "unknown: denied", "unknown whether"},
		"a new share group": {NamedGroup{Type: admin.ShareGroup}, "25 records", ""},
		"one offset":        {NamedGroup{Type: "classic", positions: map[int32]int64{0: 25}}, "10 records (100 B)", "--execute --partition 1"},
		"all finished":      {NamedGroup{Type: "classic", positions: map[int32]int64{0: 30, 1: 5}}, "holds no records", ""},
		"outside the logs":  {NamedGroup{Type: "classic", positions: map[int32]int64{0: 2, 1: 6}}, "25 records", ""},
	} {
		c.group.ID, c.group.Topic = "workers", "jobs"
		if got := c.group.Describe(partitions); !strings.Contains(got, c.holds) {
			t.Errorf("%s: got %q, want %q in it", name, got, c.holds)
		}
		if got := c.group.Warning(len(partitions)); !strings.Contains(got, c.warning) || (got == "") != (c.warning == "") {
			t.Errorf("%s: got the warning %q, want one with %q", name, got, c.warning)
		}
	}
}

func TestHarmOfTrimmingNamesOnlyGroupsThatLoseRecords(t *testing.T) {
	groups := []NamedGroup{{ID: "ahead", positions: map[int32]int64{1: 20}}, {ID: "behind", positions: map[int32]int64{1: 17}}, {ID: "new"}}
	got := HarmOfTrimming(groups, map[int32]retention.Extent{1: {Start: 10, End: 20}})
	if want := ": behind loses up to 3 unfinished records, and new loses up to 10 unfinished records."; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}
