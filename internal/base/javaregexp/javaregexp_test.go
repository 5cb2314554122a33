// SPDX-License-Identifier: Apache-2.0

package javaregexp

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
)

// testdata/matches.txt is what Java 17 says: its first line has strings, each
// further one an expression behind a 1 or 0 for each string that it matches,
// or behind "error".
func TestMatch(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/matches.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(string(data), "\n"), "\n")
	var words []string
	if err := json.Unmarshal([]byte(lines[0]), &words); err != nil {
		t.Fatal(err)
	}
	for _, line := range lines[1:] {
		want, expression, _ := strings.Cut(line, " ")
		p, err := Compile(expression)
		if (err != nil) != (want == "error") {
			t.Errorf("%s: %v, Java says %s", expression, err, want)
		}
		if err != nil {
			continue
		}
		for i, w := range words {
			if got, err := p.Match(w); err != nil || got != (want[i] == '1') {
				t.Errorf("%s matches %q: %v, %v", expression, w, got, err)
			}
		}
	}
}

func TestSplit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		expression, in string
		want           []string
	}{
		{",", "a:1,b:2", []string{"a:1", "b:2"}},
		{",", "a", []string{"a"}},
		{",", "", []string{""}},
		{",", ",a,,b,,", []string{"", "a", "", "b"}},
		{",", ",", nil},
		{"", "größe", []string{"g", "r", "ö", "ß", "e"}},
		{`(?<=\d),`, "a,1,b", []string{"a,1", "b"}},
	} {
		p, err := Compile(c.expression)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := p.Split(c.in); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%q cut at %q: %q, %v, want %q", c.in, c.expression, got, err, c.want)
		}
	}
}

// A match that would take for ever is given up.
func TestSlow(t *testing.T) {
	t.Parallel()
	p, err := Compile("(a+)+b")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Match(strings.Repeat("a", 40)); err == nil || !strings.Contains(err.Error(), `"(a+)+b" takes more than`) {
		t.Error(err)
	}
}

func FuzzCompile(f *testing.F) {
	for _, s := range []string{`(?i)[a-z&&[^b]]++\Q.\E(?<n>x)\k<n>`, `\x{41}{2}{3}`, `(?x) a # b`, `[`, `\`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if p, err := Compile(s); err == nil {
			p.whole.MatchTimeout = 1
			_, _ = p.Match("orders-test")
		}
	})
}
