// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/testing/assert"
)

func TestARestoreGivesAProtectedTopicNoLimitThatItLacked(t *testing.T) {
	t.Parallel()
	topics := []metaplan.RestoredTopic{
		{Name: "plain", Settings: map[string]string{}},
		{Name: "protected", Settings: map[string]string{"gregor.protected": "true"}},
	}
	point := &Point{Defaults: meta.Settings{{Key: "retention.ms", Value: "5"}}}
	keepDefaults(point, topics, Target{Defaults: map[string]string{"retention.ms": "9"}})

	assert.Equal(t, "retention.ms of the plain topic", topics[0].Settings["retention.ms"], "5")
	assert.Equal(t, "retention.ms of the protected topic", topics[1].Settings["retention.ms"], "")
}
