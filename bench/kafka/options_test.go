// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
)

func parse(args ...string) (options, error) {
	return parseOptions(args, func(name string) string { return "./" + name }, io.Discard)
}

func plannedRows(o options) []string {
	var names []string
	for _, p := range o.plans {
		for _, r := range p.rows {
			names = append(names, fmt.Sprintf("%s@%d", r.name, p.nodes))
		}
	}
	return names
}

func TestChosenRows(t *testing.T) {
	for args, want := range map[string]string{
		"-rows steady,defaults":               "defaults@1 steady@1 defaults@3 steady@3",
		"-rows steady@3,defaults -nodes 1":    "defaults@1 steady@3",
		"-rows overlay,appends-8":             "overlay@1 appends-8@1 appends-8@3",
		"-rows defaults,defaults@1 -nodes 1 ": "defaults@1",
	} {
		o, err := parse(strings.Fields(args)...)
		if got := strings.Join(plannedRows(o), " "); err != nil || got != want {
			t.Errorf("%s: rows = %q, %v, want %q", args, got, err, want)
		}
	}
}

func TestDefaultRows(t *testing.T) {
	o, err := parse()
	if err != nil {
		t.Fatal(err)
	}
	planned := map[string]bool{"start@1": true, "appends-64@1": true, "tail@3": true, "start@3": false, "appends-64@3": false}
	for name, want := range planned {
		if got := slices.Contains(plannedRows(o), name); got != want {
			t.Errorf("%s is planned = %t, want %t", name, got, want)
		}
	}
}

func TestRefusedOptions(t *testing.T) {
	for want, args := range map[string][]string{
		`no row "default"`:      {"-rows", "default"},
		`not "2"`:               {"-nodes", "2"},
		`not "5"`:               {"-rows", "steady@5"},
		"only run on one node":  {"-rows", "overlay@3"},
		`no side "pulsar"`:      {"-sides", "gregor,pulsar"},
		"no side is chosen":     {"-sides", ""},
		"name kafka is taken":   {"-sides", "gregor", "-side", "kafka"},
		"name old is taken":     {"-side", "old", "-side", "old"},
		"begin with a name":     {"-side", "./gregor"},
		"b is not PROPERTY":     {"-side", "old a b"},
		"-rounds must be":       {"-rounds", "0"},
		"-duration must be":     {"-duration", "1ms"},
		`unexpected argument "`: {"defaults"},
	} {
		if _, err := parse(args...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: error = %v, want one with %q", args, err, want)
		}
	}
}

func TestFurtherSides(t *testing.T) {
	o, err := parse("-sides", "kafka,gregor", "-side", "old ./old a=1,2 b=3", "-side", "paged gregor.durable=false")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range o.sides {
		got = append(got, fmt.Sprint(s.name, " ", s.binary, s.properties))
	}
	want := []string{"gregor ./GREGOR[]", "old ./old[a=1,2 b=3]", "paged ./GREGOR[gregor.durable=false]", "kafka []"}
	if !slices.Equal(got, want) {
		t.Errorf("sides = %q, want %q", got, want)
	}
}

func TestAFurtherSideGetsASecondVolumeByItsName(t *testing.T) {
	for name, want := range map[string]bool{"old-two-volumes": true, "old": false} {
		if s, err := parseSide(name, "./GREGOR"); err != nil || s.journalVolume != want {
			t.Errorf("%s: second volume = %t (%v), want %t", name, s.journalVolume, err, want)
		}
	}
}

func TestCommandLine(t *testing.T) {
	got := commandLine([]string{"-rows", "steady@3,tail", "-side", "old ./it's $x"})
	if want := `bench/kafka/run -rows steady@3,tail -side 'old ./it'\''s $x'`; got != want {
		t.Errorf("command line = %s, want %s", got, want)
	}
}
