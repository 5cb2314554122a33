// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/testing/assert"
)

func putPointWith(t *testing.T, store objstore.Store, cluster string, number int64, state meta.PointState, topic meta.UUID) *plan.Point {
	p := &plan.Point{Header: plan.Header{Cluster: cluster, Summary: meta.Point{Number: number, State: state}}}
	p.Topics = []plan.Topic{{Name: "orders", ID: topic, Partitions: make([]plan.Partition, 1)}}
	put(t, store, plan.PointKey(cluster, number), p.Encode())
	return p
}

func TestRestoreSaysWhatElseTheStoresHave(t *testing.T) {
	t.Parallel()
	r, l := newDriverRig(t, true), newStoredLog(t, numberedBatches(5))
	r.cfg.RestoreStore = l.store
	first := putPointWith(t, l.store, "old", 1, meta.PointComplete, l.dir.Topic)
	putPointWith(t, l.store, "old", 2, meta.PointComplete, meta.UUID{8})
	putPointWith(t, l.store, "old", 3, meta.PointPartial, meta.UUID{8})
	putPointWith(t, r.store, "old", 4, meta.PointComplete, meta.UUID{8})
	putPointWith(t, l.store, "staging", 9, meta.PointComplete, meta.UUID{9})

	req := &backupapi.Request{Op: backupapi.Preview, Cluster: "old", Selection: backupapi.Selection{Topic: "orders"}}
	from := assert.Must(r.findSource(t.Context(), "old", req))
	_, notes, err := r.pointToRestore(t.Context(), from, "old", req)
	assert.NoError(t, err)
	assert.Equal(t, "notes", notes, []string{
		"Point 3 of 1970-01-01T00:00:00Z is newer, and is partial. --point 3 restores it.",
		"The store also has topics that are not those of point 2: orders (id BwAAAAAAAAAAAAAAAAAAAA, --point 1).",
		"A topic orders is also in point 9 of 1970-01-01T00:00:00Z, with --cluster=staging --store=restore.",
		"A topic orders is also in point 4 of 1970-01-01T00:00:00Z, with --cluster=old --store=backup.",
	})
	assert.Equal(t, "the second note of point 1", r.alternatives(t.Context(), from, first, req.Selection)[1],
		"The store has records after this point for orders. --without-point recovers them too.")

	l.store.SetFaults(func(objstore.Operation, string) objstore.Fault { return objstore.Fault{Err: objstore.ErrDenied} })
	failed := fmt.Sprint(r.alternatives(t.Context(), from, first, req.Selection))
	assert.Equal(t, "searches that admit their failure", strings.Count(failed, "is incomplete"), 4)
	if other, err := r.findSource(t.Context(), "old", req); err == nil {
		t.Errorf("a store that fails is passed over for %s, want an error", other.name)
	}
}

func TestRequestsThatAreRepeated(t *testing.T) {
	t.Parallel()
	r := newDriverRig(t, true)
	first, later := &backupapi.Request{Op: backupapi.Verify}, &backupapi.Request{Op: backupapi.Verify, From: backupapi.Cursor{Offset: 1}}
	assert.Equal(t, "another controller", r.passes(first, kerr.NotController), true)
	assert.Equal(t, "a store that fails at once", r.passes(first, objstore.ErrBusy), false)
	assert.Equal(t, "a store that fails later", r.passes(later, objstore.ErrBusy), true)
	assert.Equal(t, "a point that has expired", r.passes(later, errNoSuchPoint), false)
}

func TestCatalogReplacesOnlyItsOwn(t *testing.T) {
	t.Parallel()
	r := newDriverRig(t, true)
	w := &catalogWriter{Service: r.Service}
	names := func() []string { return assert.Must(namesIn(t.Context(), r.store, plan.CatalogPrefix("c"))) }
	put(t, r.store, plan.CatalogPrefix("c")+"0-of-a-lost-cluster", nil)

	assert.NoError(t, w.replace(t.Context(), r.img, []byte("first")))
	assert.NoError(t, w.replace(t.Context(), r.img, []byte("second")))
	before := names()
	assert.Equal(t, "catalogs after a change", len(before), 2)

	assert.NoError(t, w.replace(t.Context(), r.img, []byte("second")))
	assert.Equal(t, "catalogs without a change", names(), before)

	assert.NoError(t, w.replace(t.Context(), r.img, nil))
	assert.Equal(t, "catalogs without tiered topics", names(), []string{"0-of-a-lost-cluster"})
}
