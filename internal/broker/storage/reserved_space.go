// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"io/fs"
	"path/filepath"
)

// keepReserve makes sure that the reserve file holds its blocks.
//
// The reserve is a file whose blocks are freed when the disk is full, so that logs with
// LogConfig.Reserve (the cluster's metadata) can still be written: a broker that cannot
// write metadata could not even carry out the deletion of a topic.
func (d *Dir) keepReserve() {
	if d.cfg.ReserveBytes <= 0 {
		return
	}
	path := filepath.Join(d.path, reserveName)
	f, err := d.fs.OpenRW(path)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = d.fs.Create(path)
	}
	if err != nil {
		return // the disk is full; tried again later
	}
	defer func() { _ = f.Close() }()
	n, err := f.Size()
	if err != nil || n >= d.cfg.ReserveBytes {
		d.reserved.Store(err == nil)
		return
	}
	if u, err := d.fs.Usage(d.path); err != nil || u.Free < 2*d.cfg.ReserveBytes {
		return
	}
	if err = f.Preallocate(0, d.cfg.ReserveBytes); err == nil {
		err = f.Truncate(d.cfg.ReserveBytes)
	}
	d.reserved.Store(err == nil)
}

// releaseReserve frees the blocks of the reserve, and returns false if there were none.
func (d *Dir) releaseReserve() bool {
	if !d.reserved.Swap(false) {
		return false
	}
	d.setNoSpace(true)
	f, err := d.fs.OpenRW(filepath.Join(d.path, reserveName))
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	return f.Truncate(0) == nil
}
