// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestConsumeWithAnUnknownEnd(t *testing.T) {
	t.Parallel()
	const lacks = "the output lacks a-0, whose leader does not know its end"
	for arguments, want := range map[string]struct {
		status          int
		output, message string
	}{
		"":            {1, "x\ny\nz\n", lacks},
		" --last 2":   {1, "y\nz\n", lacks},
		" --from end": {1, "", lacks},
		" -p 0":       {1, "", lacks},
		" -p 1":       {0, "x\ny\nz\n", ""},
		" -n 2":       {0, "x\ny\n", ""},
	} {
		t.Run(arguments, func(t *testing.T) {
			t.Parallel()
			output := startWithUnknownEnd(t).expect("", "consume a"+arguments, want.status, want.message)
			assert.Equal(t, "the output", output, want.output)
		})
	}
}
