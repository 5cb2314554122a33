// SPDX-License-Identifier: Apache-2.0

package command

import (
	"fmt"
	"time"

	"gregor/internal/client"
	"gregor/internal/client/position"
)

// PositionForms is the help of a flag that names a position.
const PositionForms = position.Forms

// PositionWords are those that completion offers.
var PositionWords = []string{"start", "end", "today", "yesterday"}

// ParseStart parses the value of a flag that names a position.
func ParseStart(flag, text string, now time.Time) (client.Start, error) {
	p, err := ParsePosition(flag, text, now, false)
	return p.Start, err
}

// ParsePosition is position.Parse with an error that names the flag.
func ParsePosition(flag, text string, now time.Time, committed bool) (position.Position, error) {
	p, ok := position.Parse(text, now, committed)
	if !ok {
		return p, fmt.Errorf("%s %s: expected %s", flag, EscapeControls(text), position.Forms)
	}
	return p, nil
}
