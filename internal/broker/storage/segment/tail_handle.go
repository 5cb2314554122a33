// SPDX-License-Identifier: Apache-2.0

package segment

// These methods make a Handle with a Tail behave like a file that has all bytes of its segment. Those that change
// the file are called with wmu held.

// Tail returns nil unless appends go to memory.
func (h *Handle) Tail() *Tail { return h.tail.Load() }

func (h *Handle) writeTail() error {
	if t := h.tail.Load(); t != nil {
		return t.WriteAll()
	}
	return nil
}

func (h *Handle) endTail() error {
	if t := h.tail.Load(); t != nil {
		return t.end()
	}
	return nil
}

// Sync includes the tail.
func (h *Handle) Sync() error {
	if err := h.writeTail(); err != nil {
		return err
	}
	return h.File.Sync()
}

// Datasync includes the tail.
func (h *Handle) Datasync() error {
	if err := h.writeTail(); err != nil {
		return err
	}
	return h.File.Datasync()
}

// WriteAt ends the tail.
func (h *Handle) WriteAt(b []byte, off int64) (int, error) {
	if err := h.endTail(); err != nil {
		return 0, err
	}
	return h.File.WriteAt(b, off)
}

// Truncate ends the tail.
func (h *Handle) Truncate(size int64) error {
	if err := h.endTail(); err != nil {
		return err
	}
	return h.File.Truncate(size)
}

// Size includes the tail.
func (h *Handle) Size() (int64, error) {
	if t := h.tail.Load(); t != nil {
		return t.Size(), nil
	}
	return h.File.Size()
}

// ReadAt reads from memory what is there.
func (h *Handle) ReadAt(b []byte, off int64) (int, error) {
	view, err := h.hold(span{off, off + int64(len(b))}, false)
	if err != nil {
		return 0, err
	}
	if view.pieces == nil {
		return h.File.ReadAt(b, off)
	}

	defer view.Release()
	return view.readHeld(b, off)
}

// InMemoryFrom returns the position from which on reads do not use the file. Without a tail it is beyond any file.
func (h *Handle) InMemoryFrom() int64 {
	t := h.tail.Load()
	if t == nil {
		return notInMemory
	}

	t.cfg.Pool.mu.Lock()
	defer t.cfg.Pool.mu.Unlock()
	return t.from
}

// hold returns a view of a span, which has no pieces if the span is only in the file.
func (h *Handle) hold(s span, forReader bool) (View, error) {
	t := h.tail.Load()
	if t == nil {
		return View{}, nil
	}

	pool := t.cfg.Pool
	pool.mu.Lock()
	defer pool.mu.Unlock()
	if t.from == notInMemory && t.written < t.size {
		return View{}, t.droppedError()
	}
	t.hasReaders = t.hasReaders || forReader
	held := span{max(s.from, t.from), min(s.upTo, t.size)}
	if held.from >= held.upTo {
		return View{}, nil
	}

	pieces := t.piecesLocked(held)
	for _, p := range pieces {
		p.users++
	}
	return View{File: h.File, handle: h, pool: pool, pieces: pieces, held: held}, nil
}
