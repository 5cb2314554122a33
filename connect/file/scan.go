// SPDX-License-Identifier: Apache-2.0

package file

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/connect"
)

// scan finds new names, and rotations of the known ones.
func (t *tailer) scan(now time.Time) {
	dirs := &directories{disk: t.disk, archives: map[archiveQuery][]string{}, owners: map[string]*log{}}
	for _, l := range t.logs {
		if !l.resumed && l.target == "" {
			l.target, _ = t.disk.linkTarget(l.name) // The scan of the log reports an error.
		}
		t.claimArchives(l, dirs)
	}

	// A new name such as app-1.log is followed only after app.log has looked whether it is an archive.
	postponed := t.discover(dirs, t.matchingPaths(dirs), func(l *log) bool {
		l.recheck = true
		return true
	})
	t.scanLogs(t.logs, dirs, now)
	scanned := len(t.logs)
	t.discover(dirs, postponed, func(l *log) bool { return l.stale && l.scanErr == nil })
	t.scanLogs(t.logs[scanned:], dirs, now)
	scanned = len(t.logs)
	t.discoverOrphans(dirs, now)
	t.scanLogs(t.logs[scanned:], dirs, now)
	t.firstRun = false

	t.reportHang()
	omissions, obstacle := t.reportOmissions(dirs, now), t.obstacle(dirs)
	connect.Blocked(t.task, obstacle)
	if obstacle != nil {
		connect.NeedsAdministrator(t.task, "") // The stall reports the task.
		t.task.Waiting(obstacle.Error())
	} else {
		connect.NeedsAdministrator(t.task, t.firstOmission())
		t.task.Waiting(strings.Trim(t.waitingFor()+"; "+omissions, "; "))
	}
}

func (t *tailer) scanLogs(logs []*log, dirs *directories, now time.Time) {
	for _, l := range logs {
		l.expire(now)
		t.report(l, &l.scanErr, t.scanLog(l, dirs, now))
	}
}

// forgetGone deletes the offsets of the logs that have no files any more.
func (t *tailer) forgetGone() {
	t.logs = slices.DeleteFunc(t.logs, func(l *log) bool {
		gone := l.name != t.file && len(l.generations)+len(l.listed) == 0 && !l.stale
		if gone {
			delete(t.known, filepath.Clean(l.name))
			t.records = append(t.records, connect.Record{Position: &connect.Position{Partition: l.partition()}})
		}
		return gone
	})
}

// reportHang also covers directories, and files that are not followed yet.
func (t *tailer) reportHang() {
	err := t.disk.problem()
	if err != nil && t.hang == nil {
		t.task.Count("hangs", 1)
		t.task.Log().Warn("a call to the file system hangs; other files are read meanwhile", "error", err)
	}
	t.hang = err
}

// obstacle returns why files cannot be read, or nil.
func (t *tailer) obstacle(dirs *directories) error {
	if t.hang != nil {
		return fmt.Errorf("cannot read %w", t.hang)
	}
	for _, l := range t.logs {
		if err := cmp.Or(l.scanErr, l.readErr); err != nil {
			return fmt.Errorf("cannot read %s: %w", l.name, err)
		}
	}
	if t.hasFiles() {
		return nil
	}

	for _, dir := range dirs.listings {
		if errors.Is(dir.err, fs.ErrPermission) {
			return dir.err
		}
	}
	return nil
}

func (t *tailer) hasFiles() bool {
	return slices.ContainsFunc(t.logs, func(l *log) bool { return len(l.listed) > 0 })
}

func (t *tailer) waitingFor() string {
	for _, l := range t.logs {
		if slices.ContainsFunc(l.generations, func(g *generation) bool { return g.lacksLineEnd && g.content != nil }) {
			return "the last line of " + l.name + " has no line end yet"
		}
	}
	if t.hasFiles() {
		return ""
	}
	return "no file matches " + strings.TrimSpace(t.file+" "+strings.Join(t.patterns, " "))
}

func (t *tailer) selects(path string) bool {
	return path == t.file || (matchesAny(t.patterns, path) && !t.excludes(path))
}

func (t *tailer) excludes(path string) bool {
	return matchesAny(t.excluded, path) || matchesAny(t.excluded, filepath.Base(path))
}

func (t *tailer) matchingPaths(dirs *directories) (paths []string) {
	for _, pattern := range t.patterns {
		paths = append(paths, dirs.glob(patternRoot(pattern))...)
	}
	slices.SortStableFunc(paths, func(a, b string) int { return cmp.Compare(len(a), len(b)) }) // app.log comes before app.log.1.
	return paths
}

// discover follows the paths that are new logs. It returns those that have to wait for a log that they resemble.
func (t *tailer) discover(dirs *directories, paths []string, waitsFor func(*log) bool) (postponed []string) {
	owners, links := sync.OnceValue(t.logsByInode), sync.OnceValue(t.logsByTarget)
	for _, path := range paths {
		if t.known[path] || dirs.owners[path] != nil || t.isRotated(path) || !t.selects(path) {
			continue
		}
		if isUnreadableArchive(path) {
			dirs.skipped = append(dirs.skipped, path+" is not read: its format is not supported; decompress it, or add it to files.exclude")
			continue
		}
		failures := t.disk.failures
		info, err := t.disk.stat(path)
		dirs.noteFailure(err)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		owner := owners()[inodeOf(info)]
		if t.leadsTo(owner, info) || t.leadsTo(links()[path], info) {
			continue // The file is followed already, under another name.
		}
		if awaited := slices.DeleteFunc(t.resembledLogs(path), func(l *log) bool { return !waitsFor(l) }); len(awaited) > 0 {
			postponed = append(postponed, path)
			continue
		}

		l := t.newLog(path)
		if owner != nil {
			if t.disk.failures == failures {
				t.inherit(l, owner)
			}
			if t.disk.failures != failures && len(l.generations) == 0 {
				continue // A later scan finds out whether its beginning was read under the other name.
			}
		}
		owners()[inodeOf(info)] = l
		t.follow(l)
		t.claimArchives(l, dirs)
	}
	return postponed
}

// leadsTo reports whether a file has the name of a log, which may be nil.
func (t *tailer) leadsTo(l *log, file os.FileInfo) bool {
	if l == nil {
		return false
	}
	current, err := t.disk.stat(l.name)
	return err == nil && os.SameFile(current, file)
}

func (t *tailer) logsByTarget() map[string]*log {
	links := map[string]*log{}
	for _, l := range t.logs {
		links[l.target] = l
	}
	return links
}

func (t *tailer) logsByInode() map[uint64]*log {
	owners := map[uint64]*log{}
	for _, l := range t.logs {
		for _, g := range l.generations {
			owners[g.Inode] = l
		}
	}
	return owners
}

// inherit carries the position along when a file was renamed to another name that the patterns select.
func (t *tailer) inherit(l, previous *log) {
	c, err := t.open(l.name)
	if err != nil {
		return
	}
	defer c.close()
	for _, g := range previous.generations {
		if related, _, _ := g.compare(c); g.Inode == c.inode && related == same {
			l.takeOver(g, previous)
			g.Current = true
			return
		}
	}
}

// isRotated reports whether path is a rotated file of a known log, or of a file that hangs and may become one.
func (t *tailer) isRotated(path string) bool {
	if !t.followRotated {
		return false
	}
	dir := filepath.Dir(path)
	return slices.ContainsFunc(originalNames(filepath.Base(path)), func(base string) bool {
		original := filepath.Join(dir, base)
		return t.known[original] || t.disk.blocks(original) || (t.rotatedDir != "" && slices.ContainsFunc(t.logs, func(l *log) bool {
			return filepath.Base(l.name) == base && slices.Contains(t.rotationDirs(l.name), dir)
		}))
	})
}

func (t *tailer) rotationDirs(path string) []string {
	dir := filepath.Dir(path)
	if filepath.IsAbs(t.rotatedDir) {
		return slices.Compact([]string{dir, filepath.Clean(t.rotatedDir)})
	}
	return slices.Compact([]string{dir, filepath.Join(dir, t.rotatedDir)})
}

func (t *tailer) open(path string) (*content, error) {
	if err := t.checkPath(path); err != nil {
		return nil, err
	}
	c, err := t.disk.openContent(path)
	if err == nil && isZip(path) && path != t.file {
		c.compression = ".zip"
	}
	return c, err
}

func (t *tailer) checkPath(path string) error {
	return t.disk.do(path, func() error { return t.access.CheckRead(path) })
}

// scanLog opens the files of a log if their listing has changed, and matches them to its generations.
func (t *tailer) scanLog(l *log, dirs *directories, now time.Time) (unreadable error) {
	entries, err := t.list(l, dirs)
	hasChanged := !slices.EqualFunc(entries, l.listed, entry.equal)
	if err != nil || (!l.stale && !l.recheck && !hasChanged) {
		return err
	}
	l.stale = true
	m := matching{log: l, reader: &t.reader, now: now}
	defer func() {
		for _, c := range m.candidates {
			if c.content != nil {
				c.content.close()
			}
		}
	}()
	unreadable, err = t.openCandidates(&m, entries)
	if errors.Is(err, errRotating) {
		return nil
	} else if err != nil {
		return err
	}
	if t.learnForm(m, dirs) {
		return t.scanLog(l, dirs, now)
	}

	before, failures := l.state(), t.disk.failures
	if err := m.run(func() { t.resume(m, dirs) }); err != nil {
		return err
	}
	l.unsaved = l.unsaved || l.fresh || !slices.Equal(before.Files, l.state().Files)
	l.recheck = hasChanged && !l.fresh
	l.listed = entries
	l.stale = unreadable != nil || t.disk.failures != failures
	l.fresh = false
	return unreadable
}

var errRotating = errors.New("a rotation is under way")

// openCandidates returns as unreadable the error of a rotated file, without which the scan can go on.
func (t *tailer) openCandidates(m *matching, entries []entry) (unreadable, _ error) {
	m.damaged = nil
	for _, e := range entries {
		c, err := t.open(e.path)
		if err == nil {
			h, err := c.readHead() // A compressed file may be incomplete.
			c.rewind()
			m.candidates = append(m.candidates, &candidate{entry: e, content: c, head: h})
			if isHung(err) {
				return nil, err
			}
			if err != nil && len(h.text) == 0 && !e.stray {
				m.damaged = append(m.damaged, unreadFile{e, err.Error()})
			}
		}
		if errors.Is(err, fs.ErrNotExist) || (err == nil && !os.SameFile(c.info, e.info)) {
			return nil, errRotating
		}
		if (err != nil && e.live) || isHung(err) {
			return nil, err
		}
		if !m.isHistory(e) {
			unreadable = cmp.Or(unreadable, err)
		}
	}
	return unreadable, nil
}

// list returns the file with the log's name and its rotated files.
func (t *tailer) list(l *log, dirs *directories) ([]entry, error) {
	var entries []entry
	switch info, err := t.disk.stat(l.name); {
	case errors.Is(err, fs.ErrNotExist):
		if l.fresh && l.begin > 0 {
			return nil, err // A Java worker's position is kept until the file is there.
		}
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, errNotRegular
	default:
		entries = append(entries, entry{path: l.name, info: info, live: true})
	}
	target, err := t.disk.linkTarget(l.name)
	if err != nil {
		return nil, err
	}
	l.target = cmp.Or(target, l.target)
	if isPlainFile := target == "" && len(entries) > 0; t.known[l.target] && !isPlainFile {
		return t.appendStrays(nil, l, filepath.Dir(l.target), dirs), nil // The link has moved to a file that is a log itself.
	}
	if !t.followRotated {
		return entries, nil
	}
	target = cmp.Or(l.target, l.name)
	for _, dir := range t.rotationDirs(target) {
		if err := dirs.list(dir).err; isHung(err) {
			return nil, err
		}
		for _, path := range dirs.indexed(dir).rotated[filepath.Base(target)] {
			if t.known[path] || t.isCompressedLog(path, l) {
				continue
			}
			info, err := t.disk.stat(path)
			if isHung(err) {
				return nil, err
			}
			dirs.noteFailure(err)
			if err == nil && info.Mode().IsRegular() && info.ModTime().UnixNano() >= l.since {
				entries = append(entries, entry{path: path, info: info, selected: l.fresh && t.selects(path)})
			}
		}
	}
	if entries, err = t.appendArchives(entries, l, dirs); err != nil {
		return nil, err
	}
	for _, dir := range t.rotationDirs(target) {
		entries = t.appendStrays(entries, l, dir, dirs)
	}
	return entries, nil
}

// appendStrays finds closed generations that were renamed in a way that originalNames does not know. If the log
// is a link, its earlier targets may also have been compressed, and only their content identifies them.
func (t *tailer) appendStrays(entries []entry, l *log, dir string, dirs *directories) []entry {
	isSeeking := false
	for _, g := range l.generations {
		hasInode := func(e entry) bool { return inodeOf(e.info) == g.Inode }
		if !g.missing.IsZero() || (g.content != nil && !slices.ContainsFunc(l.listed, hasInode)) {
			continue
		}
		isSeeking = isSeeking || (g.content == nil && l.stale) // A new file may have reused the inode.
		if slices.ContainsFunc(entries, hasInode) {
			continue
		}
		if e, ok := dirs.byInode(dir)[g.Inode]; ok && !t.known[e.path] {
			entries = append(entries, e)
		}
	}
	if !isSeeking || l.target == "" {
		return entries
	}

	for _, path := range dirs.namedLike(filepath.Join(dir, filepath.Base(l.target))) {
		isListed := func(e entry) bool { return e.path == path }
		if withoutCompression(path) == path || hasUnknownCompression(path) || t.isFollowed(path) || slices.ContainsFunc(entries, isListed) {
			continue
		}
		if info, err := t.disk.stat(path); err == nil && info.Mode().IsRegular() {
			entries = append(entries, entry{path: path, info: info, stray: true})
		}
	}
	return entries
}
