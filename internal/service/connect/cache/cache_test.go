// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"errors"
	"testing"
)

func TestBound(t *testing.T) {
	t.Parallel()
	var m Map[int, int]
	builds := 0
	double := func(key int) (int, error) {
		builds++
		return 2 * key, nil
	}
	for key := range 3 * limit {
		for range 2 {
			if got, err := m.Get(key, double); err != nil || got != 2*key {
				t.Fatalf("value of %d = %d (%v), want %d", key, got, err, 2*key)
			}
		}
		if builds != key+1 {
			t.Fatalf("%d builds for %d keys, want one for each", builds, key+1)
		}
		if got, want := len(m.entries), min(key+1, limit); got != want {
			t.Fatalf("%d entries after %d keys, want %d", got, key+1, want)
		}
	}
}

func TestErrorsAreNotKept(t *testing.T) {
	t.Parallel()
	var m Map[string, int]
	failure := errors.New("the registry is down")
	if _, err := m.Get("a", func(string) (int, error) { return 0, failure }); !errors.Is(err, failure) {
		t.Errorf("failed build: %v, want %v", err, failure)
	}
	if got, err := m.Get("a", func(string) (int, error) { return 7, nil }); err != nil || got != 7 {
		t.Errorf("value after a failed build = %d (%v), want 7", got, err)
	}
}
