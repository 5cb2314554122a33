// SPDX-License-Identifier: Apache-2.0

package subjects

import (
	"cmp"
	"slices"

	"gregor/internal/schema"
)

// target is the version that a reference leads to. It need not exist.
type target struct {
	name   Name
	number int
}

func (t target) compare(other target) int {
	return cmp.Or(t.name.compare(other.name), cmp.Compare(t.number, other.number))
}

// reference is a schema.Reference whose subject has its context.
type reference struct {
	name   string
	target target
}

// referenceSet returns the same list for references that differ only in their order, repetitions or notation of contexts.
func referenceSet(references []schema.Reference, context string) (set []reference) {
	for _, ref := range references {
		set = append(set, reference{ref.Name, target{ParseName(ref.Subject, context), ref.Version}})
	}
	slices.SortFunc(set, func(a, b reference) int { return cmp.Or(cmp.Compare(a.name, b.name), a.target.compare(b.target)) })
	return slices.Compact(set)
}

// link is an element of the index of references, which is ordered by their targets.
type link struct {
	to   target
	from *Version
}

func (l link) less(other link) bool {
	return cmp.Or(l.to.compare(other.to), byNameAndNumber(l.from, other.from)) < 0
}

// ReferencedBy returns the ids of the live schemas that reference a version.
func (s *State) ReferencedBy(v *Version) []int {
	return idsOf(slices.DeleteFunc(s.referrers(v), isDeleted))
}

// referrers returns the versions that reference a version, including softly deleted ones.
func (s *State) referrers(v *Version) (list []*Version) {
	to := target{v.Name, v.Number}
	s.links.AscendGreaterOrEqual(link{to, &Version{}}, func(l link) bool {
		if l.to == to {
			list = append(list, l.from)
		}
		return l.to == to
	})
	return list
}

func idsOf(versions []*Version) []int {
	ids := []int{}
	for _, v := range versions {
		ids = append(ids, v.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
