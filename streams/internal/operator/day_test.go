// SPDX-License-Identifier: Apache-2.0

package operator

import (
	"testing"
	"time"
	_ "time/tzdata" // The test must not depend on the machine's zones.
)

// The zones skip midnight, repeat it, go back across it, skip a day, and change by half an hour and by two hours.
func TestDaysBeginWhenTheClocksFirstShowTheirDate(t *testing.T) {
	for _, name := range []string{
		"Europe/Berlin", "America/Sao_Paulo", "America/Havana", "America/St_Johns", "Pacific/Apia",
		"Australia/Lord_Howe", "Antarctica/Troll",
	} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		var latest time.Time
		var previous Day
		for at := time.Date(2009, 12, 30, 0, 0, 0, 0, zone); at.Year() < 2012; at = at.Add(30 * time.Minute) {
			var day Day
			day.MoveTo(at.UnixMilli(), zone)
			date := dateOf(at)
			begins := date.After(latest)
			if (begins && (day.Start != at.UnixMilli() || (!latest.IsZero() && previous.End != day.Start))) ||
				(!begins && day != previous) {
				t.Fatalf("%s: %v is in %+v after %+v; a new day should begin: %v", name, at, day, previous, begins)
			}
			if begins {
				latest = date
			}
			previous = day
		}
	}
}

func TestFirstDayBeginsAtZero(t *testing.T) {
	var day Day
	day.MoveTo(-1, time.FixedZone("", 3600))
	if want := (Day{0, 23 * 3_600_000}); day != want {
		t.Errorf("got %+v, want %+v", day, want)
	}
}
