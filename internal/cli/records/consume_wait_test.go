// SPDX-License-Identifier: Apache-2.0

package records

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/cli/command"
	"gregor/internal/client"
)

func TestOnlyALongWaitIsExplained(t *testing.T) {
	t.Parallel()
	var errs strings.Builder
	c := &consumer{follow: true, at: client.NewPositions(client.AtStart(), time.Second)}
	c.Env = &command.Env{Err: &errs, Terminal: true}

	c.explainWait(t.Context(), command.NoticeDelay-1)
	if errs.Len() > 0 {
		t.Errorf("a short wait prints %q, want nothing", &errs)
	}

	c.explainWait(t.Context(), command.NoticeDelay)
	c.explainWait(t.Context(), 2*command.NoticeDelay)
	if strings.Count(errs.String(), "waiting for new records") != 1 {
		t.Errorf("a long wait prints %q, want one notice", &errs)
	}
}
