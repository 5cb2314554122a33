// SPDX-License-Identifier: Apache-2.0

// Goal: a topic's largest and smallest settings mean to storage what they mean
// in Kafka. Method: they are translated, and where a number could deceive,
// storage and the cleaner act on a log with them.
package topics

import (
	"cmp"
	"testing"
	"time"

	"gregor/internal/base/span"
	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/clean"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func logConfigOf(t *testing.T, overrides map[string]string) storage.LogConfig {
	t.Helper()
	s, err := config.Load(config.Options{Hostname: "box"})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Broker().ValidateTopic(overrides); err != nil {
		t.Fatal(err)
	}
	return logConfig(s.Broker().Topic("t", overrides), s.Broker())
}

func TestHugeTimesStayHuge(t *testing.T) {
	t.Parallel()
	for _, ms := range []string{"9223372036855", "9223372036854775807"} {
		c := logConfigOf(t, map[string]string{
			"min.compaction.lag.ms": ms, "max.compaction.lag.ms": "9223372036854775807", "delete.retention.ms": ms,
			"file.delete.delay.ms": ms,
			"flush.ms":             ms, "retention.ms": ms, "segment.ms": ms, "segment.jitter.ms": ms,
		})
		for name, got := range map[string]time.Duration{
			"min.compaction.lag.ms": c.MinCompactionLag, "delete.retention.ms": c.DeleteRetention,
			"file.delete.delay.ms": c.FileDeleteDelay, "flush.ms": c.FlushEvery, "retention.ms": c.Retention, "segment.ms": c.SegmentAge,
			"segment.jitter.ms": c.SegmentJitter,
		} {
			if got != span.Forever {
				t.Errorf("%s=%s is %v", name, ms, got)
			}
		}
		if c.MaxCompactionLag >= 0 {
			t.Errorf("max.compaction.lag.ms: the cleaner has to look for records that are %v old", c.MaxCompactionLag)
		}
	}
	if c := logConfigOf(t, map[string]string{"segment.ms": "60000", "segment.jitter.ms": "3600000"}); c.SegmentJitter != time.Minute {
		t.Errorf("a segment of a minute may be rolled %v early", c.SegmentJitter)
	}
}

// openLog makes a log with three segments of an hour ago, each of one record
// with the same key; the last is active. It is opened again, so that nothing of it
// is still being written.
func openLog(t *testing.T, fs vfs.FS, overrides map[string]string) *storage.Log {
	t.Helper()
	c := logConfigOf(t, overrides)
	c.Create = true
	open := func() (*storage.Dir, *storage.Log) {
		dir, err := storage.OpenDir(storage.DirConfig{FS: fs, Path: "/data", ClusterID: "c", NodeID: 1, RetentionInterval: -1})
		if err != nil {
			t.Fatal(err)
		}
		l, err := dir.Open(storage.Name{Topic: "t"}, [16]byte{1}, c)
		if err != nil {
			t.Fatal(err)
		}
		return dir, l
	}
	dir, l := open()
	for range 3 {
		b := batch.NewBuilder(batch.None)
		b.Append(time.Now().Add(-time.Hour).UnixMilli(), []byte("k"), []byte("v"))
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
		if _, err := l.Append(v, storage.Append{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := dir.Close(); err != nil {
		t.Fatal(err)
	}
	dir, l = open()
	t.Cleanup(func() { _ = dir.Close() })
	l.SetHighWatermark(l.End())
	return l
}

func TestRetentionOfNothing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		overrides map[string]string
		want      int64 // the log's start
	}{
		{map[string]string{"retention.bytes": "0"}, 3},
		{map[string]string{"retention.bytes": "0", "retention.ms": "-1"}, 3},
		{map[string]string{"retention.ms": "0"}, 3},
		{map[string]string{"retention.bytes": "1"}, 2},
		{map[string]string{"retention.bytes": "-1"}, 0},
		{map[string]string{"retention.bytes": "0", "cleanup.policy": "compact"}, 0},
	} {
		l := openLog(t, vfs.NewMem(), c.overrides)
		if _, err := l.Retain(steady.At(time.Now())); err != nil {
			t.Fatal(err)
		}
		if l.Start() != c.want {
			t.Errorf("%v: the log begins at %d, want %d", c.overrides, l.Start(), c.want)
		}
	}
}

// A lag that never passes keeps every record, as min.compaction.lag.ms asks.
func TestNeverCompacted(t *testing.T) {
	t.Parallel()
	for ms, cleaned := range map[string]bool{"9223372036855": false, "9223372036854775807": false, "0": true} {
		fs := vfs.NewMem()
		l := openLog(t, fs, map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": ms, "min.cleanable.dirty.ratio": "0"})
		w := clean.New(clean.Config{FS: fs, Logs: func() []clean.Log { return []clean.Log{clean.WrapLog(l)} }}).NewWorker()
		if got := w.Step(t.Context()); got != cleaned {
			t.Errorf("min.compaction.lag.ms=%s: cleaned is %v", ms, got)
		}
	}
}

func TestTheCompactionLagBoundsTheAgeOfASegment(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		policy, segmentMs string
		want              time.Duration
	}{{"compact", "60000", 2 * time.Second}, {"compact,delete", "1000", time.Second}, {"delete", "60000", time.Minute}} {
		got := logConfigOf(t, map[string]string{
			"cleanup.policy": c.policy, "segment.ms": c.segmentMs, "segment.jitter.ms": "60000", "max.compaction.lag.ms": "2000",
		})
		age := min(got.SegmentAge, cmp.Or(got.CompactionAge, span.Forever))
		if age != c.want || got.SegmentJitter != c.want {
			t.Errorf("%+v: the age is %v, and the jitter %v", c, age, got.SegmentJitter)
		}
	}
}

func TestALogStaysDurableAfterAllButOne(t *testing.T) {
	t.Parallel()
	b := assert.Must(config.Load(config.Options{Hostname: "box", Overrides: []string{"gregor.durable=false"}})).Broker()
	noCheck := func(string, config.SchemaChecks) func(batch.View) error { return nil }
	setting := func(value *string) meta.Record {
		return meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Key: config.TopicFlushReplicas, Value: value}
	}

	img := meta.Empty()
	for _, step := range []struct {
		name   string
		record meta.Record
		want   [3]bool
	}{
		{"a new topic", meta.TopicRecord{Name: "t", ID: meta.UUID{1}}, [3]bool{}},
		{"the setting", setting(new(config.FlushAllButOne)), [3]bool{true, true, true}},
		{"its removal", setting(nil), [3]bool{false, true, true}},
	} {
		next, _, err := img.With([]meta.Record{step.record})
		assert.NoError(t, err)
		img = next
		log := ReplicaConfig(b, img, "t", noCheck).Log
		assert.Equal(t, "AllButOne, EverAllButOne and Durable after "+step.name, [3]bool{log.AllButOne, log.EverAllButOne, log.Durable}, step.want)
	}
}
