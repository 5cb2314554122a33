// SPDX-License-Identifier: Apache-2.0

package finished

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestRetentionByAgeStopsAtTheSlowestGroup(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit,shared retention.ms=600000", func(t *testing.T, r *rig) {
		r.produce(10)
		assert.NoError(t, r.partition().Log().Roll())
		r.commit("audit", 8)
		assert.Equal(t, "the start while one group has not run", r.round(time.Hour), 0)
		r.commit("shared", 4)
		assert.Equal(t, "the start at the slower group", r.round(0), 4)

		r.produce(10)
		r.commit("audit", 20)
		r.commit("shared", 20)
		assert.Equal(t, "the start before finished records expire", r.round(9*time.Minute), 10)
		assert.Equal(t, "the start afterwards", r.round(2*time.Minute), 20)
	})
}

func TestTheTopicsOwnLimitOfBytesWins(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit", func(t *testing.T, r *rig) {
		for range 3 {
			r.produce(10)
			assert.NoError(t, r.partition().Log().Roll())
		}
		assert.Equal(t, "the start with the brokers' limit", r.round(time.Hour), 0)
		r.apply(settingRecords(fmt.Sprint("retention.bytes=", r.partition().Log().Size()/3))...)
		r.round(0)
		assert.Equal(t, "the share of the limit", r.Unfinished()[0].LimitPercent, 300)
		assert.Equal(t, "the start with its own limit", r.round(time.Hour), 20)
	})
}

func TestFinishedRecordsWaitAgain(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(*rig){
		"a reset":       func(r *rig) { r.commit("audit", 0); r.round(0); r.commit("audit", 10) },
		"a lost answer": func(r *rig) { r.group("audit").fault = errLost; r.round(0); r.group("audit").fault = nil },
		"an election":   (*rig).elect,
		"a new group":   func(r *rig) { r.commit("billing", 10); r.apply(settingRecords("groups=audit,billing")...) },
	} {
		withRig(t, "groups=audit finished.ms=3600000", func(t *testing.T, r *rig) {
			r.produce(10)
			r.commit("audit", 10)
			r.round(0)
			r.round(50 * time.Minute)
			interrupt(r)
			r.round(0)
			assert.Equal(t, "the start 59 minutes after "+name, r.round(59*time.Minute), 0)
			assert.Equal(t, "the start an hour after "+name, r.round(time.Minute), 10)
		})
	}
}

// A consumer that resumes below the start of the log is reset, and may skip all records that have waited for it.
func TestMarkersAtAPositionAreKeptAndNotReported(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit finished.ms=0", func(t *testing.T, r *rig) {
		first, second := r.begin(1), r.begin(1)
		r.commit("audit", 2)
		r.end(first)
		assert.Equal(t, "the start at an open transaction", r.round(0), 1)
		r.end(second)
		r.produce(1)
		assert.Equal(t, "the start at the markers", r.round(0), 2)
		assert.Equal(t, "unfinished records", r.Unfinished()[0].Records, 1)
	})
}

func TestAnOffsetBeyondTheLogStaysUnknown(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit finished.ms=0", func(t *testing.T, r *rig) {
		r.produce(5)
		r.commitInEpoch("audit", 8, 0) // by a consumer of a former topic of this name
		r.round(0)
		r.produce(5)
		r.group("audit").fault = errLost
		r.round(0)
		r.group("audit").fault = nil
		assert.Equal(t, "the start when the log has reached the offset", r.round(0), 0)
		assert.Equal(t, "the reason", r.Unfinished()[0].Why, activity.PositionBeyondLog)
		r.commitInEpoch("audit", 9, 0)
		assert.Equal(t, "the start after another commit", r.round(0), 9)
	})
}

func TestAnOffsetAboveTheHighWatermarkHoldsEverything(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit finished.ms=0", func(t *testing.T, r *rig) {
		r.produce(5)
		r.apply(meta.PartitionRecord{Topic: r.topic, Partition: meta.Partition{
			Replicas: []int32{1, 2}, Dirs: make([]meta.UUID, 2), ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 1, PartitionEpoch: 1,
		}})
		assert.Must(r.partition().Append(assert.Must(jobs(5, 10).Bytes()), 1, replica.AppendOptions{ExpectedEpoch: replica.NoEpoch}))
		r.commit("audit", 8)
		assert.Equal(t, "the start", r.round(0), 0)
	})
}

func TestAMarkerAfterAGapIsNotSkipped(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit", func(t *testing.T, r *rig) {
		r.produce(5)
		assert.NoError(t, r.partition().Log().NoteCompacted(8)) // A read would fail at a gap that has no explanation.
		marker := batch.EndTxnMarker(batch.Commit, time.Now().UnixMilli(), 1, 0, 0)
		marker.SetBaseOffset(8)
		marker.SetLeaderEpoch(0)
		assert.Must(r.partition().Log().Append(marker, storage.Append{Origin: storage.Replication}))
		assert.Equal(t, "the positions", []int64{r.partition().SkipMarkers(5, 9), r.partition().SkipMarkers(8, 9)}, []int64{5, 9})
	})
}

func TestMirrorsAndRestoredTopicsAreLeftAlone(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit finished.ms=0", func(t *testing.T, r *rig) {
		r.produce(5)
		r.commit("audit", 5)
		r.apply(meta.ImportRecord{Import: meta.Import{Topic: r.topic, Phase: meta.ImportCopying}})
		assert.Equal(t, "the start during the import", r.round(time.Hour), 0)
		r.apply(meta.RemoveImportRecord{Topic: r.topic})
		assert.Equal(t, "the start afterwards", r.round(0), 5)
	})
}

func TestNothingIsDeletedWithoutTheController(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit finished.ms=0", func(t *testing.T, r *rig) {
		r.produce(5)
		r.commit("audit", 5)
		r.controllerErr = errLost
		assert.Equal(t, "the start without the controller", r.round(0), 0)
		r.controllerErr = nil
		assert.Equal(t, "the start with it", r.round(0), 5)
	})
}

func TestADeletionWaitsForABackupPoint(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit finished.ms=0", func(t *testing.T, r *rig) {
		r.produce(5)
		r.commit("audit", 5)
		during := int64(-1)
		r.duringBackup = func() { during = r.partition().LogStart() }
		assert.Equal(t, "the start afterwards and during the wait", []int64{r.round(0), during}, []int64{5, 0})
	})
}

func TestFigures(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit,billing,denied,missing,shared retention.ms=1000", func(t *testing.T, r *rig) {
		r.produce(10)
		assert.NoError(t, r.partition().Log().Roll())
		segment := r.partition().Log().Size()
		r.group("denied").fault = kerr.GroupAuthorizationFailed
		r.group("shared").shareFault = kerr.CoordinatorLoadInProgress
		r.round(0)
		since := time.Now().Round(0)
		time.Sleep(time.Hour)
		r.produce(10)
		r.commit("audit", 15)
		r.commit("billing", 5)
		r.round(0)

		unknown := func(group string, why activity.UnknownPosition, problem string) activity.Unfinished {
			return activity.Unfinished{
				Topic: "t", Group: group, Led: 1, Records: 20, Bytes: 2 * segment, Overdue: true,
				UnknownIn: 1, UnknownSince: since, Why: why, Problem: problem,
			}
		}
		got := r.Unfinished()
		assert.Equal(t, "the figures", got, []activity.Unfinished{
			{Topic: "t", Group: "billing", Led: 1, Records: 15, Bytes: 2 * segment, Overdue: true},
			unknown("denied", activity.PositionDenied, ""), unknown("missing", activity.PositionMissing, ""),
			unknown("shared", activity.PositionUnanswered, got[3].Problem),
			{Topic: "t", Group: "audit", Led: 1, Records: 5, Bytes: segment},
		})
		assert.Equal(t, "an error is named", got[3].Problem != "", true)

		r.apply(settingRecords("groups=audit")...)
		assert.Equal(t, "entries after the removal of names", len(r.Unfinished()), 1)
		r.disk.Limit(segment - 1)
		r.round(0)
		assert.Equal(t, "the free space is exceeded", r.Unfinished()[0].ExceedsFreeSpace, true)
		r.elect()
		assert.Equal(t, "entries of a former epoch", len(r.Unfinished()), 0)
	})
}

// run runs the service's own loop until the test ends.
func (r *rig) run() {
	ctx, cancel := context.WithCancel(context.Background())
	r.t.Cleanup(func() { cancel(); synctest.Wait() })
	go r.Run(ctx)
}

func TestANewSettingIsReportedBeforeTheNextCheck(t *testing.T) {
	t.Parallel()
	withRig(t, "groups=audit finished.ms=0", func(t *testing.T, r *rig) {
		r.produce(5)
		r.commit("audit", 3)
		r.run()
		time.Sleep(r.cfg.Interval / 2)
		assert.Equal(t, "unfinished records", r.Unfinished()[0].Records, 2)
		assert.Equal(t, "the start before the check", r.partition().LogStart(), 0)
		time.Sleep(r.cfg.Interval)
		assert.Equal(t, "the start after the check", r.partition().LogStart(), 3)
	})
}

func TestAQueueThatIsNeverEmptyOutlastsItsDisk(t *testing.T) {
	t.Parallel()
	const diskBytes, jobBytes, waiting = 2 << 20, 10_000, 10
	withRig(t, "groups=shared finished.ms=120000", func(t *testing.T, r *rig) {
		r.disk.Limit(diskBytes)
		p, mostSegments := r.partition(), 0
		for p.LogEnd()*jobBytes < 10*diskBytes {
			assert.NoError(t, r.write(assert.Must(jobs(waiting, jobBytes).Bytes()), replica.FromClient))
			r.commit("shared", p.LogEnd()-waiting)
			assert.Equal(t, "jobs wait", r.round(time.Minute) <= p.LogEnd()-waiting, true)
			mostSegments = max(mostSegments, p.Log().SegmentCount())
		}
		if mostSegments > 3 {
			t.Errorf("the log had %d segments, want 3 at most", mostSegments)
		}
	})
}

func TestARoundAsksEachGroupOnceForEachBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startRig(t)
		r.createTopic(10_000, "groups=audit,shared")
		r.round(0)
		assert.Equal(t, "partitions with figures", r.Unfinished()[0].Led, 10_000)
		// These are two group coordinators, and the share coordinators on two brokers.
		assert.Equal(t, "requests", slices.Collect(maps.Values(r.requests)), []int{1, 1, 1, 1})
	})
}

func TestNobodyIsAskedWithoutNeed(t *testing.T) {
	t.Parallel()
	withRig(t, "retention.ms=1", func(t *testing.T, r *rig) {
		r.produce(1)
		r.controllerErr = errLost
		r.round(0)
		assert.Equal(t, "requests for a plain topic", len(r.requests), 0)

		r.apply(append(settingRecords("groups=shared"), meta.RemoveTopicRecord{ID: r.image.Topic(internaltopic.Offsets).ID})...)
		r.round(0)
		assert.Equal(t, "requests before any group has run", len(r.requests), 0)
		assert.Equal(t, "the reason", r.Unfinished()[0].Why, activity.PositionMissing)
	})
}

func TestTheHistoryIsBoundedAndLittleLate(t *testing.T) {
	t.Parallel()
	const wait, rounds = 1000, 5000
	random := seeds.Random(t)
	var h history
	found := []int64{0}
	for i := 1; i <= rounds; i++ {
		found = append(found, found[i-1]+random.Int64N(3))
		if random.IntN(500) == 0 {
			found[i] = max(0, found[i]-random.Int64N(wait))
		}

		got := h.note(time.Unix(int64(i), 0), found[i], wait*time.Second)
		most, least := slices.Min(found[max(0, i-wait):]), slices.Min(found[max(0, i-wait-2*wait/historySteps):])
		if got > most || got < least || len(h) > historySteps+3 {
			t.Fatalf("round %d: got %d with %d marks, want %d to %d", i, got, len(h), least, most)
		}
	}
}

// Sarama's transactions commit the leader epoch 0 with every offset. A consumer of records that an unclean election has removed can
// commit the same positions, even if they follow the end of the new log exactly.
func TestEpochZeroIsIgnoredOnlyIfNoRecordWasLost(t *testing.T) {
	t.Parallel()
	kept, followed := []int64{0, 0, 0, 0}, []int64{20, 30, 40, 40}
	for name, c := range map[string]struct {
		elect  func(*rig)
		epoch  int32
		starts []int64
	}{
		"a clean election":                   {(*rig).elect, 0, followed},
		"an unclean election":                {(*rig).electUncleanly, 0, kept},
		"an unclean and then a clean one":    {func(r *rig) { r.electUncleanly(); r.elect() }, 0, kept},
		"a repair of the metadata":           {func(r *rig) { r.epoch = meta.NextEra(r.epoch); r.elect() }, 0, kept},
		"clean elections and a later epoch":  {func(r *rig) { r.elect(); r.elect() }, 1, kept},
		"an unclean election, unknown image": {func(r *rig) { old := r.image; r.electUncleanly(); r.image = old }, 0, kept},
	} {
		withRig(t, "groups=audit finished.ms=0", func(t *testing.T, r *rig) {
			r.produce(10)
			c.elect(r)
			var starts []int64
			for end := int64(20); end <= 40; end += 10 {
				r.produce(10)
				r.commitInEpoch("audit", end, c.epoch)
				starts = append(starts, r.round(0))
			}
			assert.Equal(t, "the starts after "+name, append(starts, r.round(0)), c.starts)
			if c.starts[0] == 0 {
				assert.Equal(t, "the reason after "+name, r.Unfinished()[0].Why, activity.PositionBeyondLog)
			}
		})
	}
}
