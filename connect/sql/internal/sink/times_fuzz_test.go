// SPDX-License-Identifier: Apache-2.0

package sink

import (
	"testing"
	"time"

	"gregor/connect/sql/internal/database"
)

// FuzzTemporalText checks that each spelling of an instant gives that instant, and that no offset is left for a column to drop.
func FuzzTemporalText(f *testing.F) {
	f.Add("2024-05-06T10:00:00+03:00", int64(1714979289123456), int16(330))
	f.Add("+10000-01-01T00:00:00Z", int64(-1), int16(-30))
	f.Add("May 6, 2024 7:08 PM", int64(0), int16(0))
	f.Add("20240506T100000,5 GMT+3[Europe/Kyiv]", int64(0), int16(0))
	e := encoder{dialect: &database.Postgres, zone: time.FixedZone("", 3600)}
	column := database.Column{Type: database.Timestamp, Zone: e.zone}
	layouts := []string{
		time.RFC3339Nano, "2006-01-02 15:04:05.999999 -0700 MST", "20060102T150405.999999Z0700", "2006/01/02 15:04:05,000000 GMT-07:00",
	}

	f.Fuzz(func(t *testing.T, text string, micros int64, minutes int16) {
		for _, other := range []database.Type{database.Date, database.Time} {
			if got, err := e.temporalText(text, database.Column{Type: other, Zone: e.zone}); (got == nil) == (err == nil) {
				t.Fatalf("%q gives %v, %v; want a value or an error", text, got, err)
			}
		}
		got, err := e.temporalText(text, column)
		if at, invalid := time.Parse(time.RFC3339Nano, text); invalid == nil && err == nil && got != e.dialect.Timestamp(at.In(e.zone)) {
			t.Fatalf("%q gives %v, want %s", text, got, e.dialect.Timestamp(at.In(e.zone)))
		}

		at := time.UnixMicro(micros % 6e16).In(time.FixedZone("", int(minutes)%(18*60)*60))
		want := e.dialect.Timestamp(at.In(e.zone))
		for _, layout := range layouts {
			if got, err := e.temporalText(at.Format(layout), column); err != nil || got != want {
				t.Fatalf("%q gives %v, %v; want %s", at.Format(layout), got, err, want)
			}
		}
	})
}
