// SPDX-License-Identifier: Apache-2.0

package logdirs

import (
	"errors"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

var ownTopic, foreignTopic = meta.UUID{1}, meta.UUID{2}

// replacedDisk returns a Set that is not open. Its second directory was used, and now has only the
// given files. In their paths, ID stands for the former directory's id.
func replacedDisk(t *testing.T, second string, hadOnlyCopy bool, files map[string]meta.UUID) *Set {
	overrides := []string{"log.dirs=/a," + second, "gregor.journal.dir=/j"}
	settings := assert.Must(config.Load(config.Options{SingleNode: true, Overrides: overrides}))
	var drawn byte
	cfg := Config{
		FS: vfs.NewMem(), Settings: config.NewLive(settings), Now: time.Now,
		NewID:              func() meta.UUID { drawn++; return meta.UUID{drawn} },
		HoldsOnlyCopy:      func(meta.UUID) bool { return hadOnlyCopy },
		HoldsSingleReplica: func(meta.UUID) bool { return false },
		HasAnyTopic:        func(ids []meta.UUID) bool { return slices.Contains(ids, ownTopic) },
	}
	s := New(cfg)
	assert.NoError(t, s.Open("c", storage.Events{}, func(*storage.Dir) {}))
	assert.NoError(t, errors.Join(s.Remember(nil), s.Close(), cfg.FS.RemoveAll(second)))

	for file, topic := range files {
		file = strings.Replace(file, "ID", meta.FormatUUID(s.Hosting()[1].ID()), 1)
		content := []byte("version: 0\ntopic_id: " + meta.FormatUUID(topic))
		assert.NoError(t, errors.Join(cfg.FS.MkdirAll(path.Dir(file)), vfs.WriteFileAtomic(cfg.FS, file, content)))
	}
	return New(cfg)
}

func TestTreatmentOfAPathWithoutMetaProperties(t *testing.T) {
	t.Parallel()
	const log = "/b/t-0/partition.metadata"
	type files = map[string]meta.UUID
	for _, c := range []struct {
		name                    string
		files                   files
		withOnlyCopy, otherwise treatment
	}{
		{"empty", nil, await, useIfWritable},
		{"other files", files{"/b/lost+found/x": {}, "/b/backup-1/x": {}}, await, useIfWritable},
		{"logs of another cluster", files{log: foreignTopic}, await, useIfWritable},
		{"empty after a crash", files{"/j/ID/gregor-journal/x": {}}, await, useIfWritable},
		{"moved logs", files{log: ownTopic}, use, useIfWritable},
		{"logs that cannot be read", files{"/b/t-0/00000000000000000000.log.swap": {}}, use, useIfWritable},
		{"moved logs with their journal", files{log: ownTopic, "/b/gregor-journal/x": {}}, refuse, useIfWritable},
		{"moved logs with a journal on another disk", files{log: ownTopic, "/j/ID/gregor-journal/x": {}}, refuse, useIfWritable},
		{"formatted", files{log: ownTopic, "/b/gregor-journal/x": {}, "/b/meta.properties": {}}, use, use},
	} {
		for hadOnlyCopy, want := range map[bool]treatment{true: c.withOnlyCopy, false: c.otherwise} {
			s := replacedDisk(t, "/b", hadOnlyCopy, c.files)
			s.readKnown()
			if got := s.inspect("/b").treatment(); got != want {
				t.Errorf("%s, only copy %v: got treatment %d, want %d", c.name, hadOnlyCopy, got, want)
			}

			_ = s.Open("c", storage.Events{}, func(*storage.Dir) {})
			assert.Equal(t, c.name+": formatted", s.isFormatted("/b"), want == use || want == useIfWritable)
			assert.NoError(t, s.Close())
		}
	}
}

func TestLogsThatTheStartHasNotReadAreLeftAlone(t *testing.T) {
	t.Parallel()
	files := map[string]meta.UUID{"/b/home/inside-0/partition.metadata": foreignTopic, "/b/beside-0/partition.metadata": ownTopic}
	s := replacedDisk(t, "/b/home", true, files)
	assert.NoError(t, s.Open("c", storage.Events{}, func(*storage.Dir) {}))
	defer s.Abandon()

	for topic, want := range map[string]bool{"inside": false, "beside": false, "lost": true} {
		assert.Equal(t, topic+" is absent", s.CheckAbsent([]storage.Name{{Topic: topic}}, "home") == nil, want)
	}
	if _, err := s.OpenNewDisk("/b/home", &meta.Broker{}, storage.Events{}); err == nil || s.isFormatted("/b/home") {
		t.Errorf("got %v, want a refusal that leaves the path unformatted", err)
	}
}

func TestMovedLogsThatCannotBeWritten(t *testing.T) {
	t.Parallel()
	for _, isSingle := range []bool{false, true} {
		s := replacedDisk(t, "/b", false, map[string]meta.UUID{"/b/t-0/partition.metadata": ownTopic})
		disk := vfs.NewFaulty(s.cfg.FS)
		disk.Add(vfs.Rule{Ops: vfs.OpCreate, Path: "/b/*", Err: syscall.EACCES})
		s.cfg.FS, s.cfg.HoldsSingleReplica = disk, func(meta.UUID) bool { return isSingle }

		assert.Equal(t, "the start is refused", s.Open("c", storage.Events{}, func(*storage.Dir) {}) != nil, isSingle)
		assert.NoError(t, s.Close())
	}
}
