// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func withCompletePoints(t *testing.T, n int64) *meta.Image {
	t.Helper()
	img := cluster(t, 1)
	for i := range n {
		img = with(t, img, meta.PointRecord{Point: meta.Point{Number: i + 1, State: meta.PointComplete}})
	}
	return img
}

func TestDeletionAfterExpiryLeavesAPoint(t *testing.T) {
	t.Parallel()
	img, now := withCompletePoints(t, 2), time.UnixMilli(1)
	deletion := &PointRemoval{Numbers: []int64{2}, KeepIntact: true}
	assert.Equal(t, "removals before the expiry", len(assert.Must(removePoints(img, deletion, now))), 1)

	img = with(t, img, assert.Must(removePoints(img, &PointRemoval{Numbers: []int64{1}, ExpiredAt: 1}, now))...)
	if _, err := removePoints(img, deletion, now); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("the deletion after the expiry gives %v, want a refusal", err)
	}
}

func TestDamagedPointsDoNotDisplaceTheLastIntactOne(t *testing.T) {
	t.Parallel()
	img := withCompletePoints(t, 3)
	img = with(t, img, markPoints(img, map[int64]string{2: "damage", 3: "damage", 9: "damage"})...)

	expired := assert.Must(removePoints(img, &PointRemoval{Numbers: []int64{1, 2, 3, 9}, ExpiredAt: 1}, time.UnixMilli(1)))
	assert.Equal(t, "the expired points", expired, []meta.Record{meta.RemovePointRecord{Number: 2}})
}

func TestLostStoreIsReplacedOnce(t *testing.T) {
	t.Parallel()
	img, lost := withCompletePoints(t, 2), &LostStore{New: meta.UUID{1}, Surviving: []int64{2}}
	records := assert.Must(replaceLostStore(img, lost))
	assert.Equal(t, "the records", records, []meta.Record{meta.StoreRecord{ID: lost.New}, meta.RemovePointRecord{Number: 1}})

	img = with(t, img, records...)
	assert.Equal(t, "the records of a repetition", len(assert.Must(replaceLostStore(img, lost))), 0)
	if _, err := replaceLostStore(img, &LostStore{New: meta.UUID{2}}); !errors.Is(err, kerr.InvalidUpdateVersion) {
		t.Errorf("a late replacement gives %v, want a refusal", err)
	}
}
