// SPDX-License-Identifier: Apache-2.0

package syslog

import (
	"strings"
	"testing"
	"time"
)

// FuzzParse checks that any datagram becomes a message whose parts are its own, and that what is not understood is kept.
func FuzzParse(f *testing.F) {
	f.Add(`<165>1 2003-10-11T22:14:15.003Z host app 12 ID47 [a@1 b="c\"\]" b="d"][e] ` + "\ufefftext")
	f.Add("<34>Oct 11 22:14:15 host su[12]: text")
	f.Add("<189>52: *Mar  1 2024 18:46:11.123 UTC: %SYS-5-CONFIG_I: text")
	f.Add("<0>2024-02-29T00:00:00+01:00 host app: text")

	now := time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, raw string) {
		m := parse(raw, now)
		if m.form == unknownForm && m.text != raw {
			t.Fatalf("%q is kept as %q", raw, m.text)
		}
		for _, part := range []string{m.host, m.app, m.process, m.id, m.text} {
			if !strings.Contains(raw, part) {
				t.Fatalf("%q has no part %q", raw, part)
			}
		}
		if m.priority < 0 || m.priority > 191 {
			t.Fatalf("%q has the priority %d", raw, m.priority)
		}
	})
}
