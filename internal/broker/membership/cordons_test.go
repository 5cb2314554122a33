// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestAwaitCordonsEndsWhenTheMetadataHasThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, dirs := newBroker(), []meta.UUID{{1}, {2}}
		register := func(cordoned ...meta.UUID) {
			img, _, err := meta.Empty().With([]meta.Record{meta.BrokerRecord{Broker: meta.Broker{ID: 1, Dirs: dirs, Cordoned: cordoned}}})
			assert.NoError(t, err)
			b.image.Store(img)
		}
		b.Cordoned = func() []meta.UUID { return dirs[1:] }
		m := New(b.Config)
		defer m.Close()
		waited := func() time.Duration {
			began := time.Now()
			m.AwaitCordons(t.Context())
			return time.Since(began).Round(100 * time.Millisecond)
		}

		assert.Equal(t, "the wait of a node that is no broker", waited(), 0)
		register(dirs[0])
		assert.Equal(t, "the wait for a controller that does not answer", waited(), cordonTimeout)
		time.AfterFunc(time.Second, func() { register(dirs[1]) })
		assert.Equal(t, "the wait for a controller that answers after a second", waited(), time.Second)
	})
}
