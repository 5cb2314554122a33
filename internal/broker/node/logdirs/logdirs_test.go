// SPDX-License-Identifier: Apache-2.0

package logdirs

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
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
