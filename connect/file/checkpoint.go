// SPDX-License-Identifier: Apache-2.0

package file

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"
)

const (
	headBytes = 4096
	tailBytes = 256

	comparedBytes = 256 << 10 // of a file that may be a copy
)

// checkpoint identifies a file and says how far it was read. See docs/formats/file-source-offsets.md.
type checkpoint struct {
	Position  int64  `json:"position"`
	Current   bool   `json:"current,omitempty"` // the latest file to have the log's name
	Inode     uint64 `json:"inode"`
	HeadStart int64  `json:"start,omitempty"`
	HeadSize  uint16 `json:"length"`
	Head      uint64 `json:"head"`
	Tail      uint64 `json:"tail,omitempty"` // of the bytes before Position; 0 if unknown
	DoneSize  int64  `json:"done,omitempty"` // the size on disk at which nothing was left to read

	Stdout unsent `json:"stdout,omitzero"`
	Stderr unsent `json:"stderr,omitzero"`
}

// unsent says that a stream of a container has text before the position that has not been sent.
type unsent struct {
	Back int64 `json:"back"`           // how far before the position the first entry with such text begins
	Skip int   `json:"skip,omitempty"` // the bytes of that entry's text that have been sent

	Kind recordKind `json:"kind,omitempty"` // set if the text is the rest of a record that is sent in pieces
}

func (c *checkpoint) hasUnsent() bool { return c.Stdout.Back > 0 || c.Stderr.Back > 0 }

// isDoneWith reports whether nothing is left to read in a compressed file. The size alone does not tell that, because
// DoneSize can be that of the plain file, which may have grown before it was compressed to the same size. A plain file
// that was read to its end has the size Position. An archive that was skipped as history has no position.
func (c *checkpoint) isDoneWith(archive *content) bool {
	size := archive.info.Size()
	return c.DoneSize == size && (c.Position == 0 || (c.Inode == archive.inode && c.Position != size))
}

func (c *checkpoint) matchesHead(h head) bool {
	return c.HeadSize == 0 || (h.start == c.HeadStart && len(h.text) >= int(c.HeadSize) && xxhash.Sum64(h.text[:c.HeadSize]) == c.Head)
}

func (c *checkpoint) tailSize() int    { return int(min(c.Position, tailBytes)) }
func (c *checkpoint) tailStart() int64 { return max(c.Position-tailBytes, 0) }

// matchesTail is given the bytes from tailStart on.
func (c *checkpoint) matchesTail(data []byte) bool {
	return len(data) >= c.tailSize() && (c.Tail == 0 || xxhash.Sum64(data[:c.tailSize()]) == c.Tail)
}

// logState is the stored state of one name.
type logState struct {
	Files []checkpoint `json:"files"`
	Since int64        `json:"since,omitempty"` // unlisted files modified up to this Unix nanosecond are not read

	Archives *archiveState `json:"archives,omitempty"` // a stored offset may lack it

	Matched bool `json:"matched,omitempty"` // A line of the container has matched multiline.start.
}

// offset returns the state as a source offset. A Java worker reads position and ignores the rest.
func (s logState) offset() map[string]any {
	text, _ := json.Marshal(s)
	return map[string]any{"position": s.position(), "state": string(text)}
}

func (s logState) position() int64 {
	for _, c := range s.Files {
		if c.Current {
			return c.Position
		}
	}
	return 0
}

// parseOffset returns no state if the position is a Java worker's or was changed by hand.
func parseOffset(offset map[string]any) (position int64, _ *logState, _ error) {
	position, ok := offset["position"].(int64)
	if !ok || position < 0 {
		return 0, nil, errors.New("an offset must be null or have the key 'position' with a whole number that is not negative")
	}
	text, ok := offset["state"].(string)
	if !ok {
		return position, nil, nil
	}
	var state logState
	if err := json.Unmarshal([]byte(text), &state); err != nil {
		return 0, nil, fmt.Errorf("the key 'state' of an offset is malformed; leave it out: %w", err)
	}
	if state.position() != position || slices.ContainsFunc(state.Files, func(c checkpoint) bool { return c.Position < 0 }) {
		return position, nil, nil
	}
	return position, &state, nil
}
