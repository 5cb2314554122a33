// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/cli/command"
	"gregor/internal/client/backups"
	"gregor/internal/protocol/backupapi"
)

// pointsPatience keeps a broker that is away from delaying the rest of the status.
const pointsPatience = 5 * time.Second

// tierPoints is the size of the objects that only backup points still need, or the reason why that is unknown.
type tierPoints struct {
	HeldBytes *int64    `json:"held_bytes,omitempty"`
	Measured  time.Time `json:"measured,omitzero"`
	Unknown   string    `json:"unknown,omitempty"`
}

func (s tierSession) points(ctx context.Context) *tierPoints {
	client := backups.New(s.quick)
	client.Patience = pointsPatience
	resp, err := client.Ask(ctx, backupapi.Request{Op: backupapi.List})
	if errors.Is(err, backups.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return &tierPoints{Unknown: err.Error()}
	}
	return heldForPoints(resp.Status)
}

func heldForPoints(s *backupapi.Status) *tierPoints {
	switch {
	case len(s.Points) == 0:
		return nil
	case s.Upkeep.Checked.IsZero() || s.Upkeep.Failure != "":
		return &tierPoints{Unknown: cmp.Or(s.Upkeep.Failure, "it has not been measured yet")}
	}
	return &tierPoints{HeldBytes: &s.Upkeep.HeldBytes, Measured: s.Upkeep.Checked}
}

func (p *tierPoints) String() string {
	if p.HeldBytes == nil {
		return "How much more it keeps only for backup points is unknown: " + command.EscapeControls(p.Unknown)
	}
	return fmt.Sprintf("At %s it kept another %s only for backup points",
		p.Measured.Local().Format(time.DateTime), bytesize.Text(*p.HeldBytes))
}
