// SPDX-License-Identifier: Apache-2.0

package file

import (
	"fmt"
	"os"
	"testing"

	"gregor/internal/testing/assert"
)

// Closing the file under the task stands for NFS's ESTALE: both make every further call on it fail.
func TestDeadHandleHoldsNothingUp(t *testing.T) {
	for name, c := range map[string]struct {
		change func(f *fixture)
		want   string
	}{
		"the same file": {func(*fixture) {}, "[unread after]"},
		"renamed":       {func(f *fixture) { f.rename("app.log", "app.log.1") }, "[unread after]"},
		"deleted":       {func(f *fixture) { assert.NoError(f.t, os.Remove(f.path("app.log"))) }, "[after]"},
	} {
		for _, scanFirst := range []bool{true, false} {
			f := newFixture(t)
			f.append("app.log", "before\n")
			f.drain()
			f.append("app.log", "unread\n")
			f.tailer.logs[0].generations[0].content.close()
			c.change(f)
			f.append("app.log", "after\n")
			f.poll(scanFirst)
			var got []any
			for _, r := range f.drain() {
				got = append(got, r.Value.Value)
			}
			if fmt.Sprint(got) != c.want {
				t.Errorf("%s (scan first: %t): read %v, want %s", name, scanFirst, got, c.want)
			}
		}
	}
}
