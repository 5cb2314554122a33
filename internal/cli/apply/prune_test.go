// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"slices"
	"testing"

	"gregor/internal/testing/assert"
)

func TestTheQuestionCountsManyDeletions(t *testing.T) {
	few := []string{"topic a", "quota user b"}
	assert.Equal(t, "few", summary(few), "topic a, quota user b")
	assert.Equal(t, "many", summary(append(slices.Repeat([]string{"topic t"}, 1800), few...)), "1 quota, 1,801 topics")
}
