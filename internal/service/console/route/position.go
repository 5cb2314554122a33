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
	// Time repeats a time as it was understood. It is empty for other positions.
	Time string
}

// ParsePosition reads what the commands take for a position, in a change. A time without a zone is in the page's zone, such as
// Europe/Berlin, or in UTC if that is empty. At the click, a time ago is the same time as in the plan.
func ParsePosition(c *Call, text, zone string) (Position, error) {
	// UTC serves for a zone that this program does not know. The plan repeats the time with its zone.
	location, err := time.LoadLocation(zone)
	if err != nil || location == time.Local {
		location = time.UTC
	}
	now := time.UnixMilli(AsShown(c, "now", time.Now().UnixMilli()))

	text = strings.TrimSpace(text)
	p, ok := position.Parse(text, now.In(location), false)
	if !ok {
		return Position{}, Invalid("%.50q is neither an offset nor a time. Expected %s.", text, position.Forms)
	}
	understood := ""
	if at, isTime := p.AsTime(); isTime {
		text = at.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano)
		understood = position.TimeText(at.In(location))
	}

	list := p.List
	p.List = func(ctx context.Context, a *kadm.Client, topics ...string) (kadm.ListedOffsets, error) {
		listed, err := list(ctx, a, topics...)
		if errors.Is(err, position.ErrLooksLikeTime) {
			return nil, Invalid("This cannot be used: %v.", err)
		}
		return listed, err
	}
	return Position{p, text, understood}, nil
}
