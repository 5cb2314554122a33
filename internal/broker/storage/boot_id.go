// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
)

// When a process is killed, nothing that it wrote is lost, because it is in the page cache. A
// power cut may remove every tail that was not synced, without a trace, and so may an unmount
// after an error. To distinguish the two, vfs.FS.CacheID is stored in the file gregor-boot: the
// id changes with a boot or a mount. If the system has no such id, or the file is missing, a
// loss is assumed. The file needs no sync, because ids do not repeat.
//
// The id is stored only when the controller knows what the logs may have lost (NoteBoot): if a
// start is killed before that, the next one must still assume the power cut.
//
// After a failed sync the page cache marks data as written that is not on the disk, and the
// next sync would succeed without writing it. So a directory that fails notes that in the file,
// and the next start reads everything from the disk.
const (
	bootName   = "gregor-boot"
	failedMark = "failed "
)

// isSameBoot tells whether the page cache still holds everything that was written since the
// last call of NoteBoot.
func (d *Dir) isSameBoot() bool {
	id, noted := d.fs.CacheID(d.path), d.readNote()
	if of, failed := strings.CutPrefix(noted, failedMark); failed {
		if of == id { // also when both are unknown
			d.dropCaches()
		}
		_ = d.fs.Remove(filepath.Join(d.path, bootName)) // the next start assumes a loss too
		return false
	}
	return id != "" && noted == id
}

// NoteBoot notes that the losses by power cuts before the present boot have been handled: the
// next start after a kill does not assume them again.
func (d *Dir) NoteBoot() {
	id := d.fs.CacheID(d.path)
	if d.sameBoot || id == "" || d.Err() != nil {
		return
	}
	d.writeNote(id)
	if d.Err() != nil {
		d.noteFailure() // its note may have been overwritten just now
	}
}

// noteFailure makes the next start read everything from the disk instead of the page cache.
func (d *Dir) noteFailure() { d.writeNote(failedMark + d.fs.CacheID(d.path)) }

// writeNote ignores errors: if even this write to the page cache fails, the file system must be
// mounted again, and then has another id.
func (d *Dir) writeNote(note string) {
	path := filepath.Join(d.path, bootName)
	f, err := d.fs.OpenRW(path)
	if err != nil {
		if f, err = d.fs.Create(path); err != nil {
			return
		}
	}
	_, _ = f.WriteAt([]byte(note), 0)
	_ = f.Truncate(int64(len(note)))
	_ = f.Close()
}

func (d *Dir) readNote() string {
	b, _ := vfs.ReadFile(d.fs, filepath.Join(d.path, bootName)) // "" when it does not read
	return string(b)
}

// dropCaches removes all files of the directory from the page cache, so that they are read from
// the disk again. Pages that are not written yet are written first, because they cannot be
// dropped. Errors are ignored: missing data is found when the files are read.
func (d *Dir) dropCaches() {
	whole := !errors.Is(d.fs.SyncFS(d.path), vfs.ErrUnsupported)
	paths, dirs := []string(nil), []string{d.path}
	for len(dirs) > 0 {
		entries, _ := d.fs.List(dirs[0])
		for _, e := range entries {
			path := filepath.Join(dirs[0], e.Name())
			if e.IsDir() {
				dirs = append(dirs, path)
			} else {
				paths = append(paths, path)
			}
		}
		dirs = dirs[1:]
	}
	_ = inParallel(len(paths), func(i int) error {
		if f, err := d.fs.OpenRW(paths[i]); err == nil { // one that does not open is not read later either
			if !whole {
				_ = f.Datasync()
			}
			f.DropCache(0, 0)
			_ = f.Close()
		}
		return nil
	})
}
