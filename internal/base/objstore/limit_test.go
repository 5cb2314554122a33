// SPDX-License-Identifier: Apache-2.0

package objstore

import (
	"context"
	"errors"
	"io"
	"testing"
)

// zeroes is a store with one object of zeroes, which counts the bytes that are read.
type zeroes struct {
	Store
	size, read int64
}

func (z *zeroes) URL(key string) string { return key }

func (z *zeroes) ReadAt(b []byte, _ int64) (int, error) {
	clear(b)
	z.read += int64(len(b))
	return len(b), nil
}

func (z *zeroes) Get(_ context.Context, _ string, offset, n int64) (io.ReadCloser, error) {
	left := max(z.size-offset, 0)
	if n >= 0 {
		left = min(left, n)
	}
	return io.NopCloser(io.NewSectionReader(z, offset, left)), nil
}

func TestLargeObjectsAreRefusedEarly(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ size, limit int64 }{
		{3 << 30, 1 << 30}, {largeObject + 1, largeObject}, {largeObject + 2, largeObject + 1},
		{largeObject, largeObject}, {largeObject + 1, largeObject + 1}, {largeObject + 5, 1 << 30},
	} {
		store := &zeroes{size: c.size}
		b, err := ReadAll(t.Context(), store, "point", c.limit)
		if c.size <= c.limit && (err != nil || int64(len(b)) != c.size) {
			t.Errorf("%+v: %d bytes, error %v; want the whole object", c, len(b), err)
		}
		if c.size > c.limit && (!errors.Is(err, ErrTooLarge) || store.read > largeObject+2) {
			t.Errorf("%+v: error %v after %d bytes; want ErrTooLarge after at most %d", c, err, store.read, largeObject+2)
		}
	}
}
