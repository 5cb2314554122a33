// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/producer"
)

// timelineName is the file of a log's producer.Timeline: the topic id, the timeline, and the CRC-32C of both. It is not synced,
// because without it producers only stay longer. But it must never have offsets that the log assigns again.
const timelineName = "gregor-producer-times"

// producerExpiry decides when the producers of a log expire. Log.mu guards it. Its file changes under Log.changingSegments,
// or while the log is opened or closed.
type producerExpiry struct {
	log      *Log
	timeline producer.Timeline
	// unsaved is set while the file lacks something that is worth writing.
	unsaved bool
	// published is timeline.Expired for those who do not hold the lock.
	published atomic.Pointer[producer.Mark]
}

func (x *producerExpiry) bound() producer.Mark {
	if m := x.published.Load(); m != nil {
		return *m
	}
	return producer.Mark{}
}

func (x *producerExpiry) publish() { x.published.Store(new(x.timeline.Expired)) }

// expireLocked is the part of a round of retention that concerns producers. A log without any gets no file.
func (x *producerExpiry) expireLocked(now steady.Time, age time.Duration) {
	l := x.log
	l.producers.ExpireGuards(now.UnixMilli(), age.Milliseconds())
	if l.producers.Len() == 0 || !now.IsKnown() {
		return
	}

	advanced := x.timeline.Advance(l.end.Load(), now, age.Milliseconds())
	x.publish()
	removed := l.producers.Expire(x.timeline.Expired)
	l.memory.countLocked()
	x.unsaved = x.unsaved || advanced || removed > 0
}

// inheritLocked takes over that the producers below an offset, which this log has reached, have expired in its source.
func (x *producerExpiry) inheritLocked(below int64) {
	if below <= x.timeline.Expired.Offset {
		return
	}

	x.timeline.Expired.Offset, x.unsaved = below, true
	x.publish()
	x.log.producers.RaiseExpired(below)
}

// copyTimelineFrom gives a future log the timeline of the log that it replaces.
func (x *producerExpiry) copyTimelineFrom(old *Log) {
	l := x.log
	old.mu.Lock()
	timeline := old.expiry.timeline.Clone()
	hasProducers := old.producers.Len() > 0
	old.mu.Unlock()
	if !hasProducers && timeline.Expired.Offset == 0 {
		return
	}

	l.changingSegments.lock()
	defer l.changingSegments.unlock()
	l.mu.Lock()
	x.timeline, x.unsaved = timeline, true
	x.publish()
	l.mu.Unlock()
	x.saveTimeline()
}

func (x *producerExpiry) timelinePath() string { return filepath.Join(x.log.dirPath(), timelineName) }

func (x *producerExpiry) loadTimeline() error {
	l := x.log
	content, err := vfs.ReadFile(l.dir.fs, x.timelinePath())
	if err != nil {
		return err
	}

	timeline, ok := decodeTimeline(content, l.id)
	if !ok {
		return nil // A power cut can leave it incomplete.
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	x.timeline = timeline
	x.publish()
	return nil
}

func encodeTimeline(t *producer.Timeline, topic [16]byte) []byte {
	b := t.AppendTo(topic[:])
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeTimeline(b []byte, topic [16]byte) (producer.Timeline, bool) {
	end := len(b) - crc32.Size
	if end < len(topic) || !bytes.HasPrefix(b, topic[:]) || crc32.Checksum(b[:end], castagnoli) != binary.BigEndian.Uint32(b[end:]) {
		return producer.Timeline{}, false
	}
	return producer.ParseTimeline(b[len(topic):end])
}

// saveTimeline writes the file if that is due. After an error it stays due.
func (x *producerExpiry) saveTimeline() {
	l := x.log
	l.mu.Lock()
	if !x.unsaved {
		l.mu.Unlock()
		return
	}
	content := encodeTimeline(&x.timeline, l.id)
	x.unsaved = false
	l.mu.Unlock()

	if err := l.replaceFile(timelineName, content, false); err != nil {
		l.mu.Lock()
		x.unsaved = true
		l.mu.Unlock()
	}
}

// truncateTimeline must precede the next append to a log that now ends at end. The file is removed first, which a full disk permits.
func (x *producerExpiry) truncateTimeline(end int64) error {
	l := x.log
	l.mu.Lock()
	changed := x.timeline.Truncate(end)
	if changed {
		x.unsaved = true
		x.publish()
		l.producers.Expire(x.timeline.Expired)
	}
	l.mu.Unlock()
	if !changed {
		return nil
	}

	if err := l.dir.fs.Remove(x.timelinePath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := l.dir.fs.SyncDir(l.dirPath()); err != nil && !vfs.IsNoSpace(err) {
		return err
	}
	x.saveTimeline()
	return nil
}
