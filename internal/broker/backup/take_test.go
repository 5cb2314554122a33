// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/tier"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/config"
	"gregor/internal/protocol/backupapi"
)

// faultyStore refuses writes or deletions with the errors that are set.
type faultyStore struct {
	objstore.Store
	putErr, deleteErr error
}

func (s *faultyStore) Put(ctx context.Context, key string, content io.Reader) error {
	if s.putErr != nil {
		return s.putErr
	}
	return s.Store.Put(ctx, key, content)
}

func (s *faultyStore) Delete(ctx context.Context, key string) error {
	if s.deleteErr != nil {
		return s.deleteErr
	}
	return s.Store.Delete(ctx, key)
}

// driverRig is the driver of the cluster "c", which has no topics. The store has its points 1 and 2, which are older than
// the retention.
type driverRig struct {
	*pointKeeper
	img   *meta.Image
	store *faultyStore
}

// newDriverRig gives the metadata those two points if known is set.
func newDriverRig(t *testing.T, known bool) *driverRig {
	t.Helper()
	r := &driverRig{store: &faultyStore{Store: objstore.NewMemory()}}
	records := []meta.Record{
		meta.ClusterRecord{ID: "c"},
		meta.BrokerRecord{Broker: meta.Broker{ID: 1, Epoch: 10}}, meta.StoreRecord{ID: meta.UUID{1}},
	}
	put(t, r.store, tierplan.StoreKey("c", meta.UUID{1}), nil)
	for _, number := range []int64{1, 2} {
		p := &plan.Point{Header: plan.Header{Cluster: "c", Summary: meta.Point{Number: number, State: meta.PointComplete}}}
		put(t, r.store, plan.PointKey("c", number), p.Encode())
		if known {
			records = append(records, meta.PointRecord{Point: p.Summary})
		}
	}
	var err error
	if r.img, _, err = meta.Empty().With(records); err != nil {
		t.Fatal(err)
	}
	b := &config.Broker{NodeID: 1}
	b.Tier.Backup, b.Tier.Store.Timeout = true, time.Hour
	b.Backup.Interval, b.Backup.Retention = time.Hour, time.Hour
	cfg := Config{
		Broker: func() *config.Broker { return b }, Image: func() *meta.Image { return r.img }, Now: time.Now,
		Log: slog.New(slog.DiscardHandler), Change: r.change,
	}
	cfg.Tier = tier.New(tier.Config{Store: r.store, Settings: cfg.Broker, Image: cfg.Image, Now: cfg.Now, Log: cfg.Log})
	r.pointKeeper = &pointKeeper{Service: New(cfg)}
	t.Cleanup(r.Close)
	return r
}

func put(t *testing.T, store objstore.Store, key string, content []byte) {
	t.Helper()
	if err := store.Put(t.Context(), key, bytes.NewReader(content)); err != nil {
		t.Fatal(err)
	}
}

func (r *driverRig) change(_ context.Context, c metaplan.BackupChange) error {
	c.Broker, c.BrokerEpoch = 1, 10
	records, err := metaplan.ChangeBackup(r.img, &c, time.Now(), metaplan.Env{})
	if err != nil {
		return err
	}
	r.img, _, err = r.img.With(records)
	return err
}

func (r *driverRig) expectStored(t *testing.T, want ...int64) {
	t.Helper()
	if got, err := pointNumbers(t.Context(), r.store, "c"); err != nil || !slices.Equal(got, want) {
		t.Errorf("the store has the points %v (%v), want %v", got, err, want)
	}
}

func TestNewClusterWithTheOldIDLeavesThePointsAlone(t *testing.T) {
	t.Parallel()
	r := newDriverRig(t, false)
	r.runDue(t.Context())
	r.expectStored(t, 1, 2)
	if status := r.Status(0); status.Begun != 0 || !strings.Contains(status.Failure, "the same id") {
		t.Errorf("the status is %+v, want no point because of the id", status)
	}
	for _, cluster := range []string{"", "c"} {
		req := &backupapi.Request{Op: backupapi.Restore, Cluster: cluster, Selection: backupapi.Selection{All: true}}
		if resp, _ := r.Serve(t.Context(), req); !strings.Contains(resp.Error, "the same id") {
			t.Errorf("a restore of cluster %q gives %q, want the advice of a new id", cluster, resp.Error)
		}
	}
}

func TestPointsExpireInAFullStore(t *testing.T) {
	t.Parallel()
	r := newDriverRig(t, true)
	r.store.putErr = objstore.ErrFull
	r.runDue(t.Context())
	r.expectStored(t, 2)
}

func TestDeletionWhoseObjectsStayIsAuditedAsDone(t *testing.T) {
	t.Parallel()
	r := newDriverRig(t, true)
	r.store.deleteErr = objstore.ErrDenied
	resp, err := r.Serve(t.Context(), &backupapi.Request{Op: backupapi.Delete, Points: []int64{1}})
	if err != nil || !strings.Contains(resp.Error, "objects stay") {
		t.Errorf("the audit log gets %v, and the operator %q; want no error, and that the objects stay", err, resp.Error)
	}
}

func TestLeaderWithoutTheBackupStoreLeavesTheCopyToTheDriver(t *testing.T) {
	t.Parallel()
	result, err := newDriverRig(t, true).tendObjects(t.Context(), &plan.Call{Step: plan.Supply}, plan.Task{OwnStore: true}, nil)
	if err == nil || result.Stuck {
		t.Errorf("the result is %+v (%v), want an error that does not count as damage", result, err)
	}
}
