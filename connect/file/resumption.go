// SPDX-License-Identifier: Apache-2.0

package file

// The first scan of a log works out what has happened while no task was watching.

import (
	"path/filepath"
	"slices"
)

// resume runs when the stored generations have been looked for, and before unknown files are adopted.
func (t *tailer) resume(m matching, dirs *directories) {
	if m.resumed || !t.followRotated {
		return
	}
	m.resumed = true

	var current *generation
	var readUntil int64 // when the latest file that the offset knows was modified
	for _, g := range m.generations {
		if g.Current && g.content != nil {
			current = g
		}
		readUntil = max(readUntil, g.modified)
	}
	if current != nil {
		readUntil = current.modified
	}
	isUpToDate := m.fresh || (current != nil && !current.rotated)
	if isUpToDate && m.knowsArchives {
		return
	}

	others := t.possibleArchives(m, dirs)
	knewUntil := max(readUntil, m.since, m.archives.After)
	if !m.knowsArchives {
		m.knowsArchives, m.unsaved = true, true
		m.archives.After = readUntil - 1
		// A stored file such as app.log.old may be much older than archives that were read and forgotten.
		isStoredArchive := func(c *candidate) bool { return c.claimed && c.archive }
		if isUpToDate || (current == nil && !slices.ContainsFunc(m.candidates, isStoredArchive)) {
			m.archives.After = m.endOfHistory(others)
		}
	}
	if isUpToDate {
		return
	}

	for _, e := range others {
		if e.modified() <= knewUntil {
			continue
		}
		if reason := m.whyUnread(e, current != nil); reason != "" {
			m.unread = append(m.unread, unreadFile{entry: e, reason: reason})
		}
	}
}

// endOfHistory returns the latest time at which an archive that exists now may have been modified.
func (m matching) endOfHistory(archives []entry) (end int64) {
	for _, e := range archives {
		end = max(end, e.modified())
	}
	if len(m.candidates) > 0 && m.candidates[0].live {
		end = max(end, m.candidates[0].modified()-1)
	}
	return min(end, m.now.UnixNano())
}

// whyUnread returns "" for a file that is read, or that is known to be unrelated.
func (m matching) whyUnread(e entry, foundCurrent bool) string {
	switch {
	case e.archive && hasUnknownCompression(e.path):
		return "its compression is not supported; decompress it where it is"
	case m.isHistory(e):
		return "the stored offset does not tell whether it was read"
	case !e.archive && !e.selected && (e.stray || !foundCurrent):
		return "it may be unrelated to " + m.name + "; if it is a rotated file, set " + rotatedFilesSetting
	}
	return ""
}

// possibleArchives returns the archives, the similar files, and the files that are named like a stray generation.
func (t *tailer) possibleArchives(m matching, dirs *directories) (entries []entry) {
	seen := map[string]bool{}
	add := func(e entry) {
		owner := dirs.owners[e.path]
		if seen[e.path] || t.isTaken(m.log, e.path) || (owner != nil && owner != m.log) {
			return
		}
		seen[e.path] = true
		if info, err := t.disk.stat(e.path); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
			e.info, e.archive = info, owner != nil
			e.selected = t.selects(e.path) && !isUnreadableArchive(e.path)
			entries = append(entries, e)
		}
	}

	for _, c := range m.candidates {
		if c.stray && c.claimed {
			for _, path := range dirs.namedLike(c.path) {
				add(entry{path: path, stray: true})
			}
		}
	}
	if m.target != "" && m.lostTarget() {
		for _, path := range dirs.namedLike(m.target) {
			add(entry{path: path, stray: true})
		}
	}
	for _, path := range t.claimArchives(m.log, dirs) {
		add(entry{path: path})
	}
	for _, similar := range t.similarFiles(m.log, dirs, maxDateDepth) {
		add(entry{path: similar.path})
	}
	return entries
}

// lostTarget reports whether the file that had the log's name was not found again.
func (m matching) lostTarget() bool {
	return slices.ContainsFunc(m.generations, func(g *generation) bool { return g.Current && g.content == nil })
}

// namedLike returns the files beside path whose names differ from it only in dates and counters.
func (d *directories) namedLike(path string) (paths []string) {
	dir, masked := filepath.Dir(path), maskStamps(withoutCompression(filepath.Base(path)))
	for _, e := range d.list(dir).entries {
		if maskStamps(withoutCompression(e.Name())) == masked {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return slices.DeleteFunc(paths, func(other string) bool { return other == path })
}
