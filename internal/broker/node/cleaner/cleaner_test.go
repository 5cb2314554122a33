// SPDX-License-Identifier: Apache-2.0

package cleaner

import (
	"fmt"
	"log/slog"
	"math"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/config"
	"gregor/internal/testing/await"
)

func TestCleanerMemoryIsBounded(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		s    config.Cleaner
		want int
	}{
		{config.Cleaner{DedupeBuffer: 8 << 20, Threads: 2}, 4 << 20},
		{config.Cleaner{DedupeBuffer: 8 << 20}, 8 << 20},
		{config.Cleaner{DedupeBuffer: math.MaxInt64, Threads: 2}, math.MaxInt32},
	} {
		if got := mapBytes(c.s); got != c.want {
			t.Errorf("%+v: %d bytes, want %d", c.s, got, c.want)
		}
	}
}

// Other settings reach the limiter, and the threads are started again with them.
func TestSettingsChange(t *testing.T) {
	t.Parallel()
	load := func(rate string) *config.Settings {
		s, err := config.Load(config.Options{SingleNode: true, Overrides: []string{
			"log.dirs=/data", "log.cleaner.io.max.bytes.per.second=" + rate}})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	live := config.NewLive(load("1000"))
	c := New(Config{FS: vfs.NewMem(), Settings: live, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
	if got := c.Settings(); got != (config.Cleaner{}) {
		t.Errorf("before Start: %+v", got)
	}
	c.Start(replica.NewTable(replica.Config{}))
	defer c.Close()
	rate := c.limiter.rate
	if got := rate(); got != 1000 {
		t.Errorf("the limiter starts with %v bytes per second", got)
	}
	if errs := live.Apply(nil, map[string]string{
		"log.cleaner.io.max.bytes.per.second": "2000", "log.cleaner.threads": "2",
	}); len(errs) > 0 {
		t.Fatal(errs)
	}
	if got := rate(); got != 2000 {
		t.Errorf("the limiter goes on with %v bytes per second", got)
	}
	await.Until(t, "two threads run", func() (bool, string) {
		return c.Settings().Threads == 2, fmt.Sprintf("%+v", c.Settings())
	})
}

func TestBackupsDoNotStopCleaningBeforeTheUpgrade(t *testing.T) {
	t.Parallel()
	id := meta.UUID{1}
	for level, want := range map[int16]bool{meta.RemoteLevel - 1: true, meta.RemoteLevel: false} {
		img, _, err := meta.Empty().With([]meta.Record{
			meta.FeatureRecord{Name: meta.GregorVersion, Level: level}, meta.TopicRecord{Name: "t", ID: id},
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := uploadsImpossible(img, id); got != want {
			t.Errorf("at level %d cleaning is unbounded: %t, want %t", level, got, want)
		}
	}
	if uploadsImpossible(meta.Empty(), id) {
		t.Error("cleaning is unbounded before the metadata are known")
	}
}
