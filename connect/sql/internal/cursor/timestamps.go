// SPDX-License-Identifier: Apache-2.0

package cursor

import (
	"errors"
	"math"
	"strconv"
	"time"
)

// Key orders the rows of the timestamp modes. ID is -1 without an incrementing column.
type Key struct{ Time, ID int64 }

// Timestamps is the cursor of the timestamp modes. Every row up to Floor was sent. The window above it is read
// again, and the rows that were sent are recognised by their hashes. Those that are probably settled are set aside,
// and not each scan reads them if they are many. Only a scan that does raises Floor.
type Timestamps struct {
	Floor Key
	// Fallback is probably settled, and Limit is the most rows to remember. Both may be set before Begin.
	Fallback int64
	Limit    int

	certain      int64  // No row can appear up to here.
	aside        window // the rows above Floor up to resume
	resume       Key
	scans        int    // since the rows that were set aside were read
	last         Key    // of the previous row in this scan
	sent, window window // of the last scan and of this one
	stored       string // the checksum in the offset that the task started from
}

type window struct {
	hashes  map[uint64]int32 // counts, since a table may have equal rows
	sum     uint64
	highest int64
}

func newWindow() window { return window{hashes: map[uint64]int32{}, highest: None} }

func (w *window) add(r Row) {
	w.hashes[r.Hash]++
	w.sum += r.Hash
	w.highest = max(w.highest, r.Time)
}

func (w *window) remove(r Row) (found bool) {
	n := w.hashes[r.Hash]
	if n > 1 {
		w.hashes[r.Hash]--
	} else {
		delete(w.hashes, r.Hash)
	}
	return n > 0
}

func (w *window) merge(other window) {
	for hash, n := range other.hashes {
		w.hashes[hash] += n
	}
	w.sum += other.sum
	w.highest = max(w.highest, other.highest)
}

func (c *Timestamps) checksum() string { return strconv.FormatUint(c.aside.sum+c.window.sum, 16) }

// NewTimestamps resumes from an offset, which may be Java's, or else starts after initial.
func NewTimestamps(offset map[string]any, initial int64, limit int) (*Timestamps, error) {
	millis, err1 := number(offset, "timestamp", None)
	nanos, err2 := number(offset, "timestamp_nanos", None)
	id, err3 := number(offset, "incrementing", -1)
	highest, err4 := number(offset, "gregor.highest", None)
	c := &Timestamps{Floor: Key{initial, id}, Fallback: None, Limit: limit, aside: newWindow(), window: newWindow()}
	switch {
	case millis == None:
	case millis > math.MaxInt64/1000: // The microseconds would overflow to some other time.
		return nil, errors.New("the offset's field timestamp is too large; it counts milliseconds since 1970")
	case millis < math.MinInt64/1000: // This precedes every row, as the number for -infinity does.
		c.Floor.Time = None
	default:
		c.Floor.Time = millis * 1000
		if nanos != None { // It is the whole fraction of the second, as in java.sql.Timestamp.
			c.Floor.Time = time.Unix(time.UnixMilli(millis).Unix(), nanos).UnixMicro()
		}
	}
	c.stored, _ = offset["gregor.checksum"].(string)
	c.window.highest = highest
	return c, errors.Join(err1, err2, err3, err4)
}

// Restore rebuilds the window after a restart; scan passes the rows above Floor up to a time. If they are not
// exactly those that were sent, all of them are sent again.
func (c *Timestamps) Restore(scan func(upTo int64, each func(Row)) error) error {
	if c.stored == "" || c.window.highest == None {
		return nil
	}
	err := scan(c.window.highest, func(r Row) {
		if len(c.window.hashes) <= c.Limit {
			c.window.add(r)
		}
	})
	if err != nil || c.checksum() != c.stored {
		c.window = newWindow()
	}
	c.stored = ""
	return err
}

// rereadRows bounds how many of the rows that were set aside a scan reads again, on average.
const rereadRows = 20_000

func (c *Timestamps) Remembered() int {
	return len(c.aside.hashes) + len(c.sent.hashes) + len(c.window.hashes)
}

// Start returns the key above which a scan reads.
func (c *Timestamps) Start() Key {
	if len(c.aside.hashes) == 0 {
		return c.Floor
	}
	return c.resume
}

func (c *Timestamps) Begin(settled int64) {
	c.certain = settled
	c.sent = c.window
	c.window = newWindow()
	c.scans++
	if settled >= c.resume.Time || c.scans*rereadRows >= len(c.aside.hashes) {
		c.aside.merge(c.sent)
		c.sent = c.aside
		c.aside = newWindow()
		c.scans = 0
	}
	c.last = c.Start()
}

func (c *Timestamps) Next(r Row) Verdict {
	if key := (Key{r.Time, r.ID}); key != c.last {
		c.raiseFloor()
		c.last = key
	}
	verdict := Send
	if c.sent.remove(r) {
		verdict = Skip
	}
	switch fits := verdict == Skip || c.Remembered() < c.Limit; {
	case r.Time <= c.certain:
	case fits && r.Time <= c.Fallback:
		c.aside.add(r)
	case fits:
		c.window.add(r)
	case r.Time > c.sent.highest:
		return Stop
	default:
		return Skip // A later scan sends it, because rows that must stay in the window follow.
	}
	return verdict
}

// raiseFloor is called when all rows with the last key have been seen.
func (c *Timestamps) raiseFloor() {
	if c.last.Time <= c.certain {
		c.Floor = c.last
	}
	if c.last.Time <= c.Fallback {
		c.resume = c.last
	}
}

func (c *Timestamps) End() {
	c.raiseFloor()
	c.sent = window{}
}

func (c *Timestamps) Offset() map[string]any {
	offset := map[string]any{}
	if c.Floor.Time != None {
		t := time.UnixMicro(c.Floor.Time)
		offset["timestamp"], offset["timestamp_nanos"] = t.UnixMilli(), int64(t.Nanosecond())
	}
	if c.Floor.ID != -1 {
		offset["incrementing"] = c.Floor.ID
	}
	if len(c.aside.hashes)+len(c.window.hashes) > 0 {
		offset["gregor.highest"], offset["gregor.checksum"] = max(c.aside.highest, c.window.highest), c.checksum()
	}
	return offset
}
