// SPDX-License-Identifier: Apache-2.0

package streams

import (
	"gregor/streams/internal/plan"
	"gregor/streams/internal/testhook"
)

// hook gives the embedded field of Topology a name that is not exported.
type hook = testhook.Hook

func (t *Topology) storeForTest(queryable any) (*plan.Store, testhook.Codecs, error) {
	s, _ := queryable.(Store)
	return t.engine.StoreForTest(engineStore(s))
}
