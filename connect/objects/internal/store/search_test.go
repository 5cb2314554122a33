// SPDX-License-Identifier: Apache-2.0

package store

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/testing/assert"
)

func TestSearchFindsWhatMattersWithBoundedWork(t *testing.T) {
	t.Parallel()
	const objects, maxVisits = 30_000, 4 * pageNames
	random := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		width       int
		first, step int64
	}{{10, 0, 1000}, {10, 9_980_000_000, 1000}, {0, 90_000_000, 1000}, {20, 0, 1 << 40}} {
		naming := Naming{Delimiter: "+", Extension: ".json", Width: c.width}
		var firsts []int64
		var names []string
		for i := range int64(objects) {
			firsts = append(firsts, c.first+i*c.step+random.Int64N(c.step))
			names = append(names, naming.name(object(firsts[i], Unknown)))
		}
		slices.Sort(names)
		visits := 0
		s := search{naming: naming, partition: orders, scan: func(after string, visit func(fileInfo) bool) error {
			start, _ := slices.BinarySearch(names, after+"\x00")
			for i := start; i < len(names) && visit(fileInfo{name: names[i]}); i++ {
				visits++
			}
			return nil
		}}
		for _, offset := range []int64{firsts[0] + 1, firsts[9999], firsts[20_000] - 1, firsts[20_000] + 1, firsts[objects-1] + 50*c.step} {
			visits = 0
			listing, err := s.around(offset)
			assert.NoError(t, err)
			next, _ := slices.BinarySearch(firsts, offset)
			end, _ := slices.BinarySearch(firsts, listing.End)
			for _, want := range firsts[max(next-1, 0):max(end, next)] {
				if !slices.ContainsFunc(listing.Objects, func(o Object) bool { return o.First == want }) {
					t.Fatalf("%+v: the listing from %d to %d lacks the object at %d", c, offset, listing.End, want)
				}
			}
			if listing.End <= offset || visits > maxVisits {
				t.Errorf("%+v: listed from %d to %d with %d visits, want progress with at most %d", c, offset, listing.End, visits, maxVisits)
			}
		}
	}
}
