// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestTheOrderOfAGroupIsCopied(t *testing.T) {
	const limit = "share.delivery.count.limit"
	source := SourceSettings{Values: map[string]SourceValue{config.ShareOrder: {"key", true}, limit: {"3", true}}}
	changes, leftOut := CopyGroupSettings(source, nil)
	assert.Equal(t, "changes", changes, map[string]*string{config.ShareOrder: new("key"), limit: new("3")})
	assert.Equal(t, "left out", len(leftOut), 0)
}
