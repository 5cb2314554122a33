// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"context"
	"io"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestConsumeWithAnUnknownEnd(t *testing.T) {
	t.Parallel()
	const lacks = "the output may lack records of a-0, whose leader does not know its end"
	const waits = "warning: a-0 may wait, because its leader does not know its end"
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

		" --follow --from -2 -n 2":           {0, "y\nz\n", waits},
		" --follow --last 2 -n 2":            {0, "y\nz\n", waits},
		" --group g --from -2 --committed":   {1, "y\nz\n", lacks},
		" --group g --from -2 --follow -n 2": {0, "y\nz\n", waits},
	} {
		t.Run(arguments, func(t *testing.T) {
			t.Parallel()
			output := startWithUnknownEnd(t).expect("", "consume a"+arguments, want.status, want.message)
			assert.Equal(t, "the output", output, want.output)
		})
	}
}

func TestAShareConsumerEndsBesideAnUnknownEnd(t *testing.T) {
	t.Parallel()
	output := startWithUnknownEnd(t).expect("", "consume a --share --group g -F %p%v", 1, "the output may lack records of a-0")
	assert.Equal(t, "the records of partition 1", regexp.MustCompile(`1.`).FindAllString(output, -1), []string{"1x", "1y", "1z"})
}

func TestAFollowingConsumerReadsAPartitionOnceItsEndIsKnown(t *testing.T) {
	t.Parallel()
	u := startWithUnknownEnd(t)
	var out, errs bytes.Buffer
	args := append(strings.Fields("gregor consume a --follow --from -1 -n 2 -F %p%v"), u.flags...)
	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()

	// The first record, which is that of partition 1, ends the refusals.
	Main(ctx, args, &Env{In: strings.NewReader(""), Out: io.MultiWriter(&out, u), Err: &errs})
	assert.Equal(t, "the output after "+errs.String(), out.String(), "1z0z")
}

// Write lets partition 0 know its end.
func (u *unknownEnd) Write(p []byte) (int, error) {
	u.refuses.Store(false)
	return len(p), nil
}
