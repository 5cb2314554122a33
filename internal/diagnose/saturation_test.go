// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/condition"
)

func TestADiskForTheJournalIsAdvisedOnlyIfItHasNone(t *testing.T) {
	for name, c := range map[string]struct {
		journals []activity.JournalDisk
		advised  bool
	}{
		"one disk":          {nil, true},
		"two disks":         {[]activity.JournalDisk{{Path: "/journal"}}, false},
		"an unmounted disk": {[]activity.JournalDisk{{Path: "/journal", SharesDataDisk: true}}, true},
	} {
		f := healthy()
		f.Brokers[2].JournalDisks = c.journals
		f.relay(condition.Condition{Kind: condition.DiskSaturated, Node: 2, Dir: "/data", Rate: 8e6})

		detail := fmt.Sprint(f.saturatedDisks()[0].Detail)
		if strings.Contains(detail, "its own disk") != c.advised {
			t.Errorf("%s: %q, want the advice: %t", name, detail, c.advised)
		}
	}
}
