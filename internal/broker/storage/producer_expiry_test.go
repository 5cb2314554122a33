// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// expiringLog is a log whose producers expire after a day. All its records have old timestamps.
type expiringLog struct {
	*Log
	t     *testing.T
	disk  *vfs.Mem
	began time.Time
}

// newExpiringLog has producer 1 write in hour 0, and producer 2 in hour 10. It returns in hour 25.
func newExpiringLog(t *testing.T) *expiringLog {
	l := &expiringLog{t: t, disk: vfs.NewMem(), began: time.Now()}
	l.open()
	t.Cleanup(func() { l.dir.Abandon() })

	l.write(1)
	l.wantAt(0, "the first write", 1)
	l.write(2)
	l.wantAt(10, "the second write", 1, 2)
	l.wantAt(25, "a day", 2)
	return l
}

func (l *expiringLog) open() {
	_, l.Log = openOne(l.t, l.disk, LogConfig{Durable: true}.WithDefaults())
}

func (l *expiringLog) kill() {
	l.dir.Abandon()
	l.disk.Kill()
	l.open()
}

func (l *expiringLog) write(producerID int64) {
	assert.Must(l.Append(producedBatch(producerID, 0, false), Append{}))
	assert.NoError(l.t, l.Flush())
}

func (l *expiringLog) want(after string, want ...int64) {
	l.t.Helper()
	var got []int64
	for _, p := range assert.Must(l.Producers()) {
		got = append(got, p.ProducerID)
	}
	assert.Equal(l.t, "the producers after "+after, got, want)
}

// wantAt runs a round of retention first.
func (l *expiringLog) wantAt(hour time.Duration, after string, want ...int64) {
	l.t.Helper()
	assert.Must(l.Retain(steady.At(l.began.Add(hour * time.Hour))))
	l.want(after, want...)
}

func TestProducersExpireOnceAndOnTime(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*expiringLog){
		"a kill": (*expiringLog).kill,
		"a clean stop": func(l *expiringLog) {
			assert.NoError(t, l.dir.Close())
			l.open()
		},
		"a truncation": func(l *expiringLog) {
			l.write(3)
			assert.NoError(t, l.TruncateTo(2))
		},
		"a clock that is briefly behind": func(l *expiringLog) { l.wantAt(-1000, "the step", 2) },
	} {
		l := newExpiringLog(t)
		event(l)
		l.want(name, 2)
		l.wantAt(26, name+" and an hour", 2)
		l.wantAt(33, name+" and 23 hours of the second producer", 2)
		l.wantAt(34, name+" and its day")
	}
}

func TestOffsetsThatAreAssignedAgainAreNew(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*expiringLog){
		"a truncation":      func(l *expiringLog) { assert.NoError(t, l.TruncateTo(1)) },
		"a full truncation": func(l *expiringLog) { assert.NoError(t, l.TruncateFully(0)) },
		"the loss of an end that was not flushed": func(l *expiringLog) {
			l.mu.Lock()
			l.expiry.timeline.Advance(5, steady.At(l.began.Add(25*time.Hour)), 0)
			l.expiry.unsaved = true
			l.mu.Unlock()
			l.expiry.saveTimeline()
			l.kill()
		},
	} {
		l := newExpiringLog(t)
		lose(l)
		l.write(3)
		l.kill()
		l.wantAt(40, name, 3)
		l.wantAt(63, name+" and 23 hours", 3)
	}
}

func TestACopyLeavesOutExpiredProducers(t *testing.T) {
	t.Parallel()
	leader := newExpiringLog(t)
	replica := &expiringLog{t: t, disk: vfs.NewMem(), began: leader.began}
	replica.open()
	defer func() { replica.dir.Abandon() }()

	for offset := range int64(2) {
		v := producedBatch(offset+1, 0, false)
		v.SetBaseOffset(offset)
		assert.Must(replica.Append(v, Append{Origin: Replication, History: leader.History(offset)}))
	}
	assert.NoError(t, replica.Flush())
	replica.want("the copy", 2)
	replica.wantAt(25, "a round of retention", 2)
	replica.kill()
	replica.want("a kill", 2)
}

func TestADamagedTimelineExpiresNobody(t *testing.T) {
	t.Parallel()
	l := newExpiringLog(t)
	flip(t, l.disk, "/data/t-0/"+timelineName, 20)
	l.kill()
	l.wantAt(48, "the damage", 1, 2)
}
