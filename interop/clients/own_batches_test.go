//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

// ownBatches returns each kind of batch that only Gregor writes, and a batch that compaction has emptied.
func ownBatches() []batch.View {
	now := time.Now().UnixMilli()
	b := batch.NewBuilder(batch.None)
	b.SetProducer(7, 0, 0)
	b.SetLastOffset(1)
	emptied := assert.Must(b.Bytes())
	emptied.SetMaxTimestamp(now, false)
	emptied.UpdateCRC()

	return []batch.View{
		emptied, batch.Filler(0, 2), missing.NewLosslessFiller(0, 3), missing.NewMarker(missing.Between(0, 2), 0),
		batch.Barrier(now, false), batch.Barrier(now, true),
	}
}

// writtenLog is the content of a partition's folder. The value of each record begins with its offset.
type writtenLog struct {
	segments    map[int64][]byte
	active, end int64
	records     []int
	barriers    []int
}

func (l *writtenLog) roll() { l.active = l.end }

func (l *writtenLog) add(batches ...batch.View) {
	for _, v := range batches {
		v.SetBaseOffset(l.end)
		v.SetLeaderEpoch(0)
		if v.IsBarrier() {
			l.barriers = append(l.barriers, int(l.end))
		}
		l.segments[l.active] = append(l.segments[l.active], v...)
		l.end = v.NextOffset()
	}
}

func (l *writtenLog) addRecord() {
	b := batch.NewBuilder([]batch.Codec{batch.None, batch.Gzip}[len(l.records)%2])
	b.Append(time.Now().UnixMilli(), []byte("key"), fmt.Append(nil, l.end, "|"))
	l.records = append(l.records, int(l.end))
	l.add(assert.Must(b.Bytes()))
}

// logWith has these batches at its start, in all pairs between records, alone in a segment, and at its end.
func logWith(kinds []batch.View) *writtenLog {
	l := &writtenLog{segments: map[int64][]byte{}}
	l.add(kinds...)
	for _, first := range kinds {
		for _, second := range kinds {
			l.addRecord()
			l.add(first, second)
		}
		l.addRecord()
		l.roll()
		l.add(first)
		l.roll()
	}
	l.addRecord()
	l.add(kinds...)
	return l
}

// serve starts a broker that has the log as the only partition of a topic.
func (l *writtenLog) serve(t *testing.T, topic string) {
	s := fixture.NewServer(t)
	startFully(t, s)
	admin := kadm.NewClient(fixture.Connect(t, s.Addr))
	assert.Must(admin.CreateTopic(t.Context(), 1, 1, nil, topic))
	assert.Must(admin.ListEndOffsets(t.Context(), topic))
	s.Kill() // After a clean stop, the broker would remember that the log is empty.

	for base, bytes := range l.segments {
		assert.NoError(t, os.WriteFile(filepath.Join(s.Dir, "data", topic+"-0", fmt.Sprintf("%020d.log", base)), bytes, 0o600))
	}
	startFully(t, s)
	fixture.SetBootstrap(t, s.Addr)
	if end := assert.Must(admin.ListEndOffsets(t.Context(), topic))[topic][0]; end.Offset != l.end {
		t.Fatalf("the log ends at %d (%v), want %d", end.Offset, end.Err, l.end)
	}
}

// checkOwnBatches lets a client read a log up to the batches at its end, and then a record that is written after them.
func checkOwnBatches(t *testing.T, c fixture.Client, l *writtenLog) {
	offsets := l.records
	if c.Name == "segmentio" { // kafka-go hides no control records (docs/guide/troubleshooting.md).
		offsets = slices.Sorted(slices.Values(slices.Concat(l.records, l.barriers)))
	}

	l.serve(t, "copied")
	consumer := c.Start(t, "consume", "topic=copied", fmt.Sprint("n=", len(offsets)+1), "wait=200")
	expect := func(offset int) {
		line, ok := consumer.Next()
		for ok && line.Ready {
			line, ok = consumer.Next()
		}
		hasContent := line.I == offset
		if slices.Contains(l.barriers, offset) {
			hasContent = line.Key == "\x00\x00\x00\x00"
		}
		if !ok || line.O != offset || !hasContent {
			t.Fatalf("got %+v, want the record at offset %d\n%s", line, offset, consumer.Stderr.String())
		}
	}
	for _, offset := range offsets {
		expect(offset)
	}

	later := &kgo.Record{Topic: "copied", Value: fmt.Append(nil, l.end, "|")}
	assert.NoError(t, fixture.Connect(t, fixture.Bootstrap(t)).ProduceSync(t.Context(), later).FirstErr())
	expect(int(l.end))
	assert.Equal(t, "further records", len(consumer.Finish()), 0)
}

func TestClientsReadPastGregorsOwnBatches(t *testing.T) {
	t.Parallel()
	for _, c := range append(fixture.Clients(), fixture.Aiokafka) {
		t.Run(c.Name, func(t *testing.T) { checkOwnBatches(t, c, logWith(ownBatches())) })
	}
	for _, c := range fixture.Clients() {
		if c.Name == "segmentio" {
			l := logWith(slices.DeleteFunc(ownBatches(), batch.View.IsBarrier))
			t.Run("segmentio with empty batches at the end", func(t *testing.T) { checkOwnBatches(t, c, l) })
		}
	}
	t.Run("kcat", func(t *testing.T) {
		l := logWith(ownBatches())
		l.serve(t, "copied")
		got := strings.Fields(kcat(t, "", "-C", "-t", "copied", "-e", "-f", "%o "))
		assert.Equal(t, "offsets", fmt.Sprint(got), fmt.Sprint(l.records))
	})
}

func TestOldestClientsReadPastGregorsOwnBatches(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	for _, c := range oldestClients() {
		l := logWith(ownBatches())
		if c.Name == "kafka-python" {
			// Release 2.0.2 delivers barriers, and fails if a log ends with an empty batch (docs/guide/troubleshooting.md).
			l = logWith(slices.DeleteFunc(ownBatches(), batch.View.IsBarrier))
			l.addRecord()
		}
		t.Run(c.Name, func(t *testing.T) { checkOwnBatches(t, c, l) })
	}
}
