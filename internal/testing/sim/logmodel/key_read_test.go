// SPDX-License-Identifier: Apache-2.0

package logmodel

import (
	"errors"
	"testing"

	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

func TestKeyPages(t *testing.T) {
	var l Log
	for _, key := range []string{"k", "a", "k"} {
		l.Append(Record{Key: []byte(key)})
	}

	for name, c := range map[string]struct {
		offsets []int64
		reached int64
		want    error
	}{
		"the whole history": {[]int64{0, 2}, 3, nil},
		"a shorter history": {[]int64{0}, 3, ErrSkipped},
		"another key":       {[]int64{0, 1}, 3, ErrWrongRecord},
		"the wrong order":   {[]int64{2, 0}, 3, ErrWrongRecord},
		"too many records":  {[]int64{0, 1, 2}, 3, ErrLimit},
		"done too early":    {[]int64{0}, 2, ErrOffsets},
	} {
		p := Part{Logs: []*Log{&l}, MaxBytes: 1000, HighWatermark: 3, KeyRead: &KeyRead{
			extension.KeyQuery{Key: []byte("k"), Limit: 2, Before: extension.ToEnd},
			extension.KeyPage{Reached: c.reached, End: 3, Done: true},
		}}
		for _, offset := range c.offsets {
			b := batch.NewBuilder(batch.None)
			b.SetBaseOffset(offset)
			b.Append(0, l.At(offset).Key, nil)
			p.Batches = append(p.Batches, assert.Must(b.Bytes())...)
		}
		if err := (&Fetch{MaxBytes: 1000, Parts: []Part{p}}).Check(); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
