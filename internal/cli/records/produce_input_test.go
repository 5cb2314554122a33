// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bufio"
	"errors"
	"io"
	"strings"
	"testing"

	"gregor/internal/cli/command"
)

func TestInputIsBounded(t *testing.T) {
	t.Parallel()
	f := inputFormat{maxBytes: 100}
	lines := lineReader{in: bufio.NewReaderSize(strings.NewReader(strings.Repeat("x", 1000)), 16), maxBytes: 100}
	if _, err := lines.next(); err == nil || errors.Is(err, io.EOF) {
		t.Errorf("a line of 1000 bytes gives %v, want a refusal", err)
	}
	if err := f.sendWhole(t.Context(), strings.NewReader(strings.Repeat("x", 101)), nil); err == nil {
		t.Error("a file of 101 bytes was accepted")
	}
}

// A pipe that is named as a file has the size 0, and a log file grows while it is read.
func TestProgressNeverEndsTheInput(t *testing.T) {
	t.Parallel()
	for _, size := range []int64{0, 1} {
		if n, err := (progressWriter{command.ProgressBar(&command.Env{}, size, "")}).Write([]byte("abc")); n != 3 || err != nil {
			t.Errorf("with the size %d it takes %d of 3 bytes: %v", size, n, err)
		}
	}
}
