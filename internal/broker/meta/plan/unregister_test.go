// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestUnregisterEndsTheDrain(t *testing.T) {
	t.Parallel()
	img := cluster(t, 2)
	for _, id := range []string{"1", "2"} {
		broker := meta.Resource{Type: meta.BrokerResource, Name: id}
		img = with(t, img, meta.ConfigRecord{Resource: broker, Key: setDrain, Value: new("true")})
	}
	img = with(t, img, fence(img, 1))

	img = with(t, img, assert.Must(UnregisterBroker(img, 1, env()))...)
	assert.Equal(t, "the unregistered broker is drained", Draining(img, 1), false)
	assert.Equal(t, "the other broker is drained", Draining(img, 2), true)
}
