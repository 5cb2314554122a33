// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/service/connect/plan"
	"gregor/internal/testing/assert"
)

func TestRestartsBackOff(t *testing.T) {
	for _, c := range []struct {
		name, want string
		failsAt    func(second int) bool
	}{
		{"it never fails", "[]", func(int) bool { return false }},
		{"it always fails", "[10 31 72 153 314 615 916]", func(int) bool { return true }},
		{"somebody restarts it first", "[]", func(s int) bool { return s < 5 }},
		{"it fails again soon", "[10 120]", func(s int) bool { return s <= 10 || (s >= 100 && s <= 120) }},
		{"it fails again much later", "[10 910]", func(s int) bool { return s <= 10 || (s >= 900 && s <= 910) }},
	} {
		all, got := restarts{}, []int{}
		for second := range 1000 {
			failed := map[plan.Job]bool{}
			if c.failsAt(second) {
				failed[plan.Job{Connector: "c"}] = true
			}
			if len(all.due(failed, time.Unix(int64(second), 0))) > 0 {
				got = append(got, second)
			}
		}
		assert.Equal(t, c.name+": seconds of the restarts", fmt.Sprint(got), c.want)
	}
}
