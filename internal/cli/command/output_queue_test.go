// SPDX-License-Identifier: Apache-2.0

package command

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
)

func TestBlockedOutputDropsTheOldestLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		q := &outputQueue{w: w}
		const total = 100
		for i := range total {
			fmt.Fprintf(q, "{\"number\":%d}%s\n", i, strings.Repeat(" ", maxQueuedOutput/10))
			synctest.Wait()
		}
		q.flush() // It returns although nobody reads.

		lines := json.NewDecoder(r)
		dropped := 0
		for next := 0; next < total; {
			var line struct{ Number, Lines int }
			if err := lines.Decode(&line); err != nil {
				t.Fatal(err)
			}
			if line.Lines == 0 && line.Number != next {
				t.Fatalf("got line %d, want line %d or the number of dropped ones", line.Number, next)
			}
			next += max(line.Lines, 1)
			dropped += line.Lines
		}
		if dropped != 90 {
			t.Errorf("%d lines were dropped, want all but the one being written and the 9 that fit", dropped)
		}
		r.Close()
	})
}

func TestQueuedOutputToOnePipeKeepsItsOrder(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	e := &Env{Out: w, Err: w}
	e.QueueOutput()

	var want strings.Builder
	for i := range 1000 { // This is more than a pipe holds.
		fmt.Fprintf(io.MultiWriter(&want, e.Out), "out %100d\n", i)
		fmt.Fprintf(io.MultiWriter(&want, e.Err), "err %100d\n", i)
	}

	got := make([]byte, want.Len())
	if _, err := io.ReadFull(r, got); err != nil || string(got) != want.String() {
		t.Errorf("the lines differ from those that were written: %v", err)
	}
}
