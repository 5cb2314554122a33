// SPDX-License-Identifier: Apache-2.0

package logdirs

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

// open opens the directories that settings name, in fs.
func open(t *testing.T, fs vfs.FS, cluster string, settings ...string) (*Set, error) {
	t.Helper()
	loaded, err := config.Load(config.Options{SingleNode: true, Overrides: settings})
	if err != nil {
		t.Fatal(err)
	}
	id := byte(0)
	s := New(Config{FS: fs, Settings: config.NewLive(loaded), Now: time.Now, NewID: func() meta.UUID { id++; return meta.UUID{15: id} }})
	return s, s.Open(cluster, storage.Events{}, func(*storage.Dir) {})
}

func TestMetadataDirectoryApart(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	s, err := open(t, fs, "c", "log.dirs=/a,/b", "metadata.log.dir=/meta", "cordoned.log.dirs=/b")
	if err != nil {
		t.Fatal(err)
	}
	if len(s.All()) != 3 || len(s.Hosting()) != 2 || s.Metadata().Path() != "/meta" {
		t.Errorf("%d directories, %d host partitions, metadata in %s", len(s.All()), len(s.Hosting()), s.Metadata().Path())
	}
	if got, want := s.Cordoned(), []meta.UUID{s.All()[1].ID()}; !slices.Equal(got, want) {
		t.Errorf("cordoned: %v, want %v", got, want)
	}
	if got := s.Online(); len(got) != 2 || len(s.Offline()) != 0 {
		t.Errorf("online: %v, offline: %v", got, s.Offline())
	}
	if got, err := s.ClusterID(); got != "c" || err != nil {
		t.Errorf("cluster %q, %v", got, err)
	}
	failure := errors.New("I/O error")
	if err := s.CheckFailed("/a", failure); err != nil {
		t.Errorf("one of three directories failed: %v", err)
	}
	if err := s.CheckFailed("/meta", failure); !errors.Is(err, failure) {
		t.Errorf("the metadata log's directory failed: %v", err)
	}
	s.SetBrokerEpoch(7)
	for _, d := range s.All() {
		d.NoteBoot()
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	if _, err := open(t, fs, "other", "log.dirs=/a,/b", "metadata.log.dir=/meta"); err == nil {
		t.Error("directories of another cluster were opened")
	}
	s, err = open(t, fs, "c", "log.dirs=/a,/b", "metadata.log.dir=/meta")
	if err != nil {
		t.Fatal(err)
	}
	if got := s.CleanShutdownEpoch(); got != 7 {
		t.Errorf("the epoch of the last stop is %d", got)
	}
	s.Abandon()
}

func TestEachDirectoryWithPartitionsHasItsOwnPlaceOnTheJournalDisk(t *testing.T) {
	t.Parallel()
	s, err := open(t, vfs.NewMem(), "c", "log.dirs=/a,/b", "metadata.log.dir=/meta", "gregor.journal.dir=/a-journal")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Abandon()
	if a, b := s.All()[0].JournalDisk(), s.All()[1].JournalDisk(); a.Path() == b.Path() || s.Metadata().JournalDisk() != nil {
		t.Errorf("journals in %s and %s, want two places and none for the metadata", a.Path(), b.Path())
	}

	for _, inside := range []string{"/a", "/b/gregor-journal"} {
		_, err := open(t, vfs.NewMem(), "c", "log.dirs=/a,/b", "gregor.journal.dir="+inside)
		if err == nil || !strings.Contains(err.Error(), "is within the log directory") {
			t.Errorf("a journal in %s: %v, want a refusal", inside, err)
		}
	}
}

// A node that is only a controller never registers as a broker, and a handover needs its clean stop too.
func TestOnlyABrokerMustRegisterBeforeItsStopIsClean(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		roles                string
		registers, wantClean bool
	}{{"broker,controller", false, false}, {"broker,controller", true, true}, {"controller", false, true}} {
		fs, settings := vfs.NewMem(), []string{"log.dirs=/a", "process.roles=" + c.roles}
		if c.roles == "controller" {
			settings = append(settings, "listeners=CONTROLLER://localhost:9093", "controller.listener.names=CONTROLLER")
		}
		assert.Must(open(t, fs, "c", settings...)).Abandon()
		s := assert.Must(open(t, fs, "c", settings...))
		if c.registers {
			s.Metadata().NoteBoot()
		}
		assert.NoError(t, s.Close())

		s = assert.Must(open(t, fs, "c", settings...))
		assert.Equal(t, fmt.Sprintf("%+v: the stop was clean", c), s.Metadata().Clean(), c.wantClean)
		s.Abandon()
	}
}
