// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestTheOrderOfAGroupIsCopiedOnlyAtItsLevel(t *testing.T) {
	const limit = "share.delivery.count.limit"
	source := SourceSettings{Values: map[string]SourceValue{config.ShareOrder: {"key", true}, limit: {"3", true}}}
	changes, leftOut := CopyGroupSettings(source, nil, meta.OrderLevel)
	assert.Equal(t, "changes at the level", changes, map[string]*string{config.ShareOrder: new("key"), limit: new("3")})
	assert.Equal(t, "left out at the level", len(leftOut), 0)

	changes, leftOut = CopyGroupSettings(source, nil, meta.OrderLevel-1)
	assert.Equal(t, "changes below the level", changes, map[string]*string{limit: new("3")})
	assert.Equal(t, "left out below the level", leftOut, []string{"Its gregor.share.order needs gregor.version=10 in this cluster."})
}
