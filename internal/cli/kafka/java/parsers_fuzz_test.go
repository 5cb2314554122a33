// SPDX-License-Identifier: Apache-2.0

package java

import (
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// FuzzOptions checks that a command line means the same in its plainest spelling, and that numbers keep their values.
func FuzzOptions(f *testing.F) {
	for _, line := range []string{"--topic a -topic=b --list x -- --count", "--state --count -7", "-n12 --state=a=b -", "--count 2147483648"} {
		f.Add(line)
	}
	parse := func(words []string) (*Options, error) {
		o := NewOptions("")
		o.Text("topic", "", "")
		o.Flag("list", "")
		o.Text("state", "", "").OptionalValue()
		o.Integer("count", "", "")
		o.Long("n", "", "")
		return o, o.Parse(words)
	}
	spell := func(o *Options) (words []string) {
		for _, s := range o.All {
			if s.Given && len(s.Values) == 0 {
				words = append(words, "--"+s.Names[0])
			}
			for _, v := range s.Values {
				words = append(words, "--"+s.Names[0]+"="+v)
			}
		}
		return append(append(words, "--"), o.Positional...)
	}

	f.Fuzz(func(t *testing.T, line string) {
		o, err := parse(strings.Split(line, " "))
		if err != nil {
			return
		}

		if count := o.find("count"); count.Given && int64(int32(count.Int())) != count.Int() {
			t.Fatalf("%q gives the Integer %d", line, count.Int())
		}
		again, err := parse(spell(o))
		if err != nil || !slices.Equal(spell(again), spell(o)) {
			t.Fatalf("%q gives %q, and that gives %q, %v", line, spell(o), spell(again), err)
		}
	})
}

// FuzzArguments checks that an accepted command line obeys every rule of its options, and means the same in its plainest spelling.
func FuzzArguments(f *testing.F) {
	for _, line := range []string{
		"-i7 desc --feature a --feature=b", "--dry delete --name x", "--id -7 describe --mode fast", "--id=4294967297 describe",
		"--dry-run=false describe", "--dry-run=true describe",
	} {
		f.Add(line)
	}
	parse := func(words []string) (*Namespace, error) {
		a := NewArguments("tool", "")
		a.Exclusive(a.Store("--id", "-i").Integer().Bits(32).Default("1"), a.Toggle("--dry-run"))
		describe := a.Sub("describe", "")
		describe.Collect("--feature")
		describe.Store("--mode").OneOf("fast", "slow")
		a.Sub("delete", "").Store("--name").Required()
		return a.Parse(io.Discard, words)
	}
	spell := func(ns *Namespace) (words []string) {
		if ns.On("dry_run") {
			words = append(words, "--dry-run")
		}
		if ns.Has("id") {
			words = append(words, "--id="+ns.Get("id"))
		}
		words = append(words, ns.Get("command"))
		for _, name := range []string{"feature", "mode", "name"} {
			for _, v := range ns.List(name) {
				words = append(words, "--"+name+"="+v)
			}
		}
		return words
	}

	f.Fuzz(func(t *testing.T, line string) {
		words := strings.Split(line, " ")
		ns, err := parse(words)
		if err != nil {
			return
		}

		id, err := strconv.ParseInt(ns.Get("id"), 10, 32)
		switch {
		case err != nil || id != ns.Int("id"):
			t.Fatalf("%q gives the id %d, want a number of 32 bits", line, ns.Int("id"))
		case ns.Has("id") && ns.On("dry_run"):
			t.Fatalf("%q is accepted with two exclusive options", line)
		case words[0] == "--dry-run=false" && ns.On("dry_run"):
			t.Fatalf("%q turns the toggle on", line)
		case ns.Has("name") != (ns.Get("command") == "delete"), !slices.Contains([]string{"", "fast", "slow"}, ns.Get("mode")):
			t.Fatalf("%q is accepted as %v", line, ns.values)
		}
		again, err := parse(spell(ns))
		if err != nil || !slices.Equal(spell(again), spell(ns)) {
			t.Fatalf("%q gives %q, and that gives %q, %v", line, spell(ns), spell(again), err)
		}
	})
}
