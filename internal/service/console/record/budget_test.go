// SPDX-License-Identifier: Apache-2.0

package record

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

type fakeReceiver struct {
	silence time.Duration
	abort   func()
}

func (r *fakeReceiver) Silence() time.Duration { return r.silence }
func (r *fakeReceiver) Abort()                 { r.abort() }

func TestASearchWhoseClientDoesNotReadGivesWay(t *testing.T) {
	var b Budget
	var receivers []*fakeReceiver
	var release func()
	for range maxPerNode {
		r := &fakeReceiver{silence: longestSilence - 1, abort: func() { t.Error("a search whose client reads was aborted") }}
		release = assert.Must(b.Admit(t.Context(), "", r, 0))
		receivers = append(receivers, r)
	}
	if _, err := b.Admit(t.Context(), "", &fakeReceiver{}, 0); err == nil {
		t.Fatal("a further search was admitted, want a refusal")
	}

	*receivers[maxPerNode-1] = fakeReceiver{silence: longestSilence, abort: func() { go release() }}
	_, err := b.Admit(t.Context(), "", &fakeReceiver{}, await.Limit)
	assert.NoError(t, err)
}
