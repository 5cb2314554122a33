// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/batch"
)

func TestUploadsNoteTheTimestampsOfRecords(t *testing.T) {
	t.Parallel()
	dir, err := storage.OpenDir(storage.DirConfig{FS: vfs.NewMem(), Path: "/d"})
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Abandon()
	log, err := dir.Open(storage.Name{Topic: "t"}, [16]byte{1}, storage.LogConfig{Create: true})
	if err != nil {
		t.Fatal(err)
	}

	b := batch.NewBuilder(batch.Snappy)
	b.Append(77, nil, nil)
	v, _ := b.Bytes()
	v.SetMaxTimestamp(5, false)
	v.UpdateCRC()

	o := objectContent{log: log, offsets: plan.Range{Next: 1}}
	if err := o.check(v, storage.Slice{Next: 1}); err != nil {
		t.Fatal(err)
	}
	if got := o.footer.Chunks[0].MaxTimestamp; got != 77 {
		t.Errorf("the chunk's largest timestamp = %d, want 77", got)
	}
}
