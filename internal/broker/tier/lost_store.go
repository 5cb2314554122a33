// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/tier/plan"
)

// HasWrongStore tells whether the last check has found a store that answers, and lacks the cluster's id.
func (s *Service) HasWrongStore() bool {
	_, err := s.health.failure()
	return errors.Is(err, errWrongStore)
}

// MarkStore writes a new id into the store. It has no effect until the metadata has it too.
func (s *Service) MarkStore(ctx context.Context) (meta.UUID, error) {
	id := meta.NewUUID(func(b []byte) { _, _ = rand.Read(b) }) // It never fails.
	err := s.store.Put(ctx, plan.StoreKey(s.cfg.Image().ClusterID(), id), strings.NewReader(storeMarker))
	return id, withAdvice(err)
}
