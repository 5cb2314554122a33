// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/kafkadir"
	"gregor/internal/testing/seeds"
)

const kafkasHome = "/kafka/gregor.data"

var (
	kafkasLog        = Name{"orders", 0}
	kafkasProperties = map[string]string{"node.id": "1", "cluster.id": kafkadir.Cluster}
)

// kafkasEpoch is the leader epoch in Kafka's metadata.
const kafkasEpoch = 2

func kafkasEpochLimit(*KafkaLog, time.Time) int32 { return kafkasEpoch }

// withThreeSegments has the offsets 0 to 29.
func withThreeSegments(t *testing.T) *kafkadir.Dir {
	d := kafkadir.Format(t, vfs.NewMem(), "/kafka", 1)
	d.Log("orders-0", testID)
	for base := int64(0); base < 30; base += 10 {
		d.Records("orders-0", base, base, base+10, 2, "v")
	}
	return d
}

func linkKafkaDir(t testing.TB, fsys vfs.FS) error {
	k, err := ReadKafkaDir(fsys, "/kafka", KafkaReading{Properties: kafkasProperties})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(k.Logs, func(l KafkaLog) bool { return l.HasOldFormat }) {
		return errOldFormat
	}
	if err := k.OrderEpochs(fsys, kafkasEpochLimit); err != nil {
		return err
	}
	assert.NoError(t, fsys.MkdirAll(kafkasHome))
	return k.LinkInto(fsys, kafkasHome)
}

func openLinked(t *testing.T, fsys vfs.FS) (*Dir, *Log) {
	t.Helper()
	d, err := OpenDir(DirConfig{FS: vfs.CopyOnWrite(fsys), Path: kafkasHome, NodeID: 1})
	assert.NoError(t, err)
	t.Cleanup(d.Abandon)

	l, err := d.Open(kafkasLog, testID, LogConfig{Durable: true}.WithDefaults())
	assert.NoError(t, err)
	return d, l
}

func linkedSegments(fsys vfs.FS) (n int) {
	for _, e := range assert.Must(fsys.List(kafkasHome + "/orders-0")) {
		if filepath.Ext(e.Name()) == segment.LogSuffix && vfs.IsLinked(assert.Must(e.Info())) {
			n++
		}
	}
	return n
}

func TestALinkedLogHasWhatKafkasRestartWouldKeep(t *testing.T) {
	t.Parallel()
	const last = "orders-0/00000000000000000020.log"
	oldMessage := append([]byte{7: 30, 11: 14, 12: 1, 16: 1}, make([]byte, 9)...)
	compacted := func(d *kafkadir.Dir) { d.Records("orders-0", 40, 40, 45, 2, "v") }
	for _, c := range []struct {
		name   string
		change func(*kafkadir.Dir)
		want   string
	}{
		{"a kill", func(*kafkadir.Dir) {}, "0 to 30, 3 links, damage 0"},
		{"a clean stop", (*kafkadir.Dir).StopCleanly, "0 to 30, 3 links, damage 0"},
		{"a sparse index", func(d *kafkadir.Dir) { d.Append("orders-0/00000000000000000020.index", make([]byte, 4096)) }, "0 to 30, 3 links, damage 0"},
		{"an empty last segment", func(d *kafkadir.Dir) { d.Records("orders-0", 30, 0, 0, 2, "") }, "0 to 30, 3 links, damage 0"},
		{"an interrupted write", func(d *kafkadir.Dir) { d.Append(last, kafkadir.Batch(30, 2, []byte("v"))[:65]) }, "0 to 30, 2 links, damage 0"},
		{"a segment after an interrupted write", func(d *kafkadir.Dir) {
			d.Append(last, make([]byte, 100))
			compacted(d)
		}, "0 to 30, 2 links, damage 0"},
		{"deleted records", func(d *kafkadir.Dir) { d.Append(startOffsetName, []byte("0\n1\norders 0 5\n")) }, "5 to 30, 3 links, damage 0"},
		{"a start above the end", func(d *kafkadir.Dir) { d.Append(startOffsetName, []byte("0\n1\norders 0 33\n")) }, "33 to 33, 0 links, damage 0"},
		{"compaction above the recovery point", func(d *kafkadir.Dir) {
			compacted(d)
			d.Append(cleanerCheckpointName, []byte("0\n1\norders 0 40\n"))
		}, "0 to 45, 4 links, damage 0"},
		{"a gap that nothing explains", compacted, "0 to 45, 3 links, damage 1"},

		{"damage after a clean stop", func(d *kafkadir.Dir) {
			d.Append(last, make([]byte, 100))
			d.StopCleanly()
		}, "error: although Kafka has stopped cleanly"},
		{"an old format at the end", func(d *kafkadir.Dir) { d.Append(last, oldMessage) }, "error: messages of format 0 or 1"},
		{"an old format in an old segment", func(d *kafkadir.Dir) {
			d.Append("old-0/"+kafkadir.FirstSegment, oldMessage)
			d.Records("old-0", 31, 31, 32, 0, "v")
			d.StopCleanly()
		}, "error: messages of format 0 or 1"},
		{"a replacement of segments", func(d *kafkadir.Dir) { d.Append(last+".swap", nil) }, "error: was replacing"},
		{"damage and falling epochs", func(d *kafkadir.Dir) {
			d.Append("orders-0/"+kafkadir.FirstSegment, make([]byte, 100))
			d.Records("orders-0", 20, 30, 31, 1, "v")
			d.StopCleanly()
		}, "error: leader epochs of its log go down"},
	} {
		d := withThreeSegments(t)
		c.change(d)
		before, got := kafkadir.Files(d.FS, d.Path, false), ""
		err := linkKafkaDir(t, d.FS)
		if err == nil {
			own, l := openLinked(t, d.FS)
			start, end := l.Start(), l.End()
			readAll(t, l, start, min(end, 30))
			assert.Must(l.Append(testBatch(1, now().UnixMilli(), 10), Append{LeaderEpoch: 3}))
			assert.NoError(t, own.Close())
			got = fmt.Sprintf("%d to %d, %d links, damage %d", start, end, linkedSegments(d.FS), len(l.Recovery().Damage))
		}
		assert.Result(t, c.name, got, err, c.want)
		assert.Equal(t, c.name+": Kafka's files", kafkadir.Files(d.FS, d.Path, false), before)
	}
}

func TestOnlyTheIndexesThatAKilledKafkaHasFlushedAreLinked(t *testing.T) {
	t.Parallel()
	d := withThreeSegments(t)
	d.Append(recoveryPointName, []byte("0\n1\norders 0 15\n"))
	for base := int64(0); base < 30; base += 10 {
		d.Append("orders-0/"+segment.FileName(base, segment.TimeSuffix), make([]byte, 12))
	}
	assert.NoError(t, linkKafkaDir(t, d.FS))

	for base, want := range map[int64]bool{0: true, 10: false, 20: false} {
		_, err := d.FS.Stat(kafkasHome + "/orders-0/" + segment.FileName(base, segment.TimeSuffix))
		assert.Equal(t, fmt.Sprint("the index of segment ", base, " is there"), err == nil, want)
	}
}

func TestTruncatingALinkedLogLeavesKafkasFilesAlone(t *testing.T) {
	t.Parallel()
	d := withThreeSegments(t)
	before := kafkadir.Files(d.FS, d.Path, false)
	assert.NoError(t, linkKafkaDir(t, d.FS))
	own, l := openLinked(t, d.FS)

	at := 1 + seeds.Random(t).Int64N(29)
	assert.NoError(t, l.TruncateTo(at))
	assert.Must(l.Append(testBatch(5, now().UnixMilli(), 10), Append{LeaderEpoch: 3}))
	assert.NoError(t, own.Close())

	_, l = openLinked(t, d.FS)
	assert.Equal(t, "the end", readAll(t, l, 0, l.End()), at+5)
	assert.Equal(t, "Kafka's files", kafkadir.Files(d.FS, d.Path, false), before)
}

// withoutSyncFS is a file system such as overlayfs.
type withoutSyncFS struct{ vfs.FS }

func (withoutSyncFS) SyncFS(string) error { return vfs.ErrUnsupported }

func TestLinkingSyncsWhatKafkaHasNeverFlushed(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	for _, wrap := range []func(vfs.FS) vfs.FS{func(f vfs.FS) vfs.FS { return f }, func(f vfs.FS) vfs.FS { return withoutSyncFS{f} }} {
		d := withThreeSegments(t)
		assert.NoError(t, linkKafkaDir(t, wrap(d.FS)))
		assert.NoError(t, d.FS.SyncDir("/"))
		assert.NoError(t, d.FS.SyncDir(d.Path))

		for range 5 {
			_, l := openLinked(t, d.FS.(*vfs.Mem).CrashClone(random.Int64N))
			assert.Equal(t, "the records after a power cut", readAll(t, l, 0, l.End()), 30)
		}
	}
}

// Gregor's logs have Kafka's format after a clean stop, so one of them stands in for a log with indexes and a snapshot.
func TestACleanLogIsTakenOverWithoutReadingItsRecords(t *testing.T) {
	t.Parallel()
	const batches, producerID = 2000, 7
	ofProducer := func(sequence int32) batch.View {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(producerID, 0, sequence)
		b.Append(now().UnixMilli(), nil, make([]byte, 2000))
		return assert.Must(b.Bytes())
	}
	mem := vfs.NewMem()
	kafka := openTestDir(t, mem, "/kafka", Events{})
	written := assert.Must(kafka.Open(kafkasLog, testID, LogConfig{Create: true, SegmentBytes: 3 << 20}.WithDefaults()))
	for sequence := range int32(batches) {
		assert.Must(written.Append(ofProducer(sequence), Append{LeaderEpoch: 1}))
	}
	assert.NoError(t, kafka.Close())

	faulty, read := vfs.NewFaulty(mem), make(chan int64, 10*batches)
	faulty.Trace(func(c vfs.Call) {
		if c.Op == vfs.OpRead && strings.HasSuffix(c.Path, segment.LogSuffix) {
			read <- c.N
		}
	})
	assert.NoError(t, linkKafkaDir(t, faulty))
	_, l := openLinked(t, faulty)
	if len(read) > 20 {
		t.Errorf("the takeover has read segments %d times, want at most 20 for %d batches", len(read), batches)
	}

	assert.Must(l.Append(ofProducer(batches-1), Append{LeaderEpoch: 2}))
	assert.Equal(t, "the end after a retry of the last batch", l.End(), batches)
	assert.Equal(t, "links", linkedSegments(mem), 2)
}

// withIndexedSegments has a batch of 1 kB for each of epochs, and an index entry for every fourth batch.
func withIndexedSegments(t *testing.T, epochs []int32, perSegment int) *kafkadir.Dir {
	d := kafkadir.Format(t, vfs.NewMem(), "/kafka", 1)
	d.Log("orders-0", testID)
	base := int64(0)
	for ofSegment := range slices.Chunk(epochs, perSegment) {
		var batches, entries []byte
		for i, e := range ofSegment {
			if i > 0 && i%4 == 0 {
				entries = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(entries, uint32(i)), uint32(len(batches)))
			}
			batches = append(batches, kafkadir.Batch(base+int64(i), e, make([]byte, 1000))...)
		}
		d.Append("orders-0/"+segment.FileName(base, segment.LogSuffix), batches)
		d.Append("orders-0/"+segment.FileName(base, segment.IndexSuffix), entries)
		base += int64(len(ofSegment))
	}
	return d
}

func TestTheReadsOfADryRunDoNotGrowWithTheSegments(t *testing.T) {
	t.Parallel()
	const indexFile = "orders-0/00000000000000000000.index"
	batches := 2000 + seeds.Random(t).IntN(2000)
	for _, hasIndex := range []bool{true, false} {
		d := withIndexedSegments(t, make([]int32, batches), batches)
		d.Append("orders-0/"+epochCheckpointName, []byte("0\n1\n0 0\n"))
		if !hasIndex {
			assert.NoError(t, d.FS.Remove("/kafka/"+indexFile))
		}
		d.Append(indexFile, make([]byte, 1<<20))

		var read atomic.Int64
		faulty := vfs.NewFaulty(d.FS)
		faulty.Trace(func(c vfs.Call) {
			if c.Op == vfs.OpRead {
				read.Add(c.N)
			}
		})
		k := assert.Must(ReadKafkaDir(faulty, d.Path, KafkaReading{Properties: kafkasProperties, DryRun: true}))
		assert.NoError(t, k.OrderEpochs(faulty, kafkasEpochLimit))
		if read.Load() > 300_000 {
			t.Errorf("with an index %v: read %d of %d bytes, want at most 300,000", hasIndex, read.Load(), k.Logs[0].Bytes)
		}
		assert.Equal(t, "the end is known", k.Logs[0].End == int64(batches), hasIndex)
	}
}

func TestATimeIndexMayNameARecordWithinItsBatch(t *testing.T) {
	t.Parallel()
	d := kafkadir.Format(t, vfs.NewMem(), "/kafka", 1)
	d.Log("orders-0", testID)
	first := now().UnixMilli()
	var entries []byte
	for base := int64(0); base < 9; base += 3 {
		b := batch.NewBuilder(batch.None)
		b.SetBaseOffset(base)
		for _, later := range []int64{0, 2, 1} {
			b.Append(first+base+later, nil, nil)
		}
		d.Append("orders-0/"+kafkadir.FirstSegment, assert.Must(b.Bytes()))
		entries = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(entries, uint64(first+base+2)), uint32(base+1))
	}
	timeIndex := "orders-0/" + segment.FileName(0, segment.TimeSuffix)
	d.Append(timeIndex, entries)
	d.Append("orders-0/"+segment.FileName(0, segment.IndexSuffix), nil)
	d.StopCleanly()
	assert.NoError(t, linkKafkaDir(t, d.FS))

	_, l := openLinked(t, d.FS)
	for later, want := range []int64{0, 1, 1, 3, 4, 4, 6, 7, 7} {
		found, _, err := l.OffsetForTimestamp(first + int64(later))
		assert.Result(t, fmt.Sprint("the offset at ", later), fmt.Sprint(found.Offset), err, fmt.Sprint(want))
	}
	newest, _, err := l.MaxTimestamp()
	assert.Result(t, "the newest record", fmt.Sprint(newest.Offset), err, "7")
	assert.Equal(t, "the time index", assert.Must(vfs.ReadFile(d.FS, kafkasHome+"/"+timeIndex)), entries)
}
