// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/backups"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestNewPointRepairsWhatTheLogStillHas(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind   string
		damage func(path string) error
	}{
		"missing data":     {dataFiles, os.Remove},
		"short data":       {dataFiles, func(path string) error { return os.Truncate(path, 10) }},
		"missing manifest": {manifestFiles, os.Remove},
		"damaged manifest": {manifestFiles, flipBit},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newStoreRig(t)
			r.produce("orders", 0, 3)
			r.take(backupapi.Complete)
			assert.NoError(t, c.damage(filesIn(r.store, c.kind)[0]))

			r.take(backupapi.Complete)
			r.expectRestored("", 1, 0, 3)
		})
	}
}

func TestReadingInTheBackgroundRepairsDamage(t *testing.T) {
	t.Parallel()
	r := newStoreRig(t, "gregor.backup.verify.interval.ms=1")
	r.produce("orders", 0, 3)
	r.take(backupapi.Complete)
	assert.NoError(t, flipBit(filesIn(r.store, dataFiles)[0]))

	await.Until(t, "a repair", func() (bool, string) {
		upkeep := r.status().Upkeep
		return upkeep.Repaired > 0 && !upkeep.Read.IsZero(), fmt.Sprintf("%+v", upkeep)
	})
	r.expectRestored("", 1, 0, 3)
}

func TestDamageBeyondRepairMarksPointsAndOutlivesTheDriver(t *testing.T) {
	t.Parallel()
	r := newStoreRig(t)
	r.produce("orders", 0, 3)
	r.take(backupapi.Complete)
	r.take(backupapi.Complete)
	r.deleteBelow("orders", 1)
	object := filesIn(r.store, dataFiles)[0]
	assert.NoError(t, flipBit(object))

	assert.Equal(t, "the number of problems", len(r.problems(2)), 1)
	r.awaitStates("damaged damaged")
	other := newStoreRig(t, "gregor.tier.url="+r.store)
	await.Until(t, "the mark in the store", func() (bool, string) {
		points := other.ask(backupapi.Request{Op: backupapi.List, Cluster: r.status().Cluster}).Status.Points
		return points[0].State == backupapi.Damaged, fmt.Sprint(points)
	})

	r.Restart()
	r.expectRestored("", r.take(backupapi.Complete), 1, 3)

	assert.NoError(t, flipBit(object))
	assert.Equal(t, "the number of problems after the object is back", len(r.problems(2)), 0)
	r.awaitStates("complete complete complete")
}

func TestDamageThatAConsumerFindsReachesThePoints(t *testing.T) {
	t.Parallel()
	r := newStoreRig(t, oftenScrubbed)
	r.tieredTopic("clicks")
	r.take(backupapi.Complete)
	assert.NoError(t, flipBit(filesIn(r.store, dataFiles)[0]))

	consumer := assert.Must(kgo.NewClient(kgo.SeedBrokers(r.Addr()), kgo.ConsumeTopics("clicks")))
	defer consumer.Close()
	r.awaitStates("damaged")
	r.take(backupapi.Damaged)

	r.deleteBelow("clicks", 1)
	r.take(backupapi.Complete)
}

func TestPointWithoutItsOwnObjectIsMarked(t *testing.T) {
	t.Parallel()
	r := newStoreRig(t, oftenScrubbed)
	r.take(backupapi.Complete)
	r.take(backupapi.Complete)
	assert.NoError(t, os.Remove(filesIn(r.store, pointFiles)[1]))

	r.awaitStates("complete damaged")
	r.expectRefusal(backupapi.Request{Op: backupapi.Delete, Points: []int64{1}, KeepComplete: true}, "No complete point would be left")
}

func TestPointKeepsOnlyWhatItNeeds(t *testing.T) {
	t.Parallel()
	r := newStoreRig(t, oftenScrubbed)
	r.produce("orders", 0, 3)
	r.take(backupapi.Complete)

	r.tieredTopic("excluded", "gregor.backup=false")
	r.tieredTopic("deleted")
	var later []int64
	for i := 3; i < 30; i++ {
		r.produce("orders", i, i+1)
		later = append(later, r.take(backupapi.Complete))
	}
	for _, point := range later {
		assert.Equal(t, "the problems of a point", strings.Join(r.problems(point), "; "), "")
	}
	r.expectRestored("", later[len(later)-1], 0, 30)

	r.ask(backupapi.Request{Op: backupapi.Delete, Points: later})
	r.deleteBelow("orders", 30)
	r.deleteBelow("excluded", 10)
	assert.Must(kadm.NewClient(r.kafka).DeleteTopic(t.Context(), "deleted"))
	awaitFiles(t, r.store, dataFiles, 1)
	r.expectRestored("", 1, 0, 3)
	await.Until(t, "a size for what only the point keeps", func() (bool, string) {
		upkeep := r.status().Upkeep
		return upkeep.HeldBytes > 0 && upkeep.HeldBytes == upkeep.StoredBytes, fmt.Sprintf("%+v", upkeep)
	})
}

func TestBackupsGoOnAfterTheStoreIsLost(t *testing.T) {
	t.Parallel()
	r := newStoreRig(t, oftenScrubbed)
	r.produce("orders", 0, 3)
	r.tieredTopic("clicks")
	r.take(backupapi.Complete)
	replace := backupapi.Request{Op: backupapi.ReplaceStore}
	assert.Equal(t, "points kept in a store that works", r.ask(replace).Replaced.KeptPoints, 1)
	assert.NoError(t, os.Remove(filesIn(r.store, "*/store/*")[0]))
	r.expectRefusal(replace, "the store is not empty")

	loseStore(t, r.store)
	r.awaitStates("unreadable")
	r.expectRefusal(replace, "The tiered topic clicks has records in the lost store")
	off := []kadm.AlterConfig{
		{Name: "remote.storage.enable", Value: new("false")}, {Name: "remote.log.delete.on.disable", Value: new("true")},
	}
	assert.NoError(t, assert.Must(kadm.NewClient(r.kafka).AlterTopicConfigs(t.Context(), off, "clicks"))[0].Err)
	assert.Equal(t, "points to lose", r.ask(backupapi.Request{Op: backupapi.PreviewReplacement}).Replaced.LostPoints, 1)
	assert.Equal(t, "lost points", r.ask(replace).Replaced.LostPoints, 1)

	r.expectRestored("", r.take(backupapi.Complete), 0, 3)
	r.awaitStates("complete")
}

func TestEitherOfTwoStoresMayBeLost(t *testing.T) {
	t.Parallel()
	own := t.TempDir()
	r := newStoreRig(t, oftenScrubbed, "gregor.backup.url="+own)
	r.produce("orders", 0, 3)
	r.take(backupapi.Complete)
	r.deleteBelow("orders", 3)

	loseStore(t, own)
	awaitFiles(t, own, dataFiles, 1)
	await.Until(t, "a whole copy", func() (bool, string) {
		problems := r.problems(1)
		return len(problems) == 0, fmt.Sprint(problems)
	})

	r.Stop() // A scrub that is just saving the point would write it to the new store, which then could not replace the lost one.
	loseStore(t, r.store)
	r.Restart()
	newStoreRig(t, "gregor.backup.url="+own).expectRestored(r.status().Cluster, 1, 0, 3)
	assert.Equal(t, "kept points", r.ask(backupapi.Request{Op: backupapi.ReplaceStore}).Replaced.KeptPoints, 1)
	r.expectRestored("", 1, 0, 3)

	r.produce("orders", 3, 5)
	second := r.take(backupapi.Complete)
	r.ask(backupapi.Request{Op: backupapi.Delete, Points: []int64{1}})
	awaitFiles(t, own, dataFiles, 1)
	r.expectRestored("", second, 3, 5)
}

func TestOneStoreUnderTwoNamesIsRefused(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	r := newStoreRig(t, "gregor.tier.url="+store, "gregor.backup.url="+store+string(filepath.Separator))
	if _, err := backups.New(r.kafka).Take(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "name the same store") {
		t.Errorf("a point gives %v, want a refusal of the stores", err)
	}
}

func TestCopyBeginsAnewBesideAnUncommittedManifest(t *testing.T) {
	t.Parallel()
	r := newStoreRig(t)
	r.produce("orders", 0, 3)
	r.take(backupapi.Complete)

	r.Stop()
	manifest := filesIn(r.store, manifestFiles)[0]
	successor := strings.Replace(filepath.Base(manifest), "1-", "2-", 1)
	assert.NoError(t, os.Rename(manifest, filepath.Join(filepath.Dir(manifest), successor)))
	r.Restart()
	r.expectRestored("", r.take(backupapi.Complete), 0, 3)
}
