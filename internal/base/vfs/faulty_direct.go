// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"bytes"
	"syscall"
)

// faultyDirectFile applies the rules for OpWrite and OpPreallocate. Its reservations count against the limit of space.
type faultyDirectFile struct {
	DirectFile
	of *faultyFile
}

func (h *faultyFile) OpenDirect() (DirectFile, error) {
	if _, err := h.enter(OpOpen, 0, 0); err != nil {
		return nil, err
	}

	direct, err := h.File.OpenDirect()
	if err != nil {
		return nil, err
	}
	return faultyDirectFile{direct, h}, nil
}

func (d faultyDirectFile) Reserve(off, n int64) error {
	if _, err := d.of.enter(OpPreallocate, off, n); err != nil {
		return err
	}
	if err := d.allocate("preallocate", off+n); err != nil {
		return err
	}
	return d.DirectFile.Reserve(off, n)
}

// allocate takes the space that the file needs to reach a size.
func (d faultyDirectFile) allocate(op string, size int64) error {
	has, err := d.of.allocated()
	if err != nil || size <= has {
		return err
	}

	f := d.of.f
	taken := f.take(size - has)
	f.setReserved(d.of.Name(), has+taken)
	if has+taken < size {
		return pathError(op, d.of.Name(), syscall.ENOSPC)
	}
	return nil
}

func (d faultyDirectFile) WriteBlocks(blocks [][]byte, off int64) error {
	all := bytes.Join(blocks, nil)
	partial, err := d.of.f.enter(Call{Op: OpWrite, Path: d.of.Name(), Off: off, N: int64(len(all)), Direct: true})
	if partial {
		_, _ = d.of.File.WriteAt(all[:len(all)/2], off)
	}
	if err != nil {
		return err
	}

	if err := d.allocate("write", off+int64(len(all))); err != nil {
		return err
	}
	return d.DirectFile.WriteBlocks(blocks, off)
}

// allocated returns the position up to which the file has space.
func (h *faultyFile) allocated() (int64, error) {
	size, err := h.File.Size()
	return max(size, h.f.Reserved(h.Name())), err
}

// Reserved returns the position up to which a DirectFile has allocated a file since its last truncation.
func (f *Faulty) Reserved(name string) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reserved[name]
}

func (f *Faulty) setReserved(name string, upTo int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reserved[name] = upTo
}
