// SPDX-License-Identifier: Apache-2.0

package file

import (
	"bytes"
	"errors"
	"os"
	"time"

	"github.com/cespare/xxhash/v2"
)

var errTruncated = errors.New("the file no longer has the content that was read")

// generation is a file that has, or once had, the name of a log.
type generation struct {
	checkpoint
	content *content // nil if the file is missing, or rotated and idle
	head    head     // empty until the file was found
	rotated bool     // the name is no longer this file's

	seen     os.FileInfo // at the last read
	changed  time.Time   // when seen last differed
	modified int64       // the latest modification of the file and its copies
	missing  time.Time   // since when; zero if the file exists
	lost     bool        // It may have had unread lines when it went missing.
	chunk    int         // how much to read next
	damage   error       // why a compressed file ends early

	begins int64 // the time of a container's first entry in Unix nanoseconds, or 0
	limit  int64 // In this read of a container's log, no entry from here on is taken.

	lacksLineEnd bool // its last line has been waiting for a while
	explained    bool // that was logged
}

func (g *generation) close() {
	if g.content != nil {
		g.content.close()
		g.content, g.seen = nil, nil
	}
}

// isGone reports whether the file that was read has been deleted.
func (g *generation) isGone() bool {
	if g.content == nil {
		return !g.missing.IsZero()
	}
	info, err := g.content.stat()
	return err == nil && isDeleted(info)
}

func (g *generation) setHead(h head) {
	g.head = h
	g.HeadStart = h.start
	g.HeadSize = uint16(len(h.text))
	g.Head = xxhash.Sum64(h.text)
}

// verifyHead checks the open file's head, and extends the checkpoint's while the file is short.
func (g *generation) verifyHead() error {
	if g.HeadSize == headBytes && (g.content.compression != "" || g.content.stillBeginsWith(g.head)) {
		return nil
	}
	h, err := g.content.readHead()
	if g.content.isFailure(err) {
		return err
	}
	if !g.matchesHead(h) {
		return errTruncated
	}
	g.setHead(h)
	return nil
}

// relation says what a file is to a generation.
type relation int

const (
	unrelated relation = iota
	shorter            // a copy that ends before the position
	same
)

// compare reads the file anew, because it may have been truncated or completed since it was listed.
func (g *generation) compare(c *content) (relation, head, error) {
	defer c.rewind()
	h, err := c.readHead() // An incomplete file is a shorter one.
	switch {
	case c.isFailure(err):
		return unrelated, h, err
	case !g.matchesHead(h):
		if len(h.text) > 0 && g.head.beginsWith(h) && h.start+int64(len(h.text)) <= g.Position {
			return shorter, h, nil
		}
		return unrelated, h, nil
	case c.compression != "" && g.isDoneWith(c):
		return same, h, nil
	}
	tail, err := c.read(make([]byte, g.tailSize()), g.tailStart())
	switch {
	case c.isFailure(err):
		return unrelated, h, err
	case len(tail) < g.tailSize():
		return shorter, h, nil
	case g.matchesTail(tail):
		return same, h, nil
	}
	return unrelated, h, nil
}

// differsBehindHead tells a copy from another file that begins with the same long header.
func (g *generation) differsBehindHead(other *content) bool {
	if g.HeadSize < headBytes {
		return false
	}
	defer other.rewind()
	ours, _ := g.content.read(make([]byte, comparedBytes), g.HeadStart) // Either file may be incomplete.
	theirs, _ := other.read(make([]byte, len(ours)), g.HeadStart)
	g.content.rewind()
	if bytes.HasPrefix(ours, theirs) {
		return false
	}
	related, _, _ := g.compare(g.content) // It may have been truncated just now.
	return related != unrelated
}

// observe reports whether the file may have something to read.
func (g *generation) observe(now time.Time) (bool, error) {
	info, err := g.content.stat()
	if err != nil {
		return false, err
	}
	changed := g.seen != nil && !sameVersion(g.seen, info)
	if changed {
		g.changed, g.damage = now, nil
		g.content.rewind()
	}
	g.seen = info
	unfinished := g.DoneSize == 0 && g.HeadSize > 0 // This holds even if it was truncated to nothing.
	return unfinished || info.Size() != g.DoneSize || (changed && !g.rotated && g.content.compression == ""), nil
}

func sameVersion(a, b os.FileInfo) bool {
	return a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
