// SPDX-License-Identifier: Apache-2.0

package cleaner

import (
	"fmt"
	"log/slog"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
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

func TestStartWaitsForNoLogToOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk, id, compacted := vfs.NewFaulty(vfs.NewMem()), meta.UUID{1}, storage.LogConfig{Compact: true, Create: true}.WithDefaults()
		dir := assert.Must(storage.OpenDir(storage.DirConfig{FS: disk, Path: "/d", NodeID: 1}))
		log := assert.Must(dir.Open(storage.Name{Topic: "t"}, id, compacted))
		assert.Must(log.Append(batch.Filler(0, 1), storage.Append{Origin: storage.Replication}))
		assert.NoError(t, dir.Close())

		topic := func(*meta.Image, string) *replica.TopicConfig { return &replica.TopicConfig{Log: compacted} }
		table := replica.NewTable(replica.Config{NodeID: 1, Topic: topic})
		dir = assert.Must(storage.OpenDir(storage.DirConfig{FS: disk, Path: "/d", NodeID: 1, Events: table.Events()}))
		defer dir.Close()
		defer table.Close()
		table.AddDir(dir)
		partition := meta.Partition{Replicas: []int32{1}, Dirs: []meta.UUID{{}}, ISR: []int32{1}, Leader: 1}
		records := []meta.Record{meta.TopicRecord{Name: "t", ID: id}, meta.PartitionRecord{Topic: id, Partition: partition}}
		_, delta, err := meta.Empty().With(records)
		assert.NoError(t, err)
		assert.NoError(t, table.Apply(delta))

		mayOpen, started := make(chan struct{}), make(chan struct{}, 1)
		disk.Add(vfs.Rule{Ops: vfs.OpList, Path: "t-0", Before: func(vfs.Call) { <-mayOpen }})
		live := config.NewLive(assert.Must(config.Load(config.Options{SingleNode: true})))
		c := New(Config{FS: disk, Settings: live, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
		defer c.Close()
		go func() {
			c.Start(table)
			started <- struct{}{}
		}()
		synctest.Wait()
		assert.Equal(t, "Start has returned while the log cannot be opened", len(started), 1)
		close(mayOpen)
		<-started
	})
}
