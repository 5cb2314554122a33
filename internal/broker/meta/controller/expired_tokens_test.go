// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/clockstep"
)

func TestTokensAreRemovedOnlyAfterALastingStepOfTheClock(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * time.Hour
	truth := time.Now()
	now := truth
	c := New(Config{Now: func() time.Time { return now }, Clock: steady.Alone(now)})
	m := NewMembers(c, MembersConfig{Session: time.Second, TokenCheck: time.Hour})
	defer m.Close()
	token := meta.Token{ID: "token", Digest: meta.TokenDigest([]byte("mac")), Expires: truth.Add(24 * time.Hour).UnixMilli()}
	img, _, err := meta.Empty().With([]meta.Record{meta.TokenRecord{Token: token}})
	assert.NoError(t, err)
	m.img = img

	for check, x := range []struct {
		ahead    time.Duration
		removals int
	}{{0, 0}, {year, 0}, {0, 0}, {year, 0}, {year, 1}} {
		truth = truth.Add(time.Hour)
		now = clockstep.By(truth, x.ahead)
		m.removeExpiredTokens(truth)
		assert.Equal(t, fmt.Sprint("removals at check ", check), len(assert.Must(c.requests[check].decide(img))), x.removals)
	}
}
