// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/diagnose"
)

func TestSearchThatHangsStillNamesTheDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := make(chan []diagnose.Cause)
		known := []diagnose.Cause{{Kind: diagnose.DiskHangs, Severity: diagnose.Problem, Nodes: []int32{3}}}
		reg := prometheus.NewRegistry()
		reg.MustRegister(NewCauses(func() []diagnose.Cause { return <-disk }, func() []diagnose.Cause { return known }))

		began := time.Now()
		for _, want := range []string{"causes_incomplete 1\n", `{kind="disk_hangs",node="3",severity="problem"} 1`} {
			if page := text(t, reg); !strings.Contains(page, want) {
				t.Errorf("the page lacks %s:\n%s", want, page)
			}
		}
		if took := time.Since(began); took != causesTimeout {
			t.Errorf("two scrapes took %v, want %v for the first alone", took, causesTimeout)
		}

		close(disk)
		synctest.Wait()
		if page := text(t, reg); strings.Contains(page, "disk_hangs") || !strings.Contains(page, "causes_incomplete 0") {
			t.Errorf("after the disk has returned, want a complete page without causes:\n%s", page)
		}
	})
}
