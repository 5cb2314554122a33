// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// The leader commits alone from then on, so two candidates could elect a log without those records.
func TestCandidatesCeaseWhenTheMinimumIsLowered(t *testing.T) {
	t.Parallel()
	img := allButOneTrio(t, func(p *meta.Partition) { p.ISR, p.Candidates = []int32{1}, []int32{2, 3} })
	assert.Equal(t, "before the change", unflushedMembers(img), "leader 1 isr [1] marked [] elr [] candidates [2 3]")

	lowered := []meta.Record{meta.ConfigRecord{Resource: trioTopic, Key: "min.insync.replicas", Value: new("1")}}
	img = with(t, img, append(lowered, trimELRs(img, lowered, env())...)...)
	assert.Equal(t, "after the change", unflushedMembers(img), "leader 1 isr [1] marked [] elr [] candidates []")
}
