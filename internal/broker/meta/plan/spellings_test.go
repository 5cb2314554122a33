// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestTheControllerReadsEverySpellingOfAValue(t *testing.T) {
	t.Parallel()
	topic := meta.Resource{Type: meta.TopicResource, Name: "wide"}
	img := with(t, cluster(t, 3),
		meta.ConfigRecord{Resource: topic, Key: setMinISR, Value: new(" 2 ")},
		meta.ConfigRecord{Resource: topic, Key: setUncleanElection, Value: new("TRUE")},
		meta.ConfigRecord{Resource: topic, Key: "gregor.durable", Value: new(" False")},
		meta.ConfigRecord{Resource: brokerResource(2), Key: setDrain, Value: new("True ")},
	)

	s, wide := &partitionChange{img: img}, img.Topic("wide")
	assert.Equal(t, setMinISR, s.minISR(wide, wide.Partition(0)), 2)
	assert.Equal(t, setUncleanElection, s.uncleanAllowed(wide), true)
	assert.Equal(t, "gregor.durable", s.durable(wide), false)
	assert.Equal(t, setDrain, Draining(img, 2), true)
}
