// SPDX-License-Identifier: Apache-2.0

package logmodel

import (
	"errors"
	"testing"
	"time"
)

func TestTiming(t *testing.T) {
	const soon, later, never = time.Millisecond, 5 * time.Second, 10 * time.Second
	sampled := func(bytes int) func(*Log, *Fetch, *Part) {
		return func(_ *Log, f *Fetch, _ *Part) {
			f.Timing.Samples = []Sample{{time.Second, map[string]int{"t-0": bytes}}}
		}
	}
	same := func(*Log, *Fetch, *Part) {}
	partial := func(l *Log, _ *Fetch, p *Part) { p.Batches = stored(l, 0) }
	for _, c := range []struct {
		name   string
		took   time.Duration
		change func(*Log, *Fetch, *Part)
		want   error
	}{
		{"too few bytes, the whole wait", never, same, nil},
		{"too few bytes, at once", soon, same, ErrEarly},
		{"beyond the wait", 2 * never, same, ErrLate},
		{"the minimum, at once", soon, func(_ *Log, f *Fetch, p *Part) { f.Timing.MinBytes = len(p.Batches) }, nil},
		{"a backlog, at once", soon, partial, nil},
		{"a backlog, later", later, partial, ErrLate},
		{"nothing behind an open transaction, at once", soon, func(_ *Log, _ *Fetch, p *Part) { p.Offset, p.Batches = 7, nil }, ErrEarly},
		{"too few bytes meanwhile", never, sampled(899), nil},
		{"the minimum meanwhile", never, sampled(900), ErrLate},
		{"the partition's limit meanwhile", never, func(l *Log, f *Fetch, p *Part) { p.MaxBytes = 800; sampled(800)(l, f, p) }, ErrLate},
	} {
		l := example()
		f := rightFetch(l)
		f.Parts[0].Known.Readable = 7
		f.Timing = &Timing{MinBytes: 900, MaxWait: never, Took: c.took, Slack: time.Second}
		c.change(l, f, &f.Parts[0])
		if err := f.Check(); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}
