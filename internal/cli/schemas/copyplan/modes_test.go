// SPDX-License-Identifier: Apache-2.0

package copyplan

import (
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestAReadOnlyTarget(t *testing.T) {
	const a1, inContext = `a 1 1 "int";`, `:.c:a 1 1 "int";`
	const refused = "the registry has the mode READONLY in the target"
	for _, c := range []struct{ what, source, target, want string }{
		{"two subjects", a1 + `b 1 2 "long"`, "mode - READONLY", refused},
		{"only a deletion", `a 1 1 "int" deleted`, a1 + "mode - READONLY", refused},
		{"only a configuration", "config a level FULL", "mode - READONLY", refused},
		{"only a reservation", a1 + "max 5", a1 + "mode - READONLY", refused},
		{"a context that inherits the mode", inContext, "mode - READONLY", refused},
		{"a writable context", inContext, "mode - READONLY; mode :.c: READWRITE", "enter(:.c:) +:.c:a/1 leave(:.c:=READWRITE)"},
		{"a resumed copy into that context", inContext, "mode - READONLY; mode :.c: IMPORT", "+:.c:a/1 leave(:.c:=READWRITE) 0 refused, 1 warnings"},
		{"a mode that overrides the subject's", a1, "mode - READONLY_OVERRIDE; mode a READWRITE", "the registry has the mode READONLY_OVERRIDE in the target"},
		{"a subject that is not written to", a1 + `b 1 2 "long"`, a1 + "mode a READONLY", "enter() +b/1 leave(=READWRITE)"},
	} {
		plan := New(registry(c.source), registry(c.target))
		got := strings.TrimSpace(steps(plan))
		if len(plan.Conflicts) > 0 {
			got = strings.Join(plan.Conflicts, "; ")
		}
		assert.Equal(t, c.what, got, c.want)
	}
}
