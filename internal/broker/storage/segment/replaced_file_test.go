// SPDX-License-Identifier: Apache-2.0

package segment

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// aroundOpen calls its functions once, before and after the next file is opened.
type aroundOpen struct {
	vfs.FS
	before, after func()
}

func (a *aroundOpen) OpenRW(path string) (vfs.File, error) {
	before, after := a.before, a.after
	a.before, a.after = nil, nil
	if before != nil {
		before()
	}
	if after != nil {
		defer after()
	}
	return a.FS.OpenRW(path)
}

func TestASegmentThatIsReplacedWhileItIsOpenedKeepsItsFile(t *testing.T) {
	t.Parallel()
	for _, when := range []string{"before the open", "after the open"} {
		disk := &aroundOpen{FS: vfs.NewMem()}
		cfg := &Config{Files: NewFiles(disk, 10)}
		create := func(suffix string, size int) *Segment {
			s := assert.Must(Create(cfg, "/", 0, suffix))
			h := assert.Must(s.File())
			defer h.Release()
			assert.Must(h.WriteAt(make([]byte, size), 0))
			return s
		}
		sizeOf := func(s *Segment) int64 {
			h := assert.Must(s.File())
			defer h.Release()
			return assert.Must(h.Size())
		}
		old, cleaned := create("", 100), create(CleanedSuffix, 30)
		cfg.Files.CloseUnused()

		replace := func() {
			assert.NoError(t, old.Rename(DeletedSuffix))
			assert.NoError(t, cleaned.Rename(""))
		}
		if when == "before the open" {
			disk.before = replace
		} else {
			disk.after = replace
		}
		assert.Equal(t, when+", the size of the old segment's file", sizeOf(old), 100)
		assert.Equal(t, when+", the size of the new segment's file", sizeOf(cleaned), 30)
	}
}

func TestDeletedSegmentsWithOneBaseOffsetKeepTheirFiles(t *testing.T) {
	t.Parallel()
	cfg := &Config{Files: NewFiles(vfs.NewMem(), 10)}
	createDeleted := func(size int) *Segment {
		s := assert.Must(Create(cfg, "/", 0, ""))
		h := assert.Must(s.File())
		defer h.Release()
		assert.Must(h.WriteAt(make([]byte, size), 0))
		assert.NoError(t, s.RenameDeleted())
		return s
	}
	sizeOf := func(s *Segment) int64 {
		cfg.Files.CloseUnused()
		h, err := s.File()
		assert.NoError(t, err)
		defer h.Release()
		return assert.Must(h.Size())
	}

	first, second := createDeleted(100), createDeleted(30)
	assert.Equal(t, "the size of the first segment's file", sizeOf(first), 100)
	first.Remove()
	assert.Equal(t, "the size of the second segment's file after the first is removed", sizeOf(second), 30)
}
