// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/apierror"
)

// The store has an object whose name is a random id, which the metadata has too. A broker that cannot read it uploads and
// deletes nothing. That catches a wrong bucket, a directory that is not mounted, and one that the brokers do not share.

// errWrongStore is wrapped by the error for a store that answers, and lacks the cluster's id.
var errWrongStore = errors.New("it is not the cluster's store")

// health is the result of the last check of the store.
type health struct {
	usable atomic.Bool

	mu    sync.Mutex
	err   error
	since time.Time // of the first failure in a row
}

func (h *health) failure() (since time.Time, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.since, h.err
}

// Usable implements replica.Remote.
func (s *Service) Usable() bool { return s.health.usable.Load() }

// CheckStore reads the id of the store, or writes one if the cluster has none yet. Its error says what to do.
func (s *Service) CheckStore(ctx context.Context) error {
	err := withAdvice(s.readStoreID(ctx))
	if ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}
	h := &s.health
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err != nil && h.err == nil:
		h.since = s.cfg.Now()
		s.cfg.Log.Error("the store cannot be used: nothing is uploaded, and local segments are kept", "error", err)
	case err == nil && h.err != nil:
		h.since = time.Time{}
		s.cfg.Log.Info("the store can be used again", "store", s.store.URL(""))
	}
	h.err = err
	h.usable.Store(err == nil)
	return err
}

func (s *Service) readStoreID(ctx context.Context) error {
	if s.cfg.Image().StoreID() == (meta.UUID{}) {
		// Another broker may have been first, whose id is then read.
		if err := s.claimStore(ctx, meta.UUID{}); err != nil && !errors.Is(err, kerr.InvalidUpdateVersion) {
			return err
		}
	}
	img := s.cfg.Image()
	key := plan.StoreKey(img.ClusterID(), img.StoreID())
	_, err := objstore.ReadAll(ctx, s.store, key, 1<<10)
	if errors.Is(err, objstore.ErrNotFound) {
		return fmt.Errorf("%s lacks the object %s, so %w", s.store.URL(""), key, errWrongStore)
	}
	return err
}

// storeMarker is the content of the object with the id. Its first line has the version of the layout.
const storeMarker = "gregor store 1\nDo not delete this object: brokers recognise their store by it.\n"

// claimStore gives the store a new id, which replaces old in the metadata.
func (s *Service) claimStore(ctx context.Context, old meta.UUID) error {
	id := meta.NewUUID(func(b []byte) {
		binary.BigEndian.PutUint64(b, rand.Uint64())
		binary.BigEndian.PutUint64(b[8:], rand.Uint64())
	})
	key := plan.StoreKey(s.cfg.Image().ClusterID(), id)
	if err := s.store.Put(ctx, key, strings.NewReader(storeMarker)); err != nil {
		return err
	}
	_, err := s.cfg.Controller.CommitTier(ctx, metaplan.TierCommit{Store: old, NewStore: id})
	if err != nil && s.cfg.Controller.CatchUp(ctx) == nil {
		// Once another id is recorded, no late attempt can record this one.
		if now := s.cfg.Image().StoreID(); now != id && now != old {
			_ = s.store.Delete(ctx, key) // An id that is left does no harm.
		}
	}
	return err
}

// withAdvice adds the next step to an error of the store.
func withAdvice(err error) error {
	var advice string
	switch {
	case err == nil || (apierror.Kind(err) != nil && !errors.Is(err, context.DeadlineExceeded)):
		return err
	case errors.Is(err, errWrongStore):
		advice = "Check gregor.tier.url; a directory must be mounted, and shared by all brokers. " +
			"If the cluster has no objects yet and this store is the right one, run: gregor tier adopt --store. " +
			"If the former store is lost, add --lost"
	default:
		advice = adviceFor(err)
	}
	return fmt.Errorf("%w. %s", err, advice)
}

// confirmDamage is called with an error of IsDamage for an object of a pointer. It returns another error if the cause is the
// store, or that the pointer is outdated.
func (s *Service) confirmDamage(ctx context.Context, u replica.Uploaded, damage error) error {
	if err := s.CheckStore(ctx); err != nil {
		return err
	}
	if err := s.cfg.Controller.CatchUp(ctx); err != nil {
		return err
	}
	if now, _ := s.cfg.Image().Pointer(u.Topic, u.Index); now != u.Pointer {
		return errPointerChanged
	}
	s.found.add(damage)
	return damage
}

var errPointerChanged = errors.New("the partition's pointer has changed meanwhile")
