// SPDX-License-Identifier: Apache-2.0

package founding

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
)

// File is the name of the file with a Record in each log directory. It is outside the metadata log, so that it outlasts that.
const File = "gregor-founding"

// Record is the content of File.
type Record struct {
	// Founding is the one to which the directory belongs; 0: it is not known.
	Founding int64
	// Earlier is the founding because of which this one waits for an operator; 0: it does not wait.
	Earlier int64
}

func (r Record) encode() []byte {
	text := fmt.Appendf(nil, "founding=%d\nearlier=%d\n", r.Founding, r.Earlier)
	return fmt.Appendf(text, "crc=%d\n", crc32.ChecksumIEEE(text))
}

// Read returns the Record of a directory. That of a missing or damaged file is zero, because the metadata log has the founding too.
func Read(fsys vfs.FS, dir string) (r Record, _ error) {
	b, err := vfs.ReadFile(fsys, filepath.Join(dir, File))
	if errors.Is(err, fs.ErrNotExist) {
		return Record{}, nil
	}
	if err != nil {
		return Record{}, err
	}

	_, err = fmt.Sscanf(string(b), "founding=%d\nearlier=%d\n", &r.Founding, &r.Earlier)
	if intact := err == nil && string(r.encode()) == string(b); !intact {
		return Record{}, nil
	}
	return r, nil
}

// Write stores a Record durably, unless the directory has it.
func Write(fsys vfs.FS, dir string, r Record) error {
	if stored, err := Read(fsys, dir); err == nil && stored == r {
		return nil
	}
	return vfs.WriteFileAtomic(fsys, filepath.Join(dir, File), r.encode())
}
