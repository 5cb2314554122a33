// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// openPinned returns a log with live entries in the journal, on a disk that renames no directory with an open file.
func openPinned(t *testing.T) (*Dir, *Log) {
	t.Helper()
	disk := vfs.NewMemWith(vfs.Rules{PinsOpenFiles: true})
	d := assert.Must(OpenDir(DirConfig{FS: disk, Path: "/data", NodeID: 1, ClusterID: "c", JournalBytes: 1 << 20}))
	t.Cleanup(func() { assert.NoError(t, d.Close()) })
	l := assert.Must(d.Open(Name{"t", 0}, testID, creating))
	for range 2 * commitsBeforeJournal {
		appendAt(t, l, simNow, 2)
		assert.NoError(t, l.Flush())
		synctest.Wait()
	}
	assert.Equal(t, "the log has entries", l.commits.lastEntry > 0, true)
	return d, l
}

func TestALogIsRenamedAfterItsFilesAreClosed(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]func(*Dir, *Log) error{
		"delete":    func(d *Dir, l *Log) error { return d.Delete(l.name) },
		"set aside": func(d *Dir, l *Log) error { _, err := d.SetAside(l.name, l.id); return err },
		"keep":      func(_ *Dir, l *Log) error { _, err := l.Keep(nil, time.Now()); return err },
	} {
		synctest.Test(t, func(t *testing.T) {
			d, l := openPinned(t)
			read := assert.Must(l.Read(0, 2, 1000, true))
			time.AfterFunc(time.Second, func() { read.Release() })

			assert.NoError(t, remove(d, l))
			assert.Equal(t, name+": end of the new log", assert.Must(d.Open(l.name, [16]byte{7}, creating)).End(), 0)
		})
	}
}

func TestAFileThatStaysOpenLeavesTheDirectoryOnline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d, l := openPinned(t)
		read := assert.Must(l.Read(0, 2, 1000, true))
		assert.Equal(t, "refused", errors.Is(d.Delete(l.name), errRenameRefused), true)
		assert.NoError(t, d.Err())
		_, err := d.Open(l.name, [16]byte{7}, creating)
		assert.Equal(t, "the old log is in the way", errors.Is(err, ErrWrongTopicID), true)

		read.Release()
		assert.NoError(t, d.Delete(l.name))
		assert.Equal(t, "end of the new log", assert.Must(d.Open(l.name, [16]byte{7}, creating)).End(), 0)
	})
}
