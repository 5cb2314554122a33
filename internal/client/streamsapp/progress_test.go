// SPDX-License-Identifier: Apache-2.0

package streamsapp

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/protocol/streamsoffset"
)

func TestProgressClaimsOnlyWhatTheOffsetsShow(t *testing.T) {
	commit := func(subtopology int32, late, since int64, ahead ...int64) kadm.OffsetResponse {
		m := streamsoffset.Metadata{Marks: map[string]int64{}, Merge: &streamsoffset.MergeState{Lanes: streamsoffset.Lanes{Ahead: ahead}}}
		m.SetSummary(7, streamsoffset.Summary{
			Task: streamsoffset.TaskID{Subtopology: subtopology}, Sources: 3, Late: late,
			WaitsFor: streamsoffset.TaskID{Partition: 2}, WaitingSince: since,
		})
		return kadm.OffsetResponse{Offset: kadm.Offset{At: 7, Metadata: m.String()}}
	}
	source, join, byJava := commit(0, 0, 0), commit(1, 5, 400), commit(1, 5, 400)
	byJava.At++

	type offsets = []kadm.OffsetResponse
	for name, c := range map[string]struct {
		offsets offsets
		members int
		want    string
	}{
		"running":           {offsets{source, join, join}, 1, "5 true unknown [{1_0 5 0_2 600}]"},
		"stopped":           {offsets{source, join, join}, 0, "5 true safe [{1_0 5  0}]"},
		"in a backlog":      {offsets{source, join, commit(1, 5, 0, 0, 9)}, 0, "5 true unsafe [{1_0 5  0}]"},
		"hidden topics":     {offsets{source}, 0, "0 false unknown []"},
		"continued by Java": {offsets{byJava}, 1, "-1 false unknown []"},
		"foreign metadata":  {offsets{{Offset: kadm.Offset{Metadata: "host-1"}}}, 0, "-1 false unknown []"},
	} {
		p := progressOf(c.offsets, c.members, 1000)
		if got := fmt.Sprintf("%d %v %s %v", p.LateRecords, p.Complete, p.GoingBack, p.Notable()); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
