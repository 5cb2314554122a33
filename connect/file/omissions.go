// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"syscall"
	"time"
)

// unreadFile is a file that may have lines of a log, and is not read.
type unreadFile struct {
	entry
	reason string
}

func (u unreadFile) String() string { return u.path + " is not read: " + u.reason }

// noteFailure remembers an error of this scan, unless it only says that there is no such file. Hangs have their own report.
func (d *directories) noteFailure(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) && !isHung(err) {
		d.skipped = append(d.skipped, err.Error())
	}
}

// reads reports whether any log reads a file, under whichever name or link.
func (t *tailer) reads(file fs.FileInfo) bool {
	return slices.ContainsFunc(t.logs, func(l *log) bool {
		i := slices.IndexFunc(l.listed, func(e entry) bool { return os.SameFile(e.info, file) })
		hasFile := func(g *generation) bool { return g.Inode == inodeOf(file) && g.missing.IsZero() }
		return i >= 0 && (!l.listed[i].stray || slices.ContainsFunc(l.generations, hasFile))
	})
}

// reportOmissions logs each thing that is left out once, and returns a summary for the status.
func (t *tailer) reportOmissions(dirs *directories, now time.Time) string {
	var omissions, losses []string
	for _, l := range t.logs {
		l.unread = slices.DeleteFunc(l.unread, func(u unreadFile) bool {
			isReadNow := !u.archive && dirs.owners[u.path] != nil && !hasUnknownCompression(u.path)
			return isReadNow || (!u.archive && t.reads(u.info)) || t.disk.isMissing(u.path)
		})
		for _, u := range l.unread {
			omissions = append(omissions, u.String())
		}
		for _, u := range l.damaged {
			if now.Sub(u.info.ModTime()) > t.rotatedTimeout && u.modified() > l.archives.After { // A newer one is still being compressed.
				omissions = append(omissions, u.String())
			}
		}
		if slices.ContainsFunc(l.generations, func(g *generation) bool { return !g.missing.IsZero() && g.lost }) {
			losses = append(losses, "an earlier "+l.name+" is gone and may have had unread lines")
		}
	}
	omissions = append(omissions, dirs.skipped...)
	if t.doubtedOrphans != "" {
		omissions = append(omissions, t.doubtedOrphans)
	}

	reported := make(map[string]bool, len(omissions))
	for _, omission := range omissions {
		if !t.reported[omission] && !reported[omission] {
			t.task.Count("skipped_files", 1)
			t.task.Log().Warn("a file or directory is skipped", "cause", omission)
		}
		reported[omission] = true
	}
	t.reported = reported

	switch all := slices.Concat(omissions, losses); len(all) {
	case 0:
		return ""
	case 1:
		return all[0]
	default:
		return fmt.Sprintf("%s (the log has %d more)", all[0], len(all)-1)
	}
}

// firstOmission returns the same one of the reported omissions for as long as they last, or "" if there is none.
func (t *tailer) firstOmission() string {
	if len(t.reported) == 0 {
		return ""
	}
	return "a file or directory is skipped: " + slices.Min(slices.Collect(maps.Keys(t.reported)))
}
