// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"
)

func TestChosenTunedCases(t *testing.T) {
	o, err := parse("-tuned", "^tiered/backlog, defaults/(java|librdkafka)")
	if err != nil || len(o.tuned) != 2 || o.tuned[1].fullName() != "tiered/backlog, defaults/librdkafka" {
		t.Fatalf("got %d cases and %v, want those of Java and librdkafka", len(o.tuned), err)
	}

	for _, args := range []string{"-tuned nothing-like-it", "-tuned (", "-tuned all -rounds 3"} {
		if _, err := parse(strings.Fields(args)...); err == nil {
			t.Errorf("%s is accepted", args)
		}
	}
}

func TestEachTunedCaseHasItsOwnName(t *testing.T) {
	cases, err := chooseTunedCases("all")
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, c := range cases {
		if names[c.fullName()] {
			t.Errorf("two cases are called %s", c.fullName())
		}
		names[c.fullName()] = true
	}
}

func TestSettingsAreTranslatedForLibrdkafka(t *testing.T) {
	got := strings.Join(librdkafka.arguments(minimum(7)+"topic=a.b"), " ")
	if want := "rdkafka.fetch.min.bytes=7 rdkafka.fetch.wait.max.ms=500 topic=a.b"; got != want {
		t.Errorf("arguments = %q, want %q", got, want)
	}
}

func numberedRecord(offset int64, number int) tunedRecord {
	return describeRecord(0, offset, numberedValue(number, 40))
}

func TestConsumedRecordsAreChecked(t *testing.T) {
	want := readable{0: {numberedRecord(0, 0), numberedRecord(1, 1), numberedRecord(5, 4)}}
	a, b, c := clientLine{tunedRecord: want[0][0]}, clientLine{tunedRecord: want[0][1]}, clientLine{tunedRecord: want[0][2]}
	changed := b
	changed.Checksum++
	seek := clientLine{Step: "seek", tunedRecord: tunedRecord{Offset: 3}}

	for name, test := range map[string]struct {
		lines []clientLine
		right bool
	}{
		"all":               {[]clientLine{{Ready: true}, a, b, c}, true},
		"a seek":            {[]clientLine{a, seek, c}, true},
		"an ignored seek":   {[]clientLine{a, seek, b}, false},
		"a gap":             {[]clientLine{a, c}, false},
		"a repeat":          {[]clientLine{a, b, c, c}, false},
		"a change":          {[]clientLine{a, changed}, false},
		"an aborted record": {[]clientLine{a, b, {tunedRecord: numberedRecord(2, 2)}}, false},
	} {
		if err := want.checkConsumed(test.lines); (err == nil) != test.right {
			t.Errorf("%s: error = %v, want right = %t", name, err, test.right)
		}
	}
}

func TestProducedRecordsAreChecked(t *testing.T) {
	for name, test := range map[string]struct {
		stored []tunedRecord
		right  bool
	}{
		"all":                       {[]tunedRecord{numberedRecord(0, 1), numberedRecord(1, 0)}, true},
		"a loss":                    {[]tunedRecord{numberedRecord(0, 0)}, false},
		"a repeat and a loss":       {[]tunedRecord{numberedRecord(0, 0), numberedRecord(1, 0)}, false},
		"a value that is too short": {[]tunedRecord{numberedRecord(0, 0), describeRecord(0, 1, numberedValue(1, 39))}, false},
	} {
		if err := checkProduced(test.stored, 2, 40); (err == nil) != test.right {
			t.Errorf("%s: error = %v, want right = %t", name, err, test.right)
		}
	}
}
