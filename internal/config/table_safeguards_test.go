// SPDX-License-Identifier: Apache-2.0

package config

import "testing"

func TestKeepsLess(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		key, from, to string
		want          bool
	}{
		{"retention.ms", "1000", "999", true},
		{"retention.ms", "1000", " 1000", false},
		{"retention.ms", "1000", "1001", false},
		{"retention.ms", "-1", "9223372036854775807", true},
		{"retention.ms", "1000", "-1", false},
		{"retention.bytes", "-1", "0", true},
		{"retention.bytes", "-1", "-2", false},
		{"retention.bytes", "", "5", true},
		{"cleanup.policy", "compact", "delete", true},
		{"cleanup.policy", "delete", "compact, delete", true},
		{"cleanup.policy", "delete,compact", "compact", false},
		{"cleanup.policy", "delete", "", false},
	} {
		if got := KeepsLess(c.key, c.from, c.to); got != c.want {
			t.Errorf("%s from %q to %q keeps less: %t, want %t", c.key, c.from, c.to, got, c.want)
		}
	}
}
