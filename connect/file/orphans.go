// SPDX-License-Identifier: Apache-2.0

package file

// Many loggers never rename a file. They write app-2026-12-30.log, go on in app-2026-12-31.log, and
// compress the finished file. If a file comes and goes while no task is watching, the pattern *.log
// never matches it, and no known log has it as a rotated file. Such a file is an orphan.
//
// The task follows the name that an orphan has had, and so reads it like any rotated file. Orphans
// from before the first start are history. So are the orphans that exist when the stored offsets lack
// archiveState.OrphansAfter, because they may have been read, and their offsets deleted.

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// discoverOrphans runs when the known logs have claimed their files.
func (t *tailer) discoverOrphans(dirs *directories, now time.Time) {
	isDated := len(t.logs) == 0 || slices.ContainsFunc(t.logs, func(l *log) bool { return l.knowsArchives })
	if !t.followRotated || (!isDated && !t.firstRun) {
		return
	}
	for _, l := range t.logs {
		t.historyEnd = max(t.historyEnd, l.archives.After, l.archives.OrphansAfter)
		t.knowsOrphans = t.knowsOrphans || l.archives.OrphansAfter != 0
	}

	orphans := t.findOrphans(dirs)
	if !t.knowsOrphans {
		t.endHistory(slices.Concat(slices.Collect(maps.Values(orphans))...), now)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(orphans)) {
		t.adoptOrphans(name, orphans[name], dirs)
	}
}

// endHistory makes the present orphans history, and notes in each offset that later orphans are unread.
func (t *tailer) endHistory(orphans []entry, now time.Time) {
	t.knowsOrphans, t.historyEnd = true, max(t.historyEnd, 1)
	for _, e := range orphans {
		t.historyEnd = max(t.historyEnd, min(e.modified(), now.UnixNano()))
	}
	for _, l := range t.logs {
		l.archives.OrphansAfter = t.historyEnd
		if t.firstRun {
			l.archives.After = t.historyEnd
		} else if len(l.generations) > 0 {
			l.unsaved = true
		}
	}

	if !t.firstRun && len(orphans) > 0 {
		latest := slices.MaxFunc(orphans, func(a, b entry) int { return a.info.ModTime().Compare(b.info.ModTime()) })
		t.doubtedOrphans = fmt.Sprintf("%s is not read: the stored offset does not tell whether it was read", latest.path)
		if len(orphans) > 1 {
			t.doubtedOrphans += fmt.Sprintf("; the same applies to %d older compressed or rotated files", len(orphans)-1)
		}
	}
}

// findOrphans returns the orphans that are no history, by the name that they have had. That name is
// empty for a file that only rotated.files matches.
func (t *tailer) findOrphans(dirs *directories) map[string][]entry {
	orphans, seen := map[string][]entry{}, map[string]bool{}
	add := func(name, path string) {
		if seen[path] || t.known[name] || t.excludes(path) || t.selects(path) || dirs.owners[path] != nil || t.isFollowed(path) {
			return
		}
		seen[path] = true
		if info, err := t.disk.stat(path); err == nil && info.Mode().IsRegular() && info.ModTime().UnixNano() > t.historyEnd {
			orphans[name] = append(orphans[name], entry{path: path, info: info})
		}
	}

	var searched []string
	for _, pattern := range t.patterns {
		root, parts := patternRoot(pattern)
		searched = append(searched, dirs.globDirs(root, parts[:len(parts)-1])...)
	}
	for _, dir := range searched {
		for _, rotationDir := range t.rotationDirs(filepath.Join(dir, "*")) {
			for _, e := range dirs.list(rotationDir).entries {
				if name := t.selectedName(dir, dirs.indexed(rotationDir).former[e.Name()]); name != "" && !isTemporary(e.Name()) {
					add(name, filepath.Join(rotationDir, e.Name()))
				}
			}
		}
	}
	for _, dir := range searched {
		for _, path := range t.matchRotatedFiles(dir, "*", dirs) {
			if withoutCompression(path) != path && !t.isListed(path) {
				add("", path)
			}
		}
	}
	return orphans
}

// selectedName returns the path of the latest former name that the configuration selects, or "". An
// excluded name ends the search: audit-2026-12-31.log.gz is left out if audit-* is, whatever audit.log is.
func (t *tailer) selectedName(dir string, formerNames []string) string {
	for _, name := range formerNames {
		switch path := filepath.Join(dir, name); {
		case t.selects(path):
			return path
		case t.excludes(path):
			return ""
		}
	}
	return ""
}

// isTemporary reports whether a file is named like one that gets its real name when it is complete.
// A writer may also abandon such a file, and write the same lines again.
func isTemporary(name string) bool { return filepath.Ext(withoutCompression(name)) == ".tmp" }

func (t *tailer) isListed(path string) bool {
	return slices.ContainsFunc(t.logs, func(l *log) bool {
		return slices.ContainsFunc(l.listed, func(e entry) bool { return e.path == path })
	})
}

// adoptOrphans follows a name, unless its files cannot be read or cannot be identified yet.
func (t *tailer) adoptOrphans(name string, orphans []entry, dirs *directories) {
	orphans = slices.DeleteFunc(orphans, func(e entry) bool {
		switch {
		case name == "":
			dirs.skipped = append(dirs.skipped, e.path+" may have unread lines: it matches "+rotatedFilesSetting+", but its log is unknown")
		case hasUnknownCompression(e.path) || strings.HasSuffix(withoutCompression(e.path), ".tar"):
			dirs.skipped = append(dirs.skipped, e.path+" may have unread lines: its compression is not supported; decompress it where it is")
		default:
			return false
		}
		return true
	})
	// A name that exists is left to discover, and so is a log that has yet to look for its archives.
	isUnsettled := func(l *log) bool { return l.stale && l.scanErr == nil }
	if len(orphans) == 0 || !t.disk.isMissing(name) || slices.ContainsFunc(t.resembledLogs(name), isUnsettled) {
		return
	}

	origins := map[*generation]*log{}
	copies := 0
	for _, e := range orphans {
		owner, g, isCopy, err := t.originOf(e)
		dirs.noteFailure(err)
		switch {
		case err != nil:
			return
		case isCopy:
			copies++
		case g != nil:
			origins[g] = owner
		}
	}

	l := t.newLog(name)
	l.begin, l.fresh = 0, copies == len(orphans)
	l.archives.After = t.historyEnd
	for g, owner := range origins {
		l.takeOver(g, owner)
	}
	t.follow(l)
	t.claimArchives(l, dirs)
}

// originOf finds out whether an orphan was read under another name. If the file that was read is
// still there, the orphan is a copy.
func (t *tailer) originOf(e entry) (owner *log, _ *generation, isCopy bool, _ error) {
	c, err := t.open(e.path)
	if err != nil {
		return nil, nil, false, err
	}
	defer c.close()
	h, err := c.readHead()
	if err != nil && len(h.text) < headBytes {
		return nil, nil, false, &os.PathError{Op: "decompress", Path: e.path, Err: err}
	}

	for _, l := range t.logs {
		for _, g := range l.generations {
			if g.HeadSize == 0 || !g.matchesHead(h) {
				continue
			}
			related, _, err := g.compare(c)
			switch {
			case err != nil:
				return nil, nil, false, err
			case related == same && (g.Inode == c.inode || g.isGone()):
				return l, g, false, nil
			case related != unrelated && g.content != nil && g.HeadSize >= minProofBytes && !g.differsBehindHead(c):
				isCopy = true
			}
		}
	}
	return nil, nil, isCopy, nil
}
