// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestADamagedTopicIDIsNotThatOfAnotherTopic(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	var own, other [16]byte
	for i := range own {
		own[i], other[i] = byte(random.Uint32()), byte(random.Uint32())
	}
	assert.Equal(t, "a random id is another topic's", isAnotherTopic(other, own), true)

	content := []byte(partitionMetaVersion + encodeID(own))
	for bit := range 8 * len(content) {
		content[bit/8] ^= 1 << (bit % 8)
		if id, err := parsePartitionMeta(content); err == nil && isAnotherTopic(id, own) {
			t.Errorf("%q counts as the id of another topic", content)
		}
		content[bit/8] ^= 1 << (bit % 8)
	}
}
