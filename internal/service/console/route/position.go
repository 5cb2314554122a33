// SPDX-License-Identifier: Apache-2.0

package route

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client/position"
)

// Position is a place in each partition, as a form names it.
type Position struct {
	position.Position
	// Text names the same place in a command, at any time and in any zone.
	Text string
}

// ParsePosition reads what the commands take for a position. A time without a zone is in UTC, because the zone of the
// server need not be that of the browser.
func ParsePosition(text string) (Position, error) {
	text = strings.TrimSpace(text)
	p, ok := position.Parse(text, time.Now().UTC(), false)
	if !ok {
		return Position{}, Invalid("%.50q is neither an offset nor a time. Expected %s.", text, position.Forms)
	}
	if at, isTime := p.AsTime(); isTime {
		text = at.Truncate(time.Millisecond).Format(time.RFC3339Nano)
	}

	list := p.List
	p.List = func(ctx context.Context, a *kadm.Client, topics ...string) (kadm.ListedOffsets, error) {
		listed, err := list(ctx, a, topics...)
		if errors.Is(err, position.ErrLooksLikeTime) {
			return nil, Invalid("This cannot be used: %v.", err)
		}
		return listed, err
	}
	return Position{p, text}, nil
}
