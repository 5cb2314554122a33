// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"errors"
	"testing"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/linkstatus"
)

type linksSource struct {
	Source
	err error
}

func (s linksSource) Links(context.Context) ([]linkstatus.Link, error) { return nil, s.err }

func TestOnlyAnEarlierReleaseNeedNotBeReadOnly(t *testing.T) {
	t.Parallel()
	for answer, demanded := range map[error]bool{nil: true, errors.New("denied"): true, ErrNoLinks: false} {
		r := &runner{source: linksSource{err: answer}}
		for round := range 2 {
			r.found = plan.Findings{IsGregor: true, TakesWrites: map[string]bool{"t": true}}
			r.checkRelease(t.Context(), meta.Empty())
			if r.found.TakesWrites["t"] != demanded || r.found.IsGregor != demanded {
				t.Errorf("answer %v, round %d: %+v, want the setting demanded: %v", answer, round, r.found, demanded)
			}
		}
	}
}
