// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// openMetadata opens the metadata log, and commits its first record, which makes its names durable.
func (m *manyLogs) openMetadata() *Log {
	cfg := LogConfig{Create: true, Durable: true, Reserve: true}.WithDefaults()
	l := assert.Must(m.d.Open(Name{"metadata", 0}, [16]byte{1}, cfg))
	m.timeFlush(l)
	return l
}

func (m *manyLogs) timeFlush(l *Log) time.Duration {
	began := time.Now()
	m.appendTo([]*Log{l})
	assert.NoError(m.t, l.Flush())
	return time.Since(began)
}

func delaySyncsOf(disk *vfs.Faulty, path string, delay time.Duration) {
	disk.Add(vfs.Rule{Ops: vfs.OpSync | vfs.OpSyncDir, Path: path, Before: func(vfs.Call) { time.Sleep(delay) }})
}

func TestTheMetadataLogWaitsOnlyForItsOwnSyncs(t *testing.T) {
	inManyLogs(t, 3*logsPerTurn, func(t *testing.T, m *manyLogs, disk *vfs.Faulty) {
		metadata := m.openMetadata()
		delaySyncsOf(disk, "", time.Second)

		// The other logs get new names, and then epochs that their durable points cannot hold.
		for range 6 {
			m.appendTo(m.logs)
			time.Sleep(time.Second / 4)
			mostSyncs := time.Duration(1)
			if m.epoch > 0 {
				mostSyncs = 3 // The metadata log may have to write its own epochs.
			}
			for range 2 {
				if took := m.timeFlush(metadata); took > mostSyncs*time.Second {
					t.Errorf("a flush in epoch %d takes %v, want at most %d syncs of 1s", m.epoch, took, mostSyncs)
				}
				mostSyncs = 1
			}
			assert.Equal(t, "other logs still wait", unflushed(m.logs) > 0, true)
			m.epoch++
		}
	})
}

func TestOtherLogsDoNotWaitForTheMetadataLog(t *testing.T) {
	inManyLogs(t, 1, func(t *testing.T, m *manyLogs, disk *vfs.Faulty) {
		metadata := m.openMetadata()
		delaySyncsOf(disk, "/data/metadata-0/*.log", 5*time.Second)

		m.appendTo([]*Log{metadata})
		time.Sleep(2 * time.Second)
		assert.Equal(t, "the time of another log's flush", m.timeFlush(m.logs[0]), 0)
		assert.Equal(t, "the delay that the watchdog sees", m.d.Delays(time.Now()).Pending.Round(time.Second), 2*time.Second)
		assert.Equal(t, "the lag that the metrics show", m.d.Workload().Lag.Round(time.Second), 2*time.Second)

		assert.NoError(t, metadata.Flush())
		synctest.Wait()
		w := m.d.Workload()
		assert.Equal(t, "the delay afterwards", m.d.Delays(time.Now()).Pending, 0)
		assert.Equal(t, "the backlog afterwards", w.Backlog, 0)
		assert.Equal(t, "the lag afterwards", w.Lag, 0)
		assert.Equal(t, "the committed bytes", w.Committed, m.logs[0].Size()+metadata.Size())
	})
}

func TestTheMetadataLogIsNoProgressOfACommitThatItPasses(t *testing.T) {
	inManyLogs(t, 1, func(t *testing.T, m *manyLogs, disk *vfs.Faulty) {
		metadata := m.openMetadata()
		delaySyncsOf(disk, "/data/t-0/*.log", time.Minute)
		m.appendTo(m.logs)
		synctest.Wait()

		before := m.d.Workload().Committed
		m.timeFlush(metadata)
		assert.Equal(t, "the committed bytes", m.d.Workload().Committed, before)
	})
}

func TestTheDurablePointOfTheMetadataLogIsSynced(t *testing.T) {
	inManyLogs(t, 0, func(t *testing.T, m *manyLogs, _ *vfs.Faulty) {
		metadata := m.openMetadata()
		for range 2 {
			time.Sleep(2 * durablePointsSyncEvery)
			assert.Equal(t, "a durable point is unsynced", m.d.durablePoints.Unsynced(), false)
			m.timeFlush(metadata)
		}
	})
}

func TestAFailedSyncOfTheMetadataLogTakesTheDirectoryOffline(t *testing.T) {
	inManyLogs(t, 0, func(t *testing.T, m *manyLogs, disk *vfs.Faulty) {
		metadata := m.openMetadata()
		disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "/data/metadata-0/*.log", Err: syscall.EIO})

		m.appendTo([]*Log{metadata})
		assert.Equal(t, "the flush reports the failed directory", errors.Is(metadata.Flush(), ErrDirFailed), true)
		assert.Equal(t, "the flushed end", metadata.Flushed(), 1)
	})
}

// A node whose other commit hangs cannot close the directory, so it ends without noting the failure again.
func TestAFailedSyncOfTheMetadataLogIsNotedWhileAnotherCommitHangs(t *testing.T) {
	inManyLogs(t, 1, func(t *testing.T, m *manyLogs, disk *vfs.Faulty) {
		metadata := m.openMetadata()
		delaySyncsOf(disk, "/data/t-0/*.log", time.Minute)
		m.appendTo(m.logs)
		synctest.Wait()
		disk.Add(vfs.Rule{Ops: vfs.OpSync, Path: "/data/metadata-0/*.log", Err: syscall.EIO})

		m.appendTo([]*Log{metadata})
		synctest.Wait()
		assert.Equal(t, "the directory has failed", errors.Is(m.d.Err(), ErrDirFailed), true)
		assert.Equal(t, "the next start distrusts the page cache", strings.HasPrefix(m.d.boot.read(), failedMark), true)
	})
}
