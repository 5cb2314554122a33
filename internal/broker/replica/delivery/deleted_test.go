// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"maps"
	"testing"
	"time"
)

func TestDeletedJobsAreReportedForAnHourAfterTheLast(t *testing.T) {
	var d deletedJobs
	began := time.Unix(1_800_000_000, 0)
	mailers, resizers := GroupTopic{Group: "mailers"}, GroupTopic{Group: "resizers"}
	d.add(mailers, 5, began)
	d.add(resizers, 1, began)
	d.add(mailers, 2, began.Add(30*time.Minute))

	for _, c := range []struct {
		after time.Duration
		want  map[GroupTopic]int64
	}{
		{59 * time.Minute, map[GroupTopic]int64{mailers: 7, resizers: 1}},
		{61 * time.Minute, map[GroupTopic]int64{mailers: 7}},
		{91 * time.Minute, nil},
	} {
		if got := d.recent(began.Add(c.after)); !maps.Equal(got, c.want) {
			t.Errorf("after %v: got %v, want %v", c.after, got, c.want)
		}
	}
}
