// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"fmt"
	"slices"
	"testing"

	"gregor/internal/broker/storage/epoch"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/kafkadir"
	"gregor/internal/testing/seeds"
)

func TestALogOfKafkaWhoseEpochsGoDownKeepsAllRecords(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	for _, c := range []struct{ written, want []int32 }{
		{[]int32{0, 1, 2}, []int32{0, 1, 2}},
		{[]int32{1, 5, 2}, []int32{1, 2, 2}},
		{[]int32{0, 5, 0}, []int32{0, 0, 0}},
		{[]int32{7, 9, 1}, []int32{1, 1, 1}},
		{[]int32{0, 2, 1, 6, 1, 2}, []int32{0, 1, 1, 1, 1, 2}},
		{[]int32{1, 5}, []int32{0, 0}},
		{[]int32{-1, 1, -1, 2}, []int32{-1, 1, 1, 2}},
	} {
		for _, stop := range []string{"clean", "killed", "clean without a checkpoint"} {
			t.Run(fmt.Sprint(c.written, stop), func(t *testing.T) {
				var written, want []int32
				var checkpoint epoch.Cache
				for i, e := range c.written {
					if e >= 0 {
						checkpoint.Assign(e, int64(len(written)))
					}
					n := 1 + random.IntN(120)
					written, want = append(written, slices.Repeat([]int32{e}, n)...), append(want, slices.Repeat(c.want[i:i+1], n)...)
				}

				d := withIndexedSegments(t, written, 30+random.IntN(300))
				start := random.Int64N(2) * random.Int64N(int64(len(written)))
				d.Append(startOffsetName, fmt.Appendf(nil, "0\n1\norders 0 %d\n", start))
				checkpoint.TruncateStart(start)
				if stop != "clean without a checkpoint" {
					d.Append("orders-0/"+epochCheckpointName, epoch.Encode(checkpoint.Entries()))
				}
				if stop != "killed" {
					d.StopCleanly()
				}
				wantEpochsAfterTakeover(t, d, start, want)
			})
		}
	}
}

func TestCorrectedEpochsDoNotDependOnWhereAReplicaBegins(t *testing.T) {
	random := seeds.Random(t)
	for range 200 {
		runs := make([]epoch.Entry, 2+random.IntN(5))
		for i := range runs {
			runs[i] = epoch.Entry{Epoch: random.Int32N(8), Start: int64(i)}
		}
		highest, start, last := random.Int32N(8), random.Int64N(int64(len(runs))), int64(len(runs)-1)
		want := epoch.Between(risingEpochs(runs, highest), start, last)
		assert.Equal(t, fmt.Sprint(runs, " from ", start), risingEpochs(runs[start:], highest), want)
	}
}

// Kafka writes such a checkpoint when it recovers a log after its metadata was rebuilt.
func TestEpochsThatKafkasCheckpointHidesAreCorrectedByTheRepair(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	noReplica := func(Hole, func(batch.View) error) (bool, error) { return false, nil }
	for _, c := range []struct {
		name      string
		epochs    []int32
		isKafkas  bool
		holesLeft int
	}{
		{"higher", []int32{0, 5, 0}, true, 0},
		{"lower", []int32{1, 0, 1}, true, 0},
		{"both", []int32{1, 5, 0, 1}, true, 0},
		{"written by Gregor", []int32{1, 0, 1}, false, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			var written []int32
			for _, e := range c.epochs {
				written = append(written, slices.Repeat([]int32{e}, 30+random.IntN(100))...)
			}
			d := withIndexedSegments(t, written, len(written))
			d.Append("orders-0/"+epochCheckpointName, epoch.Encode([]epoch.Entry{{Epoch: written[0]}}))
			d.StopCleanly()
			before := kafkadir.Files(d.FS, d.Path, false)
			assert.NoError(t, linkKafkaDir(t, d.FS))
			if !c.isKafkas {
				assert.NoError(t, d.FS.Remove(kafkasHome+"/orders-0/"+takenOverName))
			}

			own, l := openLinked(t, d.FS)
			assert.Equal(t, "the holes", holesAfterScrubbing(own, l), 1)
			assert.Must(l.Repair(0, noReplica))
			own.Abandon()

			own, l = openLinked(t, d.FS)
			assert.Equal(t, "the holes after the repair", holesAfterScrubbing(own, l), c.holesLeft)
			if c.holesLeft == 0 {
				assert.Equal(t, "the records", readAll(t, l, 0, l.End()), int64(len(written)))
			}
			assert.Equal(t, "Kafka's files", kafkadir.Files(d.FS, d.Path, false), before)
		})
	}
}

func holesAfterScrubbing(d *Dir, l *Log) int {
	scrub := &scrubber{dir: d}
	scrub.rate.Store(1 << 30)
	scrub.step()
	return len(assert.Must(l.Holes()))
}

// wantEpochsAfterTakeover reads and scrubs the log, also after a kill and after a clean stop. want has the epoch of each offset.
func wantEpochsAfterTakeover(t *testing.T, d *kafkadir.Dir, start int64, want []int32) {
	before := kafkadir.Files(d.FS, d.Path, false)
	assert.NoError(t, linkKafkaDir(t, d.FS))
	for round := range 3 {
		own, l := openLinked(t, d.FS)
		assert.Must(l.Append(testBatch(1, now().UnixMilli(), 10), Append{LeaderEpoch: kafkasEpoch + 1}))
		readAll(t, l, start, l.End())
		assert.Equal(t, "the holes", holesAfterScrubbing(own, l), 0)

		var got []int32
		for offset := start; offset < int64(len(want)); offset++ {
			got = append(got, l.EpochAt(offset))
		}
		assert.Equal(t, "the epochs", got, want[start:])

		if round == 0 {
			own.Abandon()
		} else {
			assert.NoError(t, own.Close())
		}
	}
	assert.Equal(t, "Kafka's files", kafkadir.Files(d.FS, d.Path, false), before)
}
