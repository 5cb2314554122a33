// SPDX-License-Identifier: Apache-2.0

package command

import (
	"testing"
	"time"
)

func TestParsePosition(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 26, 10, 30, 0, 0, time.FixedZone("", 2*60*60))
	for text, want := range map[string]string{
		"10m": "2026-12-26T08:20:00Z", "1d": "2026-12-25T08:30:00Z", "1w1d12h": "2026-12-17T20:30:00Z", "0.5d ago": "2026-12-25T20:30:00Z",
		"today": "2026-12-25T22:00:00Z", "yesterday": "2026-12-24T22:00:00Z", "now": "2026-12-26T08:30:00Z",
		"2026-12-26": "2026-12-25T22:00:00Z", "2026-12-26 09:00": "2026-12-26T07:00:00Z", "2026-12-26T09:00:01.5": "2026-12-26T07:00:01.5Z",
		"2026-01-02T15:04:05Z": "2026-01-02T15:04:05Z", "2026-01-02 15:04:05-0100": "2026-01-02T16:04:05Z",
		"@1700000000": "2023-11-14T22:13:20Z", "s@1700000000001": "2023-11-14T22:13:20.001Z",
	} {
		p, err := ParsePosition("--from", text, now, false)
		if got := p.time.UTC().Format(time.RFC3339Nano); err != nil || got != want {
			t.Errorf("%q is %s (%v), want %s", text, got, err, want)
		}
	}
	for text, want := range map[string]int64{"start": -2, "Earliest": -2, "beginning": -2, "end": -1, "latest": -1, "12": 12, "0": 0} {
		p, err := ParsePosition("--from", text, now, false)
		if got := p.Offset.EpochOffset().Offset; err != nil || got != want {
			t.Errorf("%q is the offset %d (%v), want %d", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", " ago", "-5", "-10m", "1d-1h", "1y", "d", "01/02/2026", "2026-02-30", "@17", "999999d", "9999d2562047h",
	} {
		if _, err := ParsePosition("--from", text, now, false); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
