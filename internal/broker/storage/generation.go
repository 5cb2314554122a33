// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
)

// The file gregor-generation is overwritten in place, so that a full disk can take it. It lies
// within one sector, so a power cut leaves the old content or the new one.
//
//	0              8          16       20
//	+--------------+----------+--------+
//	| broker epoch | number   | crc32c |
//	+--------------+----------+--------+
const (
	generationName = "gregor-generation"
	generationSize = 20
)

// Generation dates the content of a directory. The broker raises it while it runs, and tells the
// controller afterwards, so a directory with a lower one than the controller's is an older copy.
type Generation struct {
	BrokerEpoch int64 // under which it was written
	Number      int64
}

// Generation reads the directory's generation. It is zero if none was ever written.
func (d *Dir) Generation() (Generation, error) {
	path := filepath.Join(d.path, generationName)
	b, err := vfs.ReadFile(d.fs, path)
	if errors.Is(err, fs.ErrNotExist) {
		return Generation{}, nil
	}
	if err != nil {
		return Generation{}, err
	}
	if len(b) != generationSize || binary.BigEndian.Uint32(b[16:]) != crc32.Checksum(b[:16], castagnoli) {
		return Generation{}, fmt.Errorf("%s is damaged", path)
	}
	return Generation{BrokerEpoch: int64(binary.BigEndian.Uint64(b)), Number: int64(binary.BigEndian.Uint64(b[8:]))}, nil
}

// SetGeneration writes the directory's generation durably. Calls must not overlap.
func (d *Dir) SetGeneration(g Generation) error {
	b := binary.BigEndian.AppendUint64(nil, uint64(g.BrokerEpoch))
	b = binary.BigEndian.AppendUint64(b, uint64(g.Number))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	path := filepath.Join(d.path, generationName)
	if old, err := d.Generation(); err != nil || old.BrokerEpoch != g.BrokerEpoch {
		// An earlier process may have left a file whose name is not durable.
		if err := vfs.WriteFileAtomic(d.fs, path, b); !vfs.IsNoSpace(err) {
			return err
		}
	}
	f, err := d.fs.OpenRW(path)
	if err != nil {
		return err
	}
	if _, err := f.WriteAt(b, 0); err != nil {
		return errors.Join(err, f.Close())
	}
	return errors.Join(f.Datasync(), f.Close())
}
