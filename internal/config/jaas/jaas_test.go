// SPDX-License-Identifier: Apache-2.0

package jaas

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// kafkas returns settings and what Kafka reads in them; testdata/Jaas.java writes the file.
func kafkas(t testing.TB) map[string]string {
	data, err := os.ReadFile("testdata/kafka-4.4.txt")
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for line := range strings.Lines(string(data)) {
		quoted, want, ok := strings.Cut(strings.TrimRight(line, "\n"), "\t")
		text, err := strconv.Unquote(quoted)
		if !ok || err != nil {
			t.Fatalf("malformed: %q", line)
		}
		out[text] = want
	}
	return out
}

func TestReadsAsKafkaDoes(t *testing.T) {
	t.Parallel()
	cases := kafkas(t)
	if len(cases) < 50 {
		t.Fatalf("only %d cases", len(cases))
	}
	for text, want := range cases {
		l, err := Parse(text)
		if want == "refused" {
			if err == nil {
				t.Errorf("%q: Kafka refuses it", text)
			}
			continue
		}
		if err != nil {
			t.Errorf("%q: %v; Kafka reads %s", text, err, want)
			continue
		}
		var got []string
		for _, name := range slices.Sorted(maps.Keys(*l.options)) {
			got = append(got, java(name)+"="+java((*l.options)[name]))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q: %s, Kafka %s", text, got, want)
		}
	}
}

// java quotes as Jaas.java does.
func java(s string) string {
	var b strings.Builder
	for _, c := range s {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			fmt.Fprintf(&b, `\u%04x`, c)
		} else {
			b.WriteRune(c)
		}
	}
	return `"` + b.String() + `"`
}

func TestUsers(t *testing.T) {
	t.Parallel()
	l, err := Parse(PlainModule + ` required username="n1" password="p1" user_n1="p1" "user_a=b,c"="p 2";`)
	if err != nil {
		t.Fatal(err)
	}
	if l.Username() != "n1" || l.Password() != "p1" {
		t.Errorf("%q %q", l.Username(), l.Password())
	}
	if p, ok := l.UserPassword("a=b,c"); !ok || p != "p 2" {
		t.Errorf("%q %v", p, ok)
	}
	if _, ok := l.UserPassword("*"); ok {
		t.Error("a user that nobody named")
	}
	if text := fmt.Sprintf("%v %+v %#v %s %v", l, l, l, l, struct{ l Login }{l}); strings.Contains(text, "p1") {
		t.Error(text)
	}
}

func TestErrorsRepeatNothing(t *testing.T) {
	t.Parallel()
	const canary = "tweety"
	for _, text := range []string{
		canary, canary + " required;", PlainModule + " " + canary, PlainModule + " required password=\"a\"" + canary + ";",
		PlainModule + " required password=\"" + canary,
		PlainModule + " required password=" + canary + "@x;", PlainModule + " required " + canary,
		PlainModule + " required password=\"" + canary + "\nx\";", PlainModule + " required a=" + canary + "; " + canary + " required;",
	} {
		_, err := Parse(text)
		if err == nil {
			t.Errorf("%q was accepted", text)
		} else if strings.Contains(err.Error(), canary) {
			t.Error(err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range kafkas(f) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		l, err := Parse(text)
		if err != nil {
			return
		}
		// What was read is read again from its own written form.
		again := l.Module + " required"
		quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)
		for name, value := range *l.options {
			again += ` "` + quote.Replace(name) + `"="` + quote.Replace(value) + `"`
		}
		second, err := Parse(again + ";")
		if err != nil || !maps.Equal(*l.options, *second.options) {
			t.Fatalf("%q: %q, then %q, %v", text, *l.options, *second.options, err)
		}
	})
}
