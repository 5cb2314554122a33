// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage/epoch"
)

// Change is what distinguishes a manifest from the one before it, beside the pointer's start.
type Change struct {
	LeaderEpoch int32
	Nonce       uint64
	Point       int64
	// Entries and Pieces were uploaded for it. An earlier attempt may have committed them already.
	Entries, Pieces []Entry
	Epochs          []epoch.Entry // of the log that they are from
	EndsInGap       bool          // that log has no batch at the last offset of Entries
	// Replace: Entries are a new copy of the whole log.
	Replace    bool
	DropPieces bool
	// Checks correct the timestamps of entries.
	Checks map[meta.ObjectName]TimeCheck
	// Deleted are removed objects that are known to be gone.
	Deleted map[meta.ObjectName]bool
	// Points, unless it is nil, lets the manifest forget the removed objects that wait for backup points.
	Points Points
}

// ErrGap means that uploaded objects do not continue those of the manifest any more.
var ErrGap = errors.New("the objects do not continue the manifest")

// Next returns the manifest that follows m under its pointer p, and the pointer that commits it.
func (m *Manifest) Next(p meta.Pointer, c Change) (*Manifest, meta.Pointer, error) {
	next := &Manifest{
		Name:  meta.ObjectName{Number: p.Manifest.Number + 1, Epoch: c.LeaderEpoch, Nonce: c.Nonce},
		Point: c.Point, Start: p.Start, Forgotten: m.Forgotten,
	}
	kept, keptEnd := m.Live(p), p.End
	if c.Replace {
		kept, keptEnd = nil, p.Start
	}
	var err error
	var end, covered int64
	if next.Entries, end, err = extend(kept, keptEnd, c.Entries); err != nil {
		return nil, p, err
	}
	if end < p.End {
		return nil, p, ErrGap
	}

	next.Entries = withChecks(next.Entries, c.Checks)
	if len(next.Entries) > 0 && AllChecked(next.Entries) {
		next.Name = next.Name.WithTimesChecked()
	}

	pieces := notMerged(continuing(m.Pieces, end), c.Pieces)
	if c.DropPieces {
		pieces = nil
	}
	if next.Pieces, covered, err = extend(pieces, endOf(pieces, end), c.Pieces); err != nil {
		return nil, p, err
	}
	next.Epochs = joinEpochs(m.Epochs, c.Epochs, p.Start, keptEnd, covered)
	next.Removed = m.removedFor(next, c)
	next.forgetKept(c.Points)
	pointer := next.pointer(p, p.Start, end)
	if len(next.Entries) > len(kept) {
		pointer.EndsInGap = c.EndsInGap
	}
	return next, pointer, nil
}

// endOf returns where the last of the entries ends, or otherwise.
func endOf(entries []Entry, otherwise int64) int64 {
	if len(entries) == 0 {
		return otherwise
	}
	return entries[len(entries)-1].Next
}

// extend appends those of the offered entries that end above end.
func extend(entries []Entry, end int64, offered []Entry) ([]Entry, int64, error) {
	entries = slices.Clip(entries)
	for _, e := range Above(offered, end) {
		if e.First > end || (e.First < end && len(entries) > 0) {
			return nil, 0, ErrGap
		}
		entries = append(entries, e)
		end = e.Next
	}
	return entries, end, nil
}

// joinEpochs returns the epochs of [start, end): those of old below boundary, and those of newer from there on.
func joinEpochs(old, newer []epoch.Entry, start, boundary, end int64) []epoch.Entry {
	if start >= end {
		return nil
	}
	var joined []epoch.Entry
	if boundary > start {
		joined = slices.Clone(epoch.Between(old, start, boundary-1))
	}
	if boundary >= end {
		return joined
	}
	for _, e := range epoch.Between(newer, boundary, end-1) {
		if len(joined) == 0 || joined[len(joined)-1].Epoch < e.Epoch {
			joined = append(joined, e)
		}
	}
	return joined
}

// removedFor lists m itself, and all objects of m and of the change that next does not have and that may still exist.
func (m *Manifest) removedFor(next *Manifest, c Change) []Removed {
	removed := slices.DeleteFunc(slices.Clone(m.Removed), func(r Removed) bool { return c.Deleted[r.Name] })
	listed := make(map[meta.ObjectName]bool, len(next.Entries)+len(next.Pieces)+len(removed))
	for _, e := range slices.Concat(next.Entries, next.Pieces) {
		listed[e.Name] = true
	}
	for _, r := range removed {
		listed[r.Name] = true
	}
	for _, e := range slices.Concat(m.Entries, m.Pieces, c.Entries, c.Pieces) {
		if !listed[e.Name] {
			listed[e.Name] = true
			removed = append(removed, Removed{Name: e.Name, Point: c.Point})
		}
	}
	if !m.Name.IsZero() {
		removed = append(removed, Removed{Name: m.Name, Manifest: true, Point: c.Point})
	}
	return removed
}

// manyDeleted is how many deleted objects a manifest may list before it is written again just for that.
const manyDeleted = 32

// Outdated tells whether a new manifest is due although nothing was uploaded. deleted is the number of its removed objects that are gone.
func (m *Manifest) Outdated(p meta.Pointer, dropPieces bool, deleted int) bool {
	if len(m.Pieces) > 0 && (dropPieces || len(continuing(m.Pieces, p.End)) < len(m.Pieces)) {
		return true
	}
	return len(m.Live(p)) < len(m.Entries) || deleted >= manyDeleted
}

// Retire returns a pointer without a manifest, if m lists nothing that exists and no backup point can need it.
func (m *Manifest) Retire(p meta.Pointer, leaderEpoch int32, deleted int, points Points) (meta.Pointer, bool) {
	if m.Name.IsZero() || len(m.Entries)+len(m.Pieces) > 0 || deleted < len(m.Removed) || points.PointKeeps(m.Point) {
		return p, false
	}
	none := &Manifest{Name: meta.ObjectName{Number: m.Name.Number + 1, Epoch: leaderEpoch}}
	return none.pointer(p, p.Start, p.End), true
}
