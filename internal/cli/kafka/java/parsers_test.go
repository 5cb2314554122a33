// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestOptions(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, line, want string }{
		{"two dashes", "--topic a", "topic=[a]"},
		{"one dash", "-topic a", "topic=[a]"},
		{"an equals sign", "--topic=a=b", "topic=[a=b]"},
		{"a value that looks like an option", "--topic --list", "topic=[--list]"},
		{"a repeated option", "--topic a --topic b", "topic=[a b]"},
		{"an optional value that is left out", "--state --list", "list=[] state=[]"},
		{"an optional value", "--state empty", "state=[empty]"},
		{"words after two dashes", "x -- --list", "rest=[x --list]"},
		{"an abbreviation", "--top a", "top is not a recognized option"},
		{"unknown letters", "-xyz", "x is not a recognized option"},
		{"a missing value", "--topic", "Option topic requires an argument"},
		{"more than 32 bits", "--count 2147483648", "Cannot parse argument '2147483648' of option count"},
	} {
		o := NewOptions("")
		o.Text("topic", "", "")
		o.Flag("list", "")
		o.Text("state", "", "").OptionalValue()
		o.Integer("count", "", "")
		var got []string
		if err := o.Parse(strings.Fields(c.line)); err != nil {
			got = append(got, err.Error())
		} else {
			for _, s := range o.All {
				if s.Given {
					got = append(got, fmt.Sprintf("%s=%v", s.Names[0], s.Values))
				}
			}
		}
		if len(o.Positional) > 0 {
			got = append(got, fmt.Sprint("rest=", o.Positional))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q gives %q, want %q", c.name, c.line, got, c.want)
		}
	}
}

func TestArguments(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, line, want string }{
		{"defaults", "describe", "map[command:[describe] dry_run:[false] id:[1]]"},
		{"abbreviations", "--dry desc", "map[command:[describe] dry_run:[true] id:[1]]"},
		{"a value after a short name", "-i7 describe", "id:[7]"},
		{"a negative number", "--id -7 describe", "id:[-7]"},
		{"the last value", "--id=2 --id 3 describe", "id:[3]"},
		{"collected values", "describe --feature a --feature b", "feature:[a b]"},
		{"several words", "describe --props a b --feature c", "props:[a b]"},
		{"a word for a number", "--id x describe", "argument --id/-i: could not convert 'x' to Integer (32 bits)"},
		{"a missing value", "--id --dry-run describe", "argument --id/-i: expected one argument"},
		{"exclusive options", "--id 2 --dry-run describe", "argument --dry-run: not allowed with argument --id/-i"},
		{"an ambiguous command", "de", "ambiguous command: de could match describe, delete"},
		{"a missing option", "delete", "argument --name is required"},
		{"no command", "--dry-run", "too few arguments"},
	} {
		a := NewArguments("tool", "")
		a.Exclusive(a.Store("--id", "-i").Integer().Default("1"), a.Toggle("--dry-run"))
		describe := a.Sub("describe", "")
		describe.Collect("--feature")
		describe.Store("--props").Words()
		a.Sub("delete", "").Store("--name").Required()
		ns, err := a.Parse(io.Discard, strings.Fields(c.line))
		got := fmt.Sprint(ns.values)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %q gives %q, want %q", c.name, c.line, got, c.want)
		}
	}
}
