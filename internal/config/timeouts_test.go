// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestTimeoutsThatAreNotSetFollowTheOthers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ settings, want string }{
		{"", "session 2s, election 1s"},
		{heartbeatProperty + "=100", "session 2s, election 1s"},
		{heartbeatProperty + "=1000", "session 5s, election 1s"},
		{heartbeatProperty + "=2000", "session 9s, election 1s"},
		{heartbeatProperty + "=3000", "session 9s, election 1s"},
		{heartbeatProperty + "=10000", "session 30s, election 1s"},
		{heartbeatProperty + "=2147483647", "session 596h31m23.647s, election 1s"},
		{heartbeatProperty + "=3000 " + sessionProperty + "=4000", "session 4s, election 1s"},
		{electionProperty + "=5000", "session 4s, election 5s"},
		{electionProperty + "=5000 " + fetchProperty + "=10000", "session 9s, election 5s"},
		{fetchProperty + "=6000", "session 6s, election 3s"},
		{fetchProperty + "=400", "session 2s, election 1s"},
	} {
		text := func(q Quorum) string {
			return fmt.Sprintf("session %v, election %v", q.BrokerSession, q.ElectionTimeout)
		}
		s := mustLoad(t, "", Options{Overrides: strings.Fields(c.settings)})
		q := s.Broker().Quorum
		assert.Equal(t, c.settings, text(q), c.want)
		assert.Equal(t, c.settings+" as described", s.describe(sessionProperty).Value, fmt.Sprint(q.BrokerSession.Milliseconds()))
	}
}
