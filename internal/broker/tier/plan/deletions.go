// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
)

// Points tells which removed objects backup points may need. *meta.Image implements it.
type Points interface {
	LastPoint() int64
	PointKeeps(stamp int64) bool
}

// Deletable returns the objects that a committed manifest lists as removed, that no backup point needs, and that are not known to
// be deleted. points must be at least as new as the commit.
//
// It returns data objects only when no manifest is left to delete. So metadata that goes back never finds a manifest without its objects.
func Deletable(m *Manifest, points Points, deleted map[meta.ObjectName]bool) (objects []Removed) {
	for _, r := range m.Removed {
		// A point that the metadata has lost may still be restored from.
		if !deleted[r.Name] && r.Point <= points.LastPoint() && !points.PointKeeps(r.Point) {
			objects = append(objects, r)
		}
	}
	if slices.ContainsFunc(objects, func(r Removed) bool { return r.Manifest }) {
		return slices.DeleteFunc(objects, func(r Removed) bool { return !r.Manifest })
	}
	return objects
}

// Abandoned returns the keys of those listed objects that were never committed and never can be: a data object of an earlier
// leader epoch than the committed manifest m, or a manifest whose version is taken. Files that we do not know are left alone.
func Abandoned(m *Manifest, points Points, dir Dir, data, manifests []string) (keys []string) {
	if m.Point > points.LastPoint() || (m.Forgotten > 0 && points.PointKeeps(m.Forgotten)) {
		return nil
	}
	named := map[meta.ObjectName]bool{m.Name: true}
	for _, e := range slices.Concat(m.Entries, m.Pieces) {
		named[e.Name] = true
	}
	for _, r := range m.Removed {
		named[r.Name] = true
	}
	for _, file := range data {
		if n, _, ok := ParseName(file); ok && !named[n] && n.Epoch < m.Name.Epoch {
			keys = append(keys, dir.DataDir()+file)
		}
	}
	for _, file := range manifests {
		if n, _, ok := ParseName(file); ok && !named[n] && n.Number <= m.Name.Number {
			keys = append(keys, dir.ManifestDir()+file)
		}
	}
	return keys
}
